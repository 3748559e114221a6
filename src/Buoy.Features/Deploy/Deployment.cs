using System.Diagnostics;
using System.Runtime.InteropServices;
using Buoy.Cib;
using Buoy.Features.Daily;
using Buoy.Features.Floor;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Deploy;

/// <summary>All are in seconds.</summary>
internal sealed record DeployLimits(int Drain, int Checks, int Watch);

/// <summary>
/// Runs a deployment. The servers' states are the cluster's, so a failover or the end of this process brings no server
/// back, and each step can be repeated.
/// </summary>
internal sealed class Deployment(DailyTask task, string script, DeployLimits limits)
{
    private const int LookMs = 250;

    private readonly ServerControl _servers = new(task, patience: TimeSpan.FromMinutes(1));
    private readonly List<string> _done = [], _skipped = [];

    /// <summary>The server that is out. A signal's thread reads it.</summary>
    private volatile string? _out;

    /// <param name="names">One backend, or servers of one.</param>
    public void Run(string[] names, bool isDryRun)
    {
        var all = _servers.List();
        var stamps = _servers.HeldStamps();
        string[] held = [.. stamps.Keys];

        // This refuses an unknown name before it becomes part of a file's name.
        _ = DeployPlan.Of(names, all, held, []);
        if (names.Select(static name => name.Split('/')[0]).Distinct().ToList() is not [var backend])
        {
            throw Refusal("a deployment takes the servers of one backend; run one for each");
        }

        using var notes = new DeployNotes(backend);
        var plan = DeployPlan.Of(names, all, held, notes.LeftOut(stamps));
        plan.Skipped.ForEach(static s => ServerControl.Warn($"{s.Name} is skipped, because {s.Why}. To deploy it "
            + "and bring it into service, name it in place of its backend"));
        RefuseAtOnce(plan, all);
        if (isDryRun)
        {
            plan.Order.ForEach(static s => Console.WriteLine($"{s.Name} ({s.Address}, {s.State})"));
            Console.WriteLine("This was a dry run, so nothing was changed.");
            return;
        }

        using var interrupt = PosixSignalRegistration.Create(
            PosixSignal.SIGINT, _ => Console.Error.WriteLine($"\nbuoy deploy: interrupted\n{WayOn(plan)}"));
        try
        {
            foreach (var (index, server) in plan.Order.Index())
            {
                if (WasTakenOutSince(stamps, server.Name))
                {
                    ServerControl.Warn($"{server.Name} is skipped, because it was taken out meanwhile");
                    _skipped.Add(server.Name);
                    continue;
                }

                Deploy(server, $"[{index + 1}/{plan.Order.Count}] {server.Name}", notes);
            }
        }
        catch (CibException e) when (task.HasBegun)
        {
            throw new CibException(e.Status, $"{e.Message}\n{WayOn(plan)}");
        }

        int left = plan.Skipped.Count + _skipped.Count;
        string skipped = left > 0 ? $", and {left} skipped" : "";
        Console.WriteLine($"{backend}: {_done.Count} deployed{skipped}");
        task.Finish(settles: false);
    }

    private static void RefuseAtOnce(DeployPlan plan, List<ListedServer> all)
    {
        if (plan.Order.Count == 0)
        {
            throw Refusal("no server is left to deploy");
        }

        // The servers that come first will serve again when the others have their turn.
        var later = all.ConvertAll(s => plan.Order.Contains(s) ? s with { State = "UP" } : s);
        plan.Order.FindAll(ServerPlan.IsUp).ForEach(server => RequireOthers(server.Name, later));
    }

    private static void RequireOthers(string server, List<ListedServer> all)
    {
        if (DeployPlan.BackendThatNeeds(server, all) is { } backend)
        {
            throw Refusal($"{server} is the last server for the clients of {backend}, so it is not taken out. "
                + "Add another one, or bring one back");
        }
    }

    private static string Describe(ServerCounts counts) => $"{counts.Failed} of {counts.Requests}";

    private bool WasTakenOutSince(IReadOnlyDictionary<string, long> earlier, string server) =>
        _servers.HeldStamps().TryGetValue(server, out long stamp) && stamp != earlier.GetValueOrDefault(server);

