using System.Globalization;
using System.Net;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>
/// The tools' view of draining connections that a stopped daemon left to a <see cref="DrainKeeper"/>. The next daemon
/// takes them over at its first probe.
/// </summary>
public sealed class DetachedDrain
{
    /// <summary>
    /// A wait that is longer than a keeper needs to notice the end of the drain and remove its rules.
    /// </summary>
    private const int EndMs = 15_000;

    private readonly string _pidFile, _balancers;
    private readonly int _pid;

    private DetachedDrain(string pidFile, int pid, string resource, IPAddress address, string balancers)
    {
        _pidFile = pidFile;
        _pid = pid;
        Resource = resource;
        Address = address;
        _balancers = balancers;
    }

    public string Resource { get; }

    public IPAddress Address { get; }

    /// <summary>The PIDs of the balancer processes that have the connections.</summary>
    internal IReadOnlyList<int> Balancers => [.. _balancers.Split(',', StringSplitOptions.RemoveEmptyEntries)
        .Select(static n => int.Parse(n, CultureInfo.InvariantCulture))];

    /// <summary>The milliseconds until the connections are closed at the latest.</summary>
    public long LeftMs => Math.Max(0, DrainDeadlines.Read(_pidFile)?.Until - EventLoop.Now ?? 0);

    /// <summary>The time from which idle connections are closed, on the event loop's clock.</summary>
    internal long IdleFrom => DrainDeadlines.Read(_pidFile)?.IdleFrom ?? long.MaxValue;

    /// <summary>Returns the drains in the daemon's run directory whose keepers are still running.</summary>
    public static IEnumerable<DetachedDrain> All(string directory)
    {
        if (!Directory.Exists(directory))
        {
            yield break;
        }

        foreach (string file in Directory.GetFiles(directory, "drain-*.pid"))
        {
            if (int.TryParse(TextOf(file), out int pid)
                && ProcessArguments.Of(pid) is [.., var resource, var ip, _, _, _, var balancers]
                && DrainKeeper.PathOf(directory, resource) == file && IPAddress.TryParse(ip, out var address))
            {
                yield return new DetachedDrain(file, pid, resource, address, balancers);
            }
        }
    }

    /// <summary>Shortens the drain, unless it has just ended.</summary>
    /// <param name="limitMs">The new limit in milliseconds from now, or null to keep the current one.</param>
    /// <param name="idle">Whether idle connections are to be closed immediately.</param>
    public void Shorten(long? limitMs, bool idle)
    {
        if (DrainDeadlines.Read(_pidFile) is not { } settings)
        {
            return;
        }

        long now = EventLoop.Now;
        new DrainDeadlines(idle ? now : settings.IdleFrom, Math.Min(settings.Until, now + limitMs ?? settings.Until))
            .Write(_pidFile);
    }

    /// <summary>Waits until the keeper has cleaned up. Returns false if it still runs well past the limit.</summary>
    public bool AwaitEnd()
    {
        using var keeper = PidFd.Open(_pid);
        return keeper?.WaitForEnd((int)LeftMs + EndMs) ?? true;
    }

    /// <summary>
    /// Closes the connections and waits until the keeper has cleaned up. Returns false if it still runs.
    /// </summary>
    public bool End()
    {
        using var keeper = PidFd.Open(_pid);
        foreach (int pid in Balancers)
        {
            // The PID may have been reused by another program.
            using var balancer = PidFd.Open(pid);
            if (balancer is not null
                && ProcessArguments.Of(balancer.Pid).Take(2)
                    .Any(static w => Path.GetFileName(w) is "haproxy" or "balancer"))
            {
                balancer.Signal(ProcessControl.SigTerm);
            }
        }

        Shorten(0, idle: false);
        return keeper?.WaitForEnd(EndMs) ?? true;
    }

    /// <summary>Returns the file's text, or an empty string if the file or its process has just disappeared.</summary>
    internal static string TextOf(string file)
    {
        try
        {
            return File.ReadAllText(file);
        }
        catch (IOException)
        {
            return "";
        }
    }
}
