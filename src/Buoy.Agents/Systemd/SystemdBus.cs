using System.Threading.Channels;
using Tmds.DBus.Protocol;

namespace Buoy.Agents.Systemd;

/// <summary>
/// The requests to systemd over D-Bus (org.freedesktop.systemd1(5)). It uses one connection, which is opened when first
/// needed and reopened after a loss. It runs outside the event loop.
/// </summary>
internal sealed partial class SystemdBus(string address) : IDisposable
{
    private const string Service = "org.freedesktop.systemd1", Root = "/org/freedesktop/systemd1";
    private const string Manager = Service + ".Manager", Unit = Service + ".Unit";
    private const string Properties = "org.freedesktop.DBus.Properties", Errors = "org.freedesktop.DBus.Error.";

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _opening = new(1);
    private DBusConnection? _connection;

    /// <summary>
    /// Returns true if a request merely got no response, as happens while systemd re-executes itself or the bus
    /// restarts.
    /// </summary>
    public static bool IsUnanswered(Exception e) => e is DBusConnectionException or DBusOwnerChangedException
        or DBusErrorReplyException
    {
        ErrorName: Errors + "NoReply" or Errors + "ServiceUnknown" or Errors + "NameHasNoOwner"
            or Errors + "Disconnected" or Errors + "Timeout" or Errors + "TimedOut" or Errors + "LimitsExceeded",
    };

    /// <summary>Starts or stops a unit and waits until systemd has done it.</summary>
    /// <param name="method">StartUnit or StopUnit.</param>
    /// <returns>The job's result: done, failed, timeout, dependency, canceled, skipped …</returns>
    public async Task<string> Do(string method, string unit, CancellationToken stop)
    {
        DBusConnection c = await Open(stop).ConfigureAwait(false);

        // Subscribe first, because the job may finish before the reply that names it is read.
        var ended = Channel.CreateUnbounded<(string Job, string Result)>();
        using IDisposable watch = await Listen(c, Root, Manager, "JobRemoved", ended.Writer, static (m, _) =>
        {
            Reader r = m.GetBodyReader();
            r.ReadUInt32();
            string job = r.ReadObjectPathAsString();
            r.ReadString();
            return (job, r.ReadString());
        }).ConfigureAwait(false);
        string mine = await PathOf(c, Call(c, Root, Manager, method, unit, "replace"), stop).ConfigureAwait(false);
        bool isGone = false;
        while (true)
        {
            while (ended.Reader.TryRead(out var removed))
            {
                if (removed.Job == mine)
                {
                    return removed.Result;
                }
            }

            if (isGone)
            {
                // The signal was lost while systemd was off the bus, so the result is derived from the unit's state.
                (_, string active) = await State(unit, stop).ConfigureAwait(false);
                bool isStopped = active is "inactive" or "failed";
                return isStopped == (method == "StopUnit") ? "done" : "failed";
            }

            if (!await Arrives(ended.Reader, stop).ConfigureAwait(false))
            {
                var jobs = await Jobs(c, Call(c, Root, Manager, "ListJobs"), stop).ConfigureAwait(false);
                isGone = !jobs.Exists(job => job.Path == mine);
            }
        }
    }

    /// <summary>Makes systemd reload its unit files.</summary>
    public async Task Reload(CancellationToken stop)
    {
        DBusConnection c = await Open(stop).ConfigureAwait(false);
        await c.CallMethodAsync(Call(c, Root, Manager, "Reload")).WaitAsync(stop).ConfigureAwait(false);
    }

    /// <summary>Returns a unit's state once it is no longer activating or deactivating.</summary>
    /// <returns>LoadState and ActiveState.</returns>
    public async Task<(string Load, string Active)> State(string unit, CancellationToken stop)
    {
        DBusConnection c = await Open(stop).ConfigureAwait(false);
        string path = await PathOf(c, Call(c, Root, Manager, "LoadUnit", unit), stop).ConfigureAwait(false);
        var changed = Channel.CreateUnbounded<bool>();
        using IDisposable watch = await Listen(
            c, path, Properties, "PropertiesChanged", changed.Writer, static (_, _) => true).ConfigureAwait(false);
        while (true)
        {
            string load = await Get(c, path, "LoadState", stop).ConfigureAwait(false);
            string active = await Get(c, path, "ActiveState", stop).ConfigureAwait(false);
            if (active is not ("activating" or "deactivating"))
            {
                return (load, active);
            }

            if (await Arrives(changed.Reader, stop).ConfigureAwait(false))
            {
                changed.Reader.TryRead(out _);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _connection?.Dispose();
        _opening.Dispose();
    }

    /// <summary>Writes each signal's content to a channel. A loss of the connection completes the channel.</summary>
    private static ValueTask<IDisposable> Listen<T>(DBusConnection c, string path, string of, string signal,
        ChannelWriter<T> to, MessageValueReader<T> read) =>
        c.WatchSignalAsync(Service, path, of, signal, read, (Notification<T> n) => _ = n.HasValue
            ? to.TryWrite(n.Value) : to.TryComplete(n.CompletionReason), ObserverFlags.EmitOnConnectionClosed, false);

    /// <summary>
    /// Waits briefly for a signal, and returns false if none came. A lost signal then only delays the operation instead
    /// of failing it.
    /// </summary>
    private static async Task<bool> Arrives<T>(ChannelReader<T> signals, CancellationToken stop)
    {
        try
        {
            if (await signals.WaitToReadAsync(stop).AsTask().WaitAsync(PollInterval, stop).ConfigureAwait(false))
            {
                return true;
            }

            throw new DBusConnectionClosedException("systemd's bus was closed");
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private static Task<string> PathOf(DBusConnection c, MessageBuffer call, CancellationToken stop) =>
        c.CallMethodAsync(call, static (m, _) => m.GetBodyReader().ReadObjectPathAsString()).WaitAsync(stop);

    private static Task<string> Get(DBusConnection c, string path, string property, CancellationToken stop) =>
        c.CallMethodAsync(Call(c, path, Properties, "Get", Unit, property),
            static (m, _) => m.GetBodyReader().ReadVariantValue().GetString()).WaitAsync(stop);

    private static MessageBuffer Call(DBusConnection c, string path, string of, string method, params string[] words)
    {
        using MessageWriter w = c.GetMessageWriter();
        w.WriteMethodCallHeader(Service, path, of, method, words.Length > 0 ? new string('s', words.Length) : null);
        foreach (string word in words)
        {
            w.WriteString(word);
        }

        return w.CreateMessage();
    }

    private async Task<DBusConnection> Open(CancellationToken stop)
    {
        await _opening.WaitAsync(stop).ConfigureAwait(false);
        try
        {
            if (_connection is { } open && !open.DisconnectedAsync().IsCompleted)
            {
                return open;
            }

            var c = new DBusConnection(address);
            try
            {
                await c.ConnectAsync().AsTask().WaitAsync(stop).ConfigureAwait(false);

                // Without this systemd sends no signals.
                await c.CallMethodAsync(Call(c, Root, Manager, "Subscribe")).WaitAsync(stop).ConfigureAwait(false);
                _connection = c;
                return c;
            }
            catch
            {
                c.Dispose();
                throw;
            }
        }
        finally
        {
            _opening.Release();
        }
    }
}
