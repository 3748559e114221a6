using Tmds.DBus.Protocol;

namespace Buoy.Agents.Systemd;

// While the daemon's own unit stops, systemd holds back the jobs of all units that are ordered before it. But the
// daemon exits only when its resources have stopped, so both would wait until the operation's timeout.
internal sealed partial class SystemdBus
{
    private static readonly TimeSpan JobPoll = TimeSpan.FromMilliseconds(200);

    private sealed record Job(uint Id, string Type, string State, string Path, string UnitPath);

    /// <summary>
    /// Watches a unit until it is cancelled. If the unit's job waits for nothing but the daemon's exit, it is requested
    /// again without its ordering. systemd merges the two requests, so dependent units are still stopped.
    /// </summary>
    public async Task KeepFromWaitingForDaemon(string unit, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(JobPoll, stop).ConfigureAwait(false);
                await ReleaseIfHeld(await Open(stop).ConfigureAwait(false), unit, stop).ConfigureAwait(false);
            }
            catch (Exception e) when (e is DBusExceptionBase or OperationCanceledException or ObjectDisposedException)
            {
                // A job has ended meanwhile, or systemd does not respond. The operation itself reports what matters.
            }
        }
    }

    private static async Task ReleaseIfHeld(DBusConnection c, string unit, CancellationToken stop)
    {
        string own = await PathOf(c, NumberCall(c, "GetUnitByPID", 0), stop).ConfigureAwait(false);
        var jobs = await Jobs(c, Call(c, Root, Manager, "ListJobs"), stop).ConfigureAwait(false);
        if (jobs.Find(j => j.UnitPath == own && j.Type is "stop" or "restart") is not { } exit)
        {
            return;
        }

        string path = await PathOf(c, Call(c, Root, Manager, "LoadUnit", unit), stop).ConfigureAwait(false);
        if (jobs.Find(j => j.UnitPath == path && j.State == "waiting") is not { } held
            || MethodOf(held.Type) is not { } method)
        {
            return;
        }

        var blockers = await Blockers(c, held, stop).ConfigureAwait(false);
        foreach (var blocker in blockers)
        {
            // Any other job finishes by itself, so the ordering is kept.
            if (!await IsOrWaitsFor(c, blocker, exit, [], stop).ConfigureAwait(false))
            {
                return;
            }
        }

        if (blockers.Count > 0)
        {
            await PathOf(c, Call(c, Root, Manager, method, unit, "ignore-dependencies"), stop).ConfigureAwait(false);
        }
    }

    private static string? MethodOf(string jobType) => jobType switch
    {
        "start" => "StartUnit",
        "stop" => "StopUnit",
        "restart" => "RestartUnit",
        _ => null,
    };

    private static async Task<bool> IsOrWaitsFor(
        DBusConnection c, Job job, Job other, HashSet<uint> seen, CancellationToken stop)
    {
        if (job.Id == other.Id)
        {
            return true;
        }

        if (job.State != "waiting" || !seen.Add(job.Id))
        {
            return false;
        }

        foreach (var blocker in await Blockers(c, job, stop).ConfigureAwait(false))
        {
            if (await IsOrWaitsFor(c, blocker, other, seen, stop).ConfigureAwait(false))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The jobs that must end before this one can run.</summary>
    private static Task<List<Job>> Blockers(DBusConnection c, Job job, CancellationToken stop) =>
        Jobs(c, NumberCall(c, "GetJobBefore", job.Id), stop);

    private static Task<List<Job>> Jobs(DBusConnection c, MessageBuffer call, CancellationToken stop) =>
        c.CallMethodAsync(call, static (m, _) => ReadJobs(m)).WaitAsync(stop);

    private static List<Job> ReadJobs(Message message)
    {
        var jobs = new List<Job>();
        Reader r = message.GetBodyReader();
        ArrayEnd end = r.ReadArrayStart(DBusType.Struct);
        while (r.HasNext(end))
        {
            uint id = r.ReadUInt32();
            _ = r.ReadString();
            jobs.Add(new Job(id, r.ReadString(), r.ReadString(), r.ReadObjectPathAsString(),
                r.ReadObjectPathAsString()));
        }

        return jobs;
    }

    private static MessageBuffer NumberCall(DBusConnection c, string method, uint number)
    {
        using MessageWriter w = c.GetMessageWriter();
        w.WriteMethodCallHeader(Service, Root, Manager, method, "u");
        w.WriteUInt32(number);
        return w.CreateMessage();
    }
}
