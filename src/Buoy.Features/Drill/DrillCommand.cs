using System.CommandLine;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Drill;

/// <summary><c>buoy drill</c>: its command line, its confirmation prompt and its report.</summary>
internal static class DrillCommand
{
    public const int NotPassed = 1, NotStarted = 2;

    /// <summary>
    /// The default stay on the other node if a resource changes its role. A notify script that promotes a database only
    /// after the move back would leave two primaries.
    /// </summary>
    private const int ScriptSeconds = 30;

    private static readonly PosixSignal[] Interruptions =
        [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGHUP, PosixSignal.SIGQUIT];

    public static Command Create()
    {
        var resource = new Argument<string?>("resource")
        {
            Description = "the floating IP or its resource (default: the first)", Arity = ArgumentArity.ZeroOrOne,
        };
        var yes = new Option<bool>("--yes", "-y") { Description = "do not ask" };
        var ports = new Option<ushort[]>("--port")
        {
            Description = "also probe this TCP port of another service; may be repeated", HelpName = "PORT",
        };
        var skipped = new Option<ushort[]>("--skip")
        {
            Description = "leave out the frontend on this port; may be repeated", HelpName = "PORT",
        };
        var timeout = new Option<ushort>("--timeout")
        {
            Description = "time limit of each move", HelpName = "SECONDS", DefaultValueFactory = static _ => 60,
        };
        var stay = new Option<ushort?>("--stay")
        {
            Description = $"time on the other node (default: {ScriptSeconds} if a resource changes its role, else 0)",
            HelpName = "SECONDS",
        };
        var json = new Option<bool>("--json") { Description = "print the result as JSON, and the rest to stderr" };
        var root = new Command("drill", "Moves a floating IP to another node and back, probes every frontend "
            + "meanwhile, and reports what a client noticed. The exit status is 0 if it passed, 1 if not, and 2 if "
            + "it did not start.") { resource, yes, ports, skipped, timeout, stay, json };
        root.SetAction(p =>
        {
            var output = Console.Out;
            Console.SetOut(p.GetValue(json) ? Console.Error : output);
            var report = Run(p.GetValue(resource), p.GetValue(yes), p.GetValue(ports) ?? [],
                p.GetValue(skipped) ?? [], p.GetValue(timeout), p.GetValue(stay));
            if (p.GetValue(json))
            {
                output.WriteLine(JsonSerializer.Serialize(report, DrillJson.Default.DrillReport));
            }

            if (report.Passed)
            {
                return 0;
            }

            return report.Started ? NotPassed : NotStarted;
        });
        return root;
    }

    /// <summary>
    /// Checks the permission to send probes in advance. The daemon would refuse them only after the floating IP has
    /// moved.
    /// </summary>
    private static void RequireProbePermission()
    {
        if (Environment.UserName != "hacluster")
        {
            DailyTask.RequireRoot("has the daemons send probes");
        }
    }

