using System.CommandLine;
using System.Diagnostics;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Probes;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Status;

namespace Buoy.Composition;

/// <summary><c>buoy apply</c> and <c>buoy diff</c>: haproxy.cfg and the files that it names, on all nodes.</summary>
internal static class ApplyCommand
{
    /// <summary>As diff(1): 1 is a difference, and this is trouble.</summary>
    public const int DiffFailed = 2;

    public static Command Apply()
    {
        var resource = Resource();
        var undo = new Option<bool>("--undo") { Description = "return to the files before the last apply" };
        var force = new Option<bool>("--force")
        {
            Description = "keep a change that fails a probe, replace newer files and edits, and accept files that "
                + "only the active node can load",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "show and validate, but change nothing" };
        var root = new Command("apply", "Makes this node's haproxy.cfg, and the files that it names, those of all "
            + "nodes. It shows the difference, validates on every node, and loads everywhere or nowhere. No "
            + "request fails. If the change makes a probe fail, all nodes go back.")
        {
            resource, undo, force, dryRun,
        };
        root.SetAction(p => Run("apply", ControlStatus.Error, daemon =>
        {
            using var trial = new ApplyTrial(daemon);
            new FileApply(daemon, Console.Out, Console.Error)
            {
                IsUndo = p.GetValue(undo), IsForced = p.GetValue(force), IsDryRun = p.GetValue(dryRun),
                Validator = trial,
            }.Run(p.GetValue(resource));
            if (!p.GetValue(dryRun))
            {
                PrintStatus(trial.HasDownBackend);
            }

            return true;
        }));
        return root;
    }

    public static Command Diff()
    {
        var resource = Resource();
        var root = new Command("diff", "Shows what buoy apply would change on the other nodes. The exit status is 0 "
            + "if nothing, 1 if the files differ, and 2 if they cannot be compared.")
        {
            resource,
        };
        root.SetAction(p => Run("diff", DiffFailed,
            daemon => new SharedFiles(daemon, Console.Out).Diff(new FileRequest(p.GetValue(resource)))));
        return root;
    }

    /// <summary>The nodes report their files and servers once a second, so the status can lag.</summary>
    private static void PrintStatus(bool hasDownBackend)
    {
        const int LagSeconds = 2, PollMs = 50;
        bool IsSettled(ServiceSummary summary)
        {
            if (hasDownBackend)
            {
                return summary.Problems.Any(static problem => problem.Reason == "backend_down");
            }

            return summary.Served == true && !summary.Problems.Any(static problem =>
                problem.Reason is "files_differ" or "not_replicated" or "standby_fails");
        }

        var (clock, status) = (Stopwatch.StartNew(), StatusCommand.Ask());
        while (!IsSettled(status) && clock.Elapsed.TotalSeconds < LagSeconds)
        {
            Thread.Sleep(PollMs);
            status = StatusCommand.Ask();
        }

        Console.WriteLine(StatusCommand.Lines(status).First());
    }

    private static Argument<string?> Resource() => new("resource")
    {
        Description = "haproxy resource (default: the only one)", DefaultValueFactory = static _ => null,
    };

    private static int Run(string word, int failed, Func<ControlConnection, bool> work)
    {
        using var connection = new ControlConnection(null);
        try
        {
            return work(connection) ? 0 : 1;
        }
        catch (CibException e)
        {
            string why = ControlConnection.Explain(e);
            Array.ForEach(why.Split('\n'), line => Console.Error.WriteLine($"buoy {word}: {line}"));
            return failed;
        }
    }
}