    private void Deploy(ListedServer server, string label, DeployNotes notes)
    {
        var watch = new ReleaseWatch(server.Name);
        var all = _servers.List();
        RequireOthers(server.Name, all);
        string[] siblings = [.. all.Where(s => s.Backend == server.Backend).Select(static s => s.Name)];
        watch.Look(_servers.List(siblings), isBack: false);

        // Another backend's line for this machine may have been taken out on its own, and must stay out. A server that
        // an operator has taken out and names now comes back with its other lines, as by buoy server ready.
        var held = _servers.HeldStamps();
        string[] foreign = [.. held.Keys.Except(notes.LeftOut(held))];
        string[] keptOut = foreign.Contains(server.Name) ? [] : foreign;
        void Note(string[] lines) => notes.Note(lines.Except(keptOut), _servers.HeldStamps());
        Console.WriteLine($"{label}: draining");
        TakeOut(server.Name, all, Note);

        held = _servers.HeldStamps();
        Console.WriteLine($"{label}: running the command");
        RunScript(server);

        Console.WriteLine($"{label}: checking");
        watch.Look(_servers.List(siblings), isBack: false);
        var ready = new ServerStateRequest([server.Name], "ready", Seconds: limits.Checks);
        var way = ServerPlan.Of(ready, _servers.List(), _servers.Held());
        way = way with { Changed = [.. way.Changed.Except(keptOut)] };
        _servers.Set(ready, way, guard: () => RequireUnclaimed(way.Changed, held));
        _out = null;
        Console.WriteLine($"{label}: back, watching its clients for {limits.Watch} s");
        if (Watch(watch, server.Name, siblings) is { } harm)
        {
            throw Refusal($"{harm}{TakeOutAgain(server.Name, Note)}");
        }

        _done.Add(server.Name);
        Console.WriteLine(watch.Own.Requests == 0
            ? $"{label}: done; it had no client, so only its checks speak for it"
            : $"{label}: done; {Describe(watch.Own)} requests failed, and {Describe(watch.Others)} on the others");
    }

    /// <param name="all">The lines as they are before.</param>
    private void TakeOut(string server, List<ListedServer> all, Action<string[]> note)
    {
        var spare = new SpareServers(_servers, server, all);
        var noted = _servers.HeldStamps();
        void Guard()
        {
            RequireUnclaimed([server], noted);
            spare.Require();
        }

        void OnSet(string[] lines)
        {
            note(lines);
            noted = _servers.HeldStamps();
        }

        _out = server;
        try
        {
            new ServerDrain(_servers, server, isExact: false, limits.Drain) { OnSet = OnSet, Guard = Guard }.Run();
            spare.RequireSteady(limits.Checks);
        }
        catch (CibException) when (spare.HasBroughtBack)
        {
            _out = null;
            throw;
        }
    }

    /// <summary>An operator who takes out the server of a running deployment wants it to stay out.</summary>
    private void RequireUnclaimed(string[] lines, IReadOnlyDictionary<string, long> noted)
    {
        if (Array.Find(lines, line => WasTakenOutSince(noted, line)) is { } claimed)
        {
            _out = null;
            throw Refusal($"somebody has taken {claimed} out meanwhile, so it stays out until buoy server ready");
        }
    }

    /// <summary>Returns what is to be added to the message.</summary>
    private string TakeOutAgain(string server, Action<string[]> note)
    {
        if (DeployPlan.BackendThatNeeds(server, _servers.List()) is { } backend)
        {
            return $"\nIt stays in service, because {backend} has no other server now";
        }

        var held = _servers.Held();
        if (held.ContainsKey(server))
        {
            return "\nSomebody has taken it out, so it stays out until buoy server ready";
        }

        _out = server;
        var order = new ServerStateRequest([server], "maint", IsForced: true);
        var plan = ServerPlan.Of(order, _servers.List(), held);
        _servers.Set(order, plan);
        note([.. plan.Changed.Except(held.Keys)]);
        return "";
    }

    private void RunScript(ListedServer server)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", script]);
        foreach (var (name, value) in EachCommand.Variables(server))
        {
            start.Environment[name] = value;
        }

        using var process = Process.Start(start)!;
        process.WaitForExit();
        if (process.ExitCode != 0)
        {
            throw Refusal($"the command has exited with {process.ExitCode} for {server.Name}");
        }
    }

    /// <summary>Returns what speaks against the new release, or null.</summary>
    private string? Watch(ReleaseWatch watch, string server, string[] siblings)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            bool isOver = clock.Elapsed.TotalSeconds >= limits.Watch;
            var lines = _servers.List(siblings);
            watch.Look(lines, isBack: true);
            var (own, others) = (watch.Own, watch.Others);
            if (watch.FailsMore(isOver))
            {
                return $"{server} has failed {Describe(own)} requests, and the other servers {Describe(others)}";
            }

            if (watch.RefusesMore())
            {
                return $"{server} has responded with 4xx to {own.Refused} of {own.Requests} requests, and the other "
                    + $"servers to {others.Refused} of {others.Requests}";
            }

            if (lines.Find(s => s.Name == server && !ServerPlan.IsUp(s)) is { } lost)
            {
                return $"{server} had passed its checks, and is {lost.State} now";
            }

            if (isOver)
            {
                return null;
            }

            Thread.Sleep(LookMs);
        }
    }

    private string WayOn(DeployPlan plan)
    {
        string[] done = [.. _done];
        var untouched = plan.Order.Select(static s => s.Name).Except([.. done, .. _skipped]).Skip(1);
        string progress = $"Deployed: {string.Join(", ", done.DefaultIfEmpty("none"))}. "
            + $"Not begun: {string.Join(", ", untouched.DefaultIfEmpty("none"))}.";
        if (_out is not { } server)
        {
            return $"{progress}\nTo go on, correct that and repeat this command";
        }

        return $"{progress} {server} stays out.\nTo go on, repeat this command on this node, with a corrected or the "
            + $"previous release. It begins with {server}.\nTo bring it back as it is: buoy server ready {server}";
    }
}
