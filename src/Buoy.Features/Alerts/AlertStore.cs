using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Tls.Sharing;

namespace Buoy.Features.Alerts;

/// <summary>
/// The <see cref="AlertBook"/> as shared secrets, in a file that only root reads. Their names are
/// <c>recipient:ID</c>, <c>sent:ID:NODE</c> and <c>mute</c>. A removed recipient stays as an empty secret, so that a
/// node that was away cannot bring it back.
/// </summary>
public sealed class AlertStore
{
    public const string FileName = "alerts";

    private const string RecipientPrefix = "recipient:", RecordPrefix = "sent:", MuteName = "mute";

    private readonly SharedSecrets _secrets = new();
    private readonly string _file;
    private Task<string?> _writing = Task.FromResult<string?>(null);
    private SharedSecret[]? _unwritten;

    public AlertStore(string directory)
    {
        _file = Path.GetFullPath(Path.Combine(directory, FileName));
        LoadProblem = _secrets.Load(_file, DateTimeOffset.UtcNow);
    }

    public string? LoadProblem { get; }

    public IReadOnlyCollection<SharedSecret> All => _secrets.All;

    /// <summary>Whether a secret may hold a URL, so that it needs an encrypted ring.</summary>
    public static bool HasUrl(SharedSecret secret) => RecipientOf(secret) is { HasUrl: true };

    /// <summary>Reads the book. What is damaged, or has a kind of a later release, is left out.</summary>
    public AlertBook Read()
    {
        // Two partitions may have added the same recipient.
        var recipients = All.Select(RecipientOf).OfType<AlertRecipient>()
            .Where(static r => r is { Id: not null, Target: not null })
            .Where(static r => AlertTargets.Problem(r.Kind, r.Target) is null)
            .OrderBy(static r => r.AddedAt).ThenBy(static r => r.Id, StringComparer.Ordinal)
            .DistinctBy(static r => (r.Kind, r.Target));
        List<(uint, DeliveryRecord)> records = [];
        foreach (var secret in All.Where(static s => s.Name.StartsWith(RecordPrefix, StringComparison.Ordinal))
            .OrderBy(static s => s.Name, StringComparer.Ordinal))
        {
            var record = Parse(secret, AlertJson.Default.DeliveryRecord);
            if (record is { Marks: not null, Incidents: not null, Sent: not null }
                && uint.TryParse(secret.Name.Split(':')[^1], out uint node))
            {
                records.Add((node, record));
            }
        }

        _ = long.TryParse(_secrets[MuteName]?.Text, CultureInfo.InvariantCulture, out long mutedUntil);
        return new([.. recipients], mutedUntil, records);
    }

    public SharedSecret Add(AlertRecipient recipient) =>
        Next(RecipientPrefix + recipient.Id, JsonSerializer.Serialize(recipient, AlertJson.Default.AlertRecipient));

    public List<SharedSecret> Remove(AlertRecipient recipient) =>
    [
        .. from secret in All
           let other = RecipientOf(secret)
           where other?.Kind == recipient.Kind && other.Target == recipient.Target
           select Next(secret.Name, ""),
    ];

    public SharedSecret Mute(long until) => Next(MuteName, until.ToString(CultureInfo.InvariantCulture));

    public SharedSecret Record(uint node, DeliveryRecord record) => Next(
        $"{RecordPrefix}{record.Recipient}:{node}", JsonSerializer.Serialize(record, AlertJson.Default.DeliveryRecord));

    /// <summary>
    /// Returns a mute or a recipient with its time moved, or null if it was replaced or has no time. The version is the
    /// earliest possible, so it overrides no command that another node has got since.
    /// </summary>
    public SharedSecret? Shift(SharedSecret secret, long seconds)
    {
        if (_secrets[secret.Name] != secret)
        {
            return null;
        }

        if (RecipientOf(secret) is { } recipient)
        {
            var moved = recipient with { AddedAt = recipient.AddedAt + seconds };
            return With(JsonSerializer.Serialize(moved, AlertJson.Default.AlertRecipient));
        }

        bool isMute = long.TryParse(secret.Text, CultureInfo.InvariantCulture, out long until);
        return isMute ? With((until + seconds).ToString(CultureInfo.InvariantCulture)) : null;

        SharedSecret With(string text) => new(secret.Name, secret.Version + 1, long.MaxValue, text);
    }

    /// <summary>Returns a node's records with the times of their messages moved.</summary>
    public List<SharedSecret> ShiftRecords(uint node, long seconds) =>
    [
        .. from entry in Read().Records
           where entry.Node == node
           let sent = entry.Record.Sent.Select(alert => alert with { At = alert.At + seconds })
           select Record(node, entry.Record with { Sent = [.. sent] }),
    ];

    /// <summary>Returns false if the secret is no news.</summary>
    public bool Take(SharedSecret secret) => _secrets.Take(secret, DateTimeOffset.UtcNow);

    /// <summary>Writes the file in the background. The result is the error message, or null.</summary>
    public Task<string?> Save()
    {
        if (Interlocked.Exchange(ref _unwritten, [.. All]) is null)
        {
            _writing = WriteAfter(_writing);
        }

        return _writing;
    }

    /// <summary>Waits a moment for the file to be written.</summary>
    public void Flush() => _ = _writing.Wait(TimeSpan.FromSeconds(2));

    private async Task<string?> WriteAfter(Task previous)
    {
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var write = new Task<string?>(Write);
        await Threads.StartWhenPossible("alerts", () => write.RunSynchronously(TaskScheduler.Default))
            .ConfigureAwait(false);
        return await write.ConfigureAwait(false);
    }

    private static AlertRecipient? RecipientOf(SharedSecret secret) =>
        secret.Name.StartsWith(RecipientPrefix, StringComparison.Ordinal)
            ? Parse(secret, AlertJson.Default.AlertRecipient) : null;

    private static T? Parse<T>(SharedSecret secret, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return secret.Text == "" ? null : JsonSerializer.Deserialize(secret.Text, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Makes a secret that replaces the present one, even if that came from a clock that is ahead.</summary>
    private SharedSecret Next(string name, string text)
    {
        long version = Math.Max(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), (_secrets[name]?.Version ?? 0) + 1);
        return new(name, version, long.MaxValue, text);
    }

    private string? Write()
    {
        try
        {
            var all = Interlocked.Exchange(ref _unwritten, null)!;
            PrivateFile.Write(_file, string.Concat(all.Select(static secret => secret.Line)));
            DirectorySync.Sync(Path.GetDirectoryName(_file)!);
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            return $"{_file} is not written, so only the running daemons have the change: {e.Message}";
        }
    }
}