    private static DrillReport Run(
        string? resource, bool isConfirmed, ushort[] ports, ushort[] skipped, int seconds, int? givenStay)
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(30));
        bool hasStarted = false;
        try
        {
            if (seconds <= 0)
            {
                throw DrillPlan.Refusal("--timeout is 0, expected at least 1");
            }

            var facts = LocalFacts.Ask(daemon);
            if (new ClusterOverview(facts, DateTimeOffset.Now).Probes.All.Any())
            {
                RequireProbePermission();
            }

            PrintActiveNodes(facts);
            if (Probes.ProbeRound.Confirm(daemon, PrintLine) is { } failure)
            {
                throw DrillPlan.Refusal(failure);
            }

            if (RouteDrill.Plan(facts, resource) is { } route)
            {
                int away = givenStay ?? RouteDrill.StaySeconds;
                PrintLine(
                    $"The drill withdraws {route.Ip.Address} from {route.Node} for {away} s, and announces it again.");
                Confirm(isConfirmed);
                route = RouteDrill.Plan(LocalFacts.Ask(daemon), route.Ip.Resource)
                    ?? throw DrillPlan.Refusal("the cluster has changed meanwhile");
                hasStarted = true;
                string? fault = Perform([], interrupted =>
                    route.Run(daemon, TimeSpan.FromSeconds(seconds), TimeSpan.FromSeconds(away), PrintLine,
                        interrupted));
                PrintLine("\nNot checked: single requests. The nodes' counters show only failures that last.");
                if (fault is not null)
                {
                    PrintLine($"\nNot passed: {fault}.");
                    return new(true, [fault], []);
                }

                PrintLine($"\nPassed: the other nodes served, and {route.Node} has clients again.");
                return new(true, [], []);
            }

            var plan = DrillPlan.Make(facts, resource);
            if (plan.To == facts.Membership.NodeName)
            {
                RequireProbePermission();
            }

            PrintLine($"The drill moves {plan.Ip.Address} from {plan.From} to {plan.To} and back.");
            PrintLine($"Resources that move or restart: {string.Join(", ", plan.Stopped)}");
            if (plan.Promoted.Count > 0)
            {
                PrintLine($"Resources that change their role, and run its scripts: {string.Join(", ", plan.Promoted)}");
            }

            int stay = givenStay ?? (plan.Promoted.Count > 0 ? ScriptSeconds : 0);
            if (stay > 0 || plan.Promoted.Count > 0)
            {
                PrintLine(
                    $"It stays on {plan.To} for {stay} s (--stay). Scripts in the background must end within that.");
            }

            var probes = Prepare(plan, ports, skipped);
            Confirm(isConfirmed);

            // The prompt may have waited for a long time, so the plan is checked again.
            var present = DrillPlan.Make(LocalFacts.Ask(daemon), plan.Ip.Resource);
            if ((present.From, present.To) != (plan.From, plan.To) || !present.Stopped.SequenceEqual(plan.Stopped)
                || !present.Promoted.SequenceEqual(plan.Promoted))
            {
                throw DrillPlan.Refusal("the cluster has changed meanwhile");
            }

            hasStarted = true;
            var run = new DrillRun(daemon, present, probes, TimeSpan.FromSeconds(seconds), PrintLine)
            {
                Stay = TimeSpan.FromSeconds(stay),
            };
            return Report(probes, Perform(probes, run.Run));
        }
        catch (CibException e)
        {
            Console.Error.WriteLine($"buoy drill: {(hasStarted ? "" : "not started: ")}{ControlConnection.Explain(e)}");
            return new(hasStarted, [ControlConnection.Explain(e)], []);
        }
    }

    private static List<ProbeSeries> Prepare(DrillPlan plan, ushort[] ports, ushort[] skipped)
    {
        List<ProbeSeries> probes = [.. plan.Frontends()
            .Concat(ports.Select(port => new Frontend("port", new IPEndPoint(IPAddress.Parse(plan.Ip.Address), port))))
            .DistinctBy(static f => f.At).Where(f => !skipped.Contains((ushort)f.At.Port))
            .Select(f => new ProbeSeries(f, plan.AddressOf(plan.Facts.Membership.NodeName)))];
        if (plan.From != plan.Facts.Membership.NodeName
            && probes.Exists(static p => p.Frontend.IsServedLocally().Result))
        {
            throw DrillPlan.Refusal("this node still drains, and would answer its own probes: see buoy drain");
        }

        Task.WaitAll(probes.Select(static p => p.Calibrate()));
        PrintLine("Each frontend gets up to 20 connections a second from this node. At present:");
        var down = (plan.Facts.Membership.Traffic ?? []).SelectMany(static t => t.Down.Keys).ToList();
        bool IsBackendDown(ProbeSeries p) => down.Exists(backend => backend == (p.Frontend.Backend ?? backend));
        var dead = probes.FindAll(p => p.Before.Reach == ProbeProgress.Nothing
            || (p.Before.Reach < ProbeProgress.Service && (!p.Frontend.MayRefuse || IsBackendDown(p))));
        foreach (var p in probes)
        {
            bool refusesProbe = p.Before.Reach != ProbeProgress.Service && !dead.Contains(p);
            string note = refusesProbe ? " (it refuses the probe; its servers are not checked)" : "";
            PrintLine($"  {Label(p)}: {p.Before.Text}{note}");
        }

        if (dead.Count > 0)
        {
            throw DrillPlan.Refusal($"{string.Join(", ", dead.Select(Label))} fails already. "
                + $"If that is intended: {string.Join(' ', dead.Select(static p => $"--skip {p.Frontend.At.Port}"))}");
        }

        if (probes.Count > 0)
        {
            return probes;
        }

        throw DrillPlan.Refusal($"this node reaches no frontend on {plan.Ip.Address}; --port names a service");
    }

    private static void PrintActiveNodes(ClusterFacts facts)
    {
        var nodes = new ClusterOverview(facts, DateTimeOffset.Now).Active;
        foreach (string line in ActiveNodes.Lines(nodes))
        {
            PrintLine(line);
        }
    }

    private static void Confirm(bool isConfirmed)
    {
        if (isConfirmed)
        {
            return;
        }

        Console.Write("Start? [y/N] ");
        if (Console.ReadLine()?.Trim().ToLowerInvariant() is not ("y" or "yes"))
        {
            throw DrillPlan.Refusal("it was not confirmed (--yes does that)");
        }
    }

    private static T Perform<T>(List<ProbeSeries> probes, Func<CancellationToken, T> run)
    {
        using CancellationTokenSource interrupted = new(), done = new();
        var handlers = Array.ConvertAll(Interruptions, signal => PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            interrupted.Cancel();
        }));
        var probing = probes.ConvertAll(p => p.Run(done.Token));
        try
        {
            return run(interrupted.Token);
        }
        finally
        {
            done.Cancel();
            Task.WaitAll(probing);
            Array.ForEach(handlers, static h => h.Dispose());
        }
    }

    private static DrillReport Report(List<ProbeSeries> probes, List<string> faults)
    {
        int width = probes.Max(static p => Label(p).Length);
        int failed = probes.Sum(static p => p.Failed);
        PrintLine($"\n{"frontend".PadRight(width)}  probes  failed  longest wait");
        probes.ForEach(p => PrintLine(
            $"{Label(p).PadRight(width)}  {p.Count,6}  {p.Failed,6}  {p.MaxWaitMs,9} ms  {p.FirstFailure}"));
        if (probes.Where(static p => p.Before.Reach < ProbeProgress.Service || !p.Frontend.IsHttp)
            .Select(static p => p.Frontend.Name).Distinct().ToList() is [_, ..] shallow)
        {
            PrintLine($"\nNot checked: whether the servers of {string.Join(", ", shallow)} respond to a request.");
        }

        if (failed > 0)
        {
            faults.Add($"{failed} of the probes failed");
        }

        PrintLine(faults.Count == 0 ? "\nPassed: no probe failed." : $"\nNot passed: {string.Join("; ", faults)}.");
        return new(true, faults, probes.ConvertAll(static p =>
            new ProbedFrontend(p.Frontend.Name, $"{p.Frontend.At}", p.Count, p.Failed, p.MaxWaitMs)));
    }

    private static string Label(ProbeSeries p) => $"{p.Frontend.Name} {p.Frontend.At}";

    private static void PrintLine(string line)
    {
        try
        {
            Console.WriteLine(line.TrimEnd());
        }
        catch (IOException)
        {
            // The terminal is gone, and the floating IP must still move back.
        }
    }
}
