using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using Buoy.Agents.Quic;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Network;
using Buoy.Network.Announcing;
using Buoy.Network.GuardHost;

namespace Buoy.Agents;

/// <summary>
/// A small process that outlives the cluster daemon if connections of a moved address are still draining here. When
/// they are done, it stops the balancer that has them and removes the address's rules. A daemon that starts later takes
/// over this job (<see cref="Relieve"/>).
/// </summary>
public static class DrainKeeper
{
    private const int PollMs = 1000, EndMs = 5000, KillMs = 100;

    /// <summary>Starts a keeper process.</summary>
    /// <param name="command">This program's path, followed by the subcommand that calls <see cref="Run"/>.</param>
    /// <param name="directory">The directory for the keeper's PID file.</param>
    /// <param name="balancers">The PIDs of the processes that serve the connections.</param>
    internal static void Leave(
        IReadOnlyList<string> command, string directory, string resource, IPAddress address, int link, long leftMs,
        long idleAfterMs, IEnumerable<int> balancers)
    {
        int devNull = ProcessControl.OpenNull();
        try
        {
            var c = CultureInfo.InvariantCulture;
            string[] arguments =
            [
                .. command.Skip(1), directory, resource, address.ToString(), link.ToString(c), leftMs.ToString(c),
                idleAfterMs.ToString(c),
                string.Join(',', balancers.Select(b => b.ToString(c))),
            ];
            Directory.CreateDirectory(directory);
            new DrainDeadlines(EventLoop.Now + idleAfterMs, EventLoop.Now + leftMs).Write(PathOf(directory, resource));
            using var keeper = SpawnedProcess.Start(
                command[0], arguments, AgentEnvironment.Lines(AgentEnvironment.Inherited()), devNull, devNull);
            File.WriteAllText(PathOf(directory, resource), keeper.Pid.ToString(c));
        }
        finally
        {
            ProcessControl.Close(devNull);
        }
    }

    /// <summary>Whether a keeper drains a resource's connections on this node.</summary>
    internal static bool Serves(string directory, string resource)
    {
        using var keeper = Keeper(directory, resource);
        return keeper is not null;
    }

    /// <summary>Returns the addresses whose connections a keeper drains on this node.</summary>
    internal static IReadOnlyCollection<IPAddress> Addresses(string directory) =>
        DetachedDrain.All(directory).Select(static k => k.Address).ToHashSet();

    /// <summary>Takes the drain over for the daemon. The keeper is killed, so that it changes nothing more.</summary>
    internal static void Relieve(string directory, string resource)
    {
        using var keeper = Keeper(directory, resource);
        if (keeper?.Signal(ProcessControl.SigKill) == true)
        {
            _ = keeper.WaitForEnd(KillMs);
        }

        File.Delete(PathOf(directory, resource));
        DrainDeadlines.Delete(PathOf(directory, resource));
    }

    /// <summary>
    /// The keeper's main function. Its arguments are DIRECTORY RESOURCE ADDRESS LINK LEFT-MS IDLE-AFTER-MS PIDS.
    /// </summary>
    public static int Run(string[] args)
    {
        var c = CultureInfo.InvariantCulture;
        if (args.Length != 7 || !IPAddress.TryParse(args[2], out var address) || !int.TryParse(args[3], c, out int link)
            || !long.TryParse(args[4], c, out long left) || !long.TryParse(args[5], c, out long idleAfter))
        {
            return 64;
        }

        // The pidfds are opened at once, so that a signal cannot hit another process that reuses the PID of an exited
        // balancer.
        PidFd[] balancers = [.. args[6].Split(',', StringSplitOptions.RemoveEmptyEntries)
            .Select(p => PidFd.Open(int.Parse(p, c))).OfType<PidFd>()];
        using var loop = new EventLoop();
        bool relieved = false;
        using var signal = PosixSignalRegistration.Create(PosixSignal.SIGTERM, s =>
        {
            s.Cancel = true;
            loop.Post(() => relieved = true);
        });
        using var sockets = new SocketTable();
        using var stack = new NetworkStack();
        using var rules = OpenRules(loop, stack, sockets, args[1], address, link);
        long until = EventLoop.Now + left, idleFrom = EventLoop.Now + idleAfter;
        var idle = new IdleConnections(loop, sockets);
        using var watch = new KernelWatch(loop, _ =>
        {
            if (stack.Link(link) is { IsUp: true })
            {
                stack.KeepLocal(address, link);
            }
        });
        using var quic = new QuicLinks(loop, args[0]);
        quic.Find();
        int alive;
        while ((alive = quic.AddTo(sockets.Flows(address), address).Alive) > 0 && EventLoop.Now < until && !relieved)
        {
            if (EventLoop.Now >= idleFrom)
            {
                idle.Close(address);
                quic.Close(address, onlyIdle: true);
            }

            Wait(PollMs);
            (idleFrom, until) = DrainDeadlines.Read(PathOf(args[0], args[1])) ?? new(idleFrom, until);
        }

        if (relieved)
        {
            Array.ForEach(balancers, static b => b.Signal(ProcessControl.SigUsr1));
            return 0;
        }

        Array.ForEach(balancers, b => b.Signal(alive > 0 ? ProcessControl.SigTerm : ProcessControl.SigUsr1));
        // The balancers need the address to send their last packets to the clients.
        Wait(alive > 0 ? EndMs : 0);
        if (relieved)
        {
            // A new daemon has taken over the rules.
            return 0;
        }

        // Without a reset, clients of other programs would wait forever.
        sockets.ResetAll(address);
        stack.EndLocal(address);
        rules?.End();
        RouteAnnouncer.Remove(stack, address);
        Tunnel.Remove(stack, args[1]);
        File.Delete(PathOf(args[0], args[1]));
        DrainDeadlines.Delete(PathOf(args[0], args[1]));
        return 0;

        void Wait(int ms)
        {
            long end = EventLoop.Now + ms;
            long rest = end - EventLoop.Now;
            while (rest > 0 && !relieved)
            {
                loop.RunOnce((int)rest);
                rest = end - EventLoop.Now;
            }
        }
    }

    /// <summary>Returns null if the interface or nf_tables is no longer available.</summary>
    private static DetachedDrainRules? OpenRules(
        EventLoop loop, NetworkStack stack, SocketTable sockets, string resource, IPAddress address, int link)
    {
        try
        {
            if (stack.Link(link) is not { } there)
            {
                return null;
            }

            return new(loop, stack, sockets, resource, address, there);
        }
        catch (LinuxException)
        {
            return null;
        }
    }

    internal static string PathOf(string directory, string resource) =>
        Path.Combine(directory, "drain-" + resource.Replace('/', '-') + ".pid");

    private static PidFd? Keeper(string directory, string resource)
    {
        if (!int.TryParse(DetachedDrain.TextOf(PathOf(directory, resource)), out int pid) || pid <= 1
            || PidFd.Open(pid) is not { } keeper)
        {
            return null;
        }

        // The PID may have been reused by another process.
        if (ProcessArguments.Of(pid).Skip(1).Contains(resource) && keeper.Signal(0))
        {
            return keeper;
        }

        keeper.Dispose();
        return null;
    }
}
