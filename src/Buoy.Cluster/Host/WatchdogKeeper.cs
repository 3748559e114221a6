using Buoy.Cluster.Controller.Fencing;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Cluster.Host;

/// <summary>A watchdog device as the daemon sees it. The main program supplies the real one.</summary>
/// <param name="TimeoutMs">
/// It resets the machine if it is not fed for this long. It is 0 if the device does not exist.
/// </param>
/// <param name="Arm">Opens the device, which also feeds it. Throws <see cref="LinuxException"/>.</param>
public sealed record Watchdog(int TimeoutMs, Func<ArmedWatchdog> Arm);

/// <param name="TimeoutMs">The timeout that the device actually uses, which may differ from the requested one.</param>
/// <param name="Feed">Restarts the timeout.</param>
/// <param name="Disarm">Stops the watchdog, so that the machine keeps running without the daemon.</param>
public sealed record ArmedWatchdog(int TimeoutMs, Action Feed, Action Disarm);

/// <summary>
/// Carries out the <see cref="WatchdogDuty"/>. A marker file in the run directory tells the next daemon that the
/// watchdog is armed, or that the node is being fenced: a restart must not cancel a reset on which the other nodes
/// rely.
/// </summary>
internal sealed class WatchdogKeeper
{
    private const int FeedsPerTimeout = 5;
    private const string Armed = "armed", Fenced = "fenced";
    private readonly EventLoop _loop;
    private readonly Watchdog _watchdog;
    private readonly Action<string> _log;
    private readonly string _mark, _boot = File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
    private ArmedWatchdog? _device;
    private EventLoop.LoopTimer? _timer;
    private WatchdogDuty? _duty;

    /// <summary>Throws <see cref="IOException"/> on a node that is being fenced.</summary>
    public WatchdogKeeper(EventLoop loop, Watchdog watchdog, string runDirectory, Action<string> log)
    {
        _loop = loop;
        _watchdog = watchdog;
        _log = log;
        _mark = Path.Combine(runDirectory, "watchdog");
        string? found = File.Exists(_mark) ? File.ReadAllText(_mark) : null;
        IsLeftArmed = found == MarkerOf(Armed);
        if (found == MarkerOf(Fenced))
        {
            throw new IOException($"this node is being fenced by its watchdog ({_mark}): it can join after a reboot");
        }
    }

    /// <summary>
    /// Whether the previous daemon's watchdog is still running, and this daemon has not taken it over.
    /// </summary>
    public bool IsLeftArmed { get; private set; }

    /// <summary>
    /// Called after each event, before its effects. Returns why the watchdog cannot be used, or null if it can.
    /// </summary>
    /// <param name="waitMs">How long the other nodes wait for this watchdog (stonith-watchdog-timeout).</param>
    public string? Follow(WatchdogDuty duty, long waitMs)
    {
        try
        {
            if (duty != _duty)
            {
                Enter(duty);
            }
        }
        catch (Exception e) when (e is LinuxException or IOException or UnauthorizedAccessException)
        {
            return $"cannot use the watchdog: {e.Message}";
        }

        if (_device?.TimeoutMs > _watchdog.TimeoutMs && _device.TimeoutMs >= waitMs)
        {
            return $"the watchdog takes {_device.TimeoutMs} ms, "
                + $"expected less than stonith-watchdog-timeout ({waitMs} ms)";
        }

        return null;
    }

    /// <summary>
    /// Writes the marker file while the watchdog is armed. It is also called after the run directory was removed.
    /// </summary>
    public void WriteMarker()
    {
        if (_device is not null || IsLeftArmed)
        {
            AtomicFile.Write(_mark, MarkerOf(_duty == WatchdogDuty.Reset ? Fenced : Armed));
        }
    }

    /// <summary>
    /// Disarms the watchdog so that the machine survives the daemon's exit, unless the node is being fenced.
    /// </summary>
    public void Disarm()
    {
        if (_device is not null && _duty != WatchdogDuty.Reset)
        {
            _timer?.Cancel();
            _device.Disarm();
            _device = null;
            File.Delete(_mark);
        }
    }

    private string MarkerOf(string state) => $"1 {state} {_boot}\n";

    private void Enter(WatchdogDuty duty)
    {
        var before = _duty;
        _duty = duty;
        _timer?.Cancel();
        bool starves = duty is WatchdogDuty.Starve or WatchdogDuty.Reset;
        if (starves)
        {
            string state = duty == WatchdogDuty.Reset ? "being fenced" : "cut off";
            _log($"this node is {state}: its watchdog resets it within {_watchdog.TimeoutMs} ms");
        }
        else if (before == WatchdogDuty.Starve)
        {
            _log("this node is back before its watchdog ended it");
        }

        // Opening the device feeds it. So a watchdog that was left armed is not opened while it is meant to expire:
        // a daemon that is restarted again and again would keep its node alive.
        bool mustOpen = IsLeftArmed ? !starves : duty != WatchdogDuty.Off;
        if (mustOpen)
        {
            _device ??= _watchdog.Arm();
            IsLeftArmed = false;
        }

        if (duty == WatchdogDuty.Off)
        {
            Disarm();
        }
        else if (duty == WatchdogDuty.Feed)
        {
            Feed();
        }

        WriteMarker();
    }

    private void Feed()
    {
        _device!.Feed();
        _timer = _loop.Schedule(_device.TimeoutMs / FeedsPerTimeout, Feed);
    }
}
