using System.CommandLine;
using System.Diagnostics;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Microsoft.Win32.SafeHandles;

namespace Buoy.Features.Apply;

/// <summary><c>buoy apply</c> and <c>buoy diff</c>: haproxy.cfg and the files that it names, on all nodes.</summary>
internal static class ApplyCommand
{
    /// <summary>As diff(1): 1 is a difference, and this is trouble.</summary>
    public const int DiffFailed = 2;

    public static Command Apply()
    {
        var resource = Resource();
        var undo = new Option<bool>("--undo") { Description = "take the last change of the configuration back" };
        var revision = Revision("return to this revision; buoy revisions lists them");
        var force = new Option<bool>("--force")
        {
            Description = "keep a change that does harm, replace newer files, and accept files that only the active "
                + "node can load",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "show, validate and try, but change nothing" };
        var yes = new Option<bool>("--yes", "-y") { Description = "agree to the differences that the trial shows" };
        var root = new Command("apply", "Makes this node's haproxy.cfg, and the files that it names, those of all "
            + "nodes. It shows the difference, validates on every node, tries the change on recent requests, and "
            + "loads everywhere or nowhere. No request fails. If the change does harm, all nodes go back.")
        {
            resource, undo, revision, force, dryRun, yes,
        };
        root.Validators.Add(result =>
        {
            if (result.GetResult(undo) is { Implicit: false } && result.GetResult(revision) is not null)
            {
                result.AddError("--undo and --revision exclude each other");
            }
        });
        root.SetAction(p => Run("apply", ControlStatus.Error, daemon =>
        {
            bool hasTerminal = !Console.IsInputRedirected && !Console.IsOutputRedirected;
            var client = new ApplyClient(daemon, Console.Out, Console.Error) { Ask = hasTerminal ? Ask : null };
            client.Run(new ApplyRequest(p.GetValue(resource))
            {
                IsUndo = p.GetValue(undo),
                Revision = p.GetValue(revision),
                IsForced = p.GetValue(force),
                IsDryRun = p.GetValue(dryRun),
                NeedsConsent = !p.GetValue(yes),
            });
            if (!p.GetValue(dryRun))
            {
                PrintStatus(client);
            }

            return true;
        }));
        return root;
    }

    public static Command Diff()
    {
        var resource = Resource();
        var revision = Revision("show what a return to this revision would change on all nodes");
        var root = new Command("diff", "Shows what buoy apply would change on the other nodes. The exit status is 0 "
            + "if nothing, 1 if the files differ, and 2 if they cannot be compared.")
        {
            resource, revision,
        };
        root.SetAction(p => Run("diff", DiffFailed,
            daemon => new SharedFiles(daemon, Console.Out)
                .Diff(new FileRequest(p.GetValue(resource)) { Revision = p.GetValue(revision) })));
        return root;
    }

    /// <summary>The nodes report their files and servers once a second, so the status can lag.</summary>
    private static void PrintStatus(ApplyClient apply)
    {
        const int LagSeconds = 2, PollMs = 50;

        // A check that has just failed waits up to a second in the balancer, and as long again in its daemon.
        int patienceSeconds = apply.HasDownBackend ? 2 * LagSeconds : LagSeconds;
        bool IsSettled(ServiceSummary summary)
        {
            if (apply.HasDownBackend)
            {
                return summary.Problems.Any(static problem => problem.Reason == "backend_down");
            }

            return summary.Served == true && !summary.Problems.Any(static problem =>
                problem.Reason is "files_differ" or "not_replicated" or "standby_fails" or "backend_down");
        }

        var clock = Stopwatch.StartNew();
        var status = StatusQuery.Ask();
        while (!IsSettled(status) && clock.Elapsed.TotalSeconds < patienceSeconds)
        {
            Thread.Sleep(PollMs);
            status = StatusQuery.Ask();
        }

        if (apply.HasUncheckedBackend && status.State == ServiceState.Ok)
        {
            Console.WriteLine("UNKNOWN: a backend's first checks have not ended. Run buoy status after them.");
            return;
        }

        Console.WriteLine(status.FirstLine());
    }

    /// <summary>It reads the descriptor, because .NET's own line editor changes the terminal's mode.</summary>
    private static string? Ask(string question)
    {
        Console.Write(question);
        using var input = new StreamReader(new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read));
        return input.ReadLine();
    }

    private static Option<int?> Revision(string description) =>
        new("--revision") { Description = description, HelpName = "N" };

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
