using Buoy.Linux;

namespace Buoy.Cluster.Host;

/// <summary>A watchdog as the daemon uses it; the program gives the real one.</summary>
/// <param name="TimeoutMs">Unfed for so long it resets the machine.</param>
/// <param name="Feed">Begins that time anew.</param>
/// <param name="Disarm">The machine may live on without us.</param>
public sealed record Watchdog(int TimeoutMs, Action Feed, Action Disarm);

/// <summary>
/// Feeds the watchdog for as long as this daemon's loop turns and this node may live: when the others take over what it
/// runs because its watchdog must have ended it (stonith-watchdog-timeout), it has to be so.
/// </summary>
internal sealed class WatchdogKeeper
{
    private const int FeedsPerTimeout = 5;
    private readonly EventLoop _loop;
    private readonly Watchdog _watchdog;
    private readonly Func<bool> _mustEnd;
    private readonly Action<string> _log;
    private bool _starving, _ended;

    /// <param name="mustEnd">The others rely on this node's end.</param>
    public WatchdogKeeper(EventLoop loop, Watchdog watchdog, Func<bool> mustEnd, Action<string> log)
    {
        _loop = loop;
        _watchdog = watchdog;
        _mustEnd = mustEnd;
        _log = log;
        Tick();
    }

    /// <summary>The daemon ends. In order: the machine lives on; else its end is left to the watchdog.</summary>
    public void End(bool inOrder)
    {
        _ended = true;
        if (inOrder)
        {
            _watchdog.Disarm();
        }
    }

    private void Tick()
    {
        if (_ended)
        {
            return;
        }

        bool starve = _mustEnd();
        if (starve != _starving)
        {
            _log(starve ? $"this node is cut off: its watchdog resets it within {_watchdog.TimeoutMs} ms"
                : "this node is back before its watchdog ended it");
        }

        _starving = starve;
        if (!starve)
        {
            _watchdog.Feed();
        }

        _loop.Schedule(_watchdog.TimeoutMs / FeedsPerTimeout, Tick);
    }
}
