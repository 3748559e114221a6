using System.IO.Hashing;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Language;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Turns a command into a change. It is called before the command runs, while the objects that the command deletes
/// still exist. The function that it returns is called only if the command succeeds, so that function needs no checks.
/// Returns null if the command changes nothing.
/// </summary>
internal delegate Func<Change>? Describer(CliContext c, string[] words);

/// <summary>How a change reaches the other nodes.</summary>
internal enum ChangeRoute
{
    Journal,

    /// <summary>
    /// The change is sent only to the running balancers. Its effect lives on in their counters and tables.
    /// </summary>
    Event,

    /// <summary>The change is sent with the next batch of stick table updates.</summary>
    Tables,
}

/// <summary>A change of runtime state, in a form that means the same to every balancer of the cluster.</summary>
/// <param name="Key">The object that is changed. The change replaces the earlier changes at and below this key.</param>
/// <param name="Words">
/// A command of the runtime API, or an internal replication command, which begins with an underscore.
/// </param>
internal sealed record Change(string Key, string[] Words)
{
    /// <summary>Limits which earlier changes this one replaces. See <see cref="Frame.Until"/>.</summary>
    public string Until { get; init; } = "";

    /// <summary>Whether the change replaces nothing, so that running it twice differs from running it once.</summary>
    public bool Appends { get; init; }

    public bool IsSecret { get; init; }

    /// <summary>See <see cref="Frame.IsLocal"/>.</summary>
    public bool IsLocal { get; init; }

    public string? Payload { get; init; }

    /// <summary>A digest of the command as a user typed it, or 0 if no user typed it.</summary>
    public ulong Typed { get; init; }

    /// <summary>The response that the command got.</summary>
    public string Response { get; init; } = "";

    public ChangeRoute ChangeRoute { get; private init; }

    /// <summary>
    /// Describes a command that is replicated as it was typed, and replaces the earlier command with the same key.
    /// </summary>
    public static Describer Setting(Func<string[], string[]> key) =>
        (_, words) => () => new(Journal.KeyOf(key(words)), words);

    public static Func<Change> Broadcast(CliContext _, string[] words) =>
        () => new("", words) { ChangeRoute = ChangeRoute.Event };

    public static Func<Change> OfTable(CliContext _, string[] words) =>
        () => new("", words) { ChangeRoute = ChangeRoute.Tables };

    public static ulong DigestOf(string[] words, string? payload) =>
        XxHash3.HashToUInt64(ByteText.Bytes($"{string.Join('\n', words)}\n{payload}"));

    public byte[] ToBytes() => new JournalCommand(Typed, Appends, Response, Payload ?? "", Words).ToBytes();

    public static Change Read(string key, ReadOnlyMemory<byte> body)
    {
        var (typed, appends, response, payload, words) = JournalCommand.Read(body);
        return new Change(key, words)
        {
            Typed = typed, Appends = appends, Response = response, Payload = payload.Length > 0 ? payload : null,
        };
    }
}
