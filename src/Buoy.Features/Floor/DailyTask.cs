using System.CommandLine;
using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux.Processes;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using Buoy.Shell.Language;

namespace Buoy.Features.Floor;

/// <summary>What the everyday commands share: exit codes, waiting, and the status as their last line.</summary>
internal sealed class DailyTask : IDisposable
{
    public const int Refused = 1, Unfinished = 2, NoDaemon = 3;
    public const string ExitCodes = "The exit status is 0 if it is done, 1 if it was refused, 2 if it has begun and is "
        + "not finished, and 3 without a daemon.";

    private const int PollMs = 200, ProgressSeconds = 3, DefaultSeconds = 120;

    /// <summary>A standby needs a moment to start its balancer, and a node that returns to pass its checks.</summary>
    private const int SettleSeconds = 15;

    private List<string>? _earlierProblems;

    public ControlConnection Daemon { get; } = new(null, TimeSpan.FromSeconds(100));

    /// <summary>Whether the task has begun to change things, so that a failure leaves it half done.</summary>
    public bool HasBegun { get; set; }

    public static Option<bool> Force(string what) => new("--force") { Description = what };

    public static Option<bool> Json() => new("--json") { Description = "print the list as JSON" };

    public static Command Describe(string name, string text, string example) =>
        new(name, $"{text}\n\nExample: buoy {example}");

    public static CibException Refusal(string why) => new(ControlStatus.Error, why);

    /// <summary>The daemon lets the group haclient change the CIB, but a task's other steps would fail.</summary>
    public static void RequireRoot(string because)
    {
        if (ProcessControl.EffectiveUser != 0)
        {
            throw Refusal($"run this as root, because it {because}");
        }
    }

    /// <summary>Opens a file that only one process can have open. It is free again when that process ends.</summary>
    public static FileStream Lock(string path, string otherwise)
    {
        const int WouldBlock = 11;
        try
        {
            return new(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException e) when (e.HResult == WouldBlock)
        {
            throw Refusal(otherwise);
        }
    }

    public static string Unknown(string kind, string name, IReadOnlyList<string> known) =>
        $"there is no {kind} '{name}'; " + (NameSuggestions.DidYouMean(name, known)
            ?? $"the cluster has {string.Join(", ", known.Take(10).DefaultIfEmpty("none"))}");

    public static int Run(string word, Action<DailyTask> work)
    {
        using var task = new DailyTask();
        try
        {
            work(task);
            return 0;
        }
        catch (Exception e) when (e is CibException or IOException or UnauthorizedAccessException or FormatException)
        {
            Console.Error.WriteLine($"buoy {word}: {(e is CibException c ? ControlConnection.Explain(c) : e.Message)}");
            if (task.HasBegun)
            {
                Console.WriteLine(StatusQuery.Ask().FirstLine());
                return Unfinished;
            }

            if (e is CibException { Status: ControlStatus.NotConnected })
            {
                return NoDaemon;
            }

            return Refused;
        }
    }

    /// <summary>
    /// Returns names for a shell's completion, or none if the request to the daemon fails. A completion must not print
    /// errors.
    /// </summary>
    public static IEnumerable<string> Offer(Func<DailyTask, IEnumerable<string>> names)
    {
        using var task = new DailyTask();
        try
        {
            return [.. names(task)];
        }
        catch (CibException)
        {
            return [];
        }
    }

    public static void Print<T>(List<T> rows, JsonTypeInfo<List<T>>? json, string[] heads, Func<T, string[]> cells)
    {
        if (json is not null)
        {
            Console.WriteLine(JsonSerializer.Serialize(rows, json));
            return;
        }

        List<string[]> lines = [heads, .. rows.Select(cells)];
        int[] widths = [.. heads.Select((_, i) => lines.Max(line => line[i].Length))];
        lines.ForEach(line =>
            Console.WriteLine(string.Join("  ", line.Select((cell, i) => cell.PadRight(widths[i]))).TrimEnd()));
    }

    /// <param name="pending">
    /// Returns what is still missing, as a text that follows "waiting for", or null when the wait is over.
    /// </param>
    public static void Await(Func<string?> pending, int seconds = DefaultSeconds)
    {
        var clock = Stopwatch.StartNew();
        double reportAt = 1.0;
        string? reported = null;
        while (pending() is { } what)
        {
            if (clock.Elapsed.TotalSeconds >= seconds)
            {
                throw new CibException(ControlStatus.Timeout, $"after {seconds} s, still waiting for {what}");
            }

            if (what != reported && clock.Elapsed.TotalSeconds >= reportAt)
            {
                Console.WriteLine($"waiting for {what}");
                reported = what;
                reportAt = clock.Elapsed.TotalSeconds + ProgressSeconds;
            }

            Thread.Sleep(PollMs);
        }
    }

    public ClusterOverview ReadOverview()
    {
        var overview = new ClusterOverview(LocalFacts.Ask(Daemon), DateTimeOffset.Now);
        _earlierProblems ??= [.. ServiceSummary.Of(overview, []).Problems.Select(static p => p.Text)];
        return overview;
    }

    /// <summary>
    /// Waits until the cluster is idle, and returns its state for planning a change. A transition in progress would
    /// make the plan wrong.
    /// </summary>
    public ClusterOverview ReadWhenIdle()
    {
        AwaitIdle();
        var overview = ReadOverview();
        if (overview.View.Status.MaintenanceMode)
        {
            throw Refusal("nothing moves in maintenance mode; "
                + "end it first: crm configure property maintenance-mode=false");
        }

        return overview;
    }

    /// <summary>Fails if somebody else has changed the configuration since it was read.</summary>
    public void Submit(CibDraft draft)
    {
        if (draft.Operations.Count > 0)
        {
            new LiveCibSource(Daemon).Apply(draft.Operations, draft.Version, "buoy");
        }

        HasBegun = true;
    }

    /// <summary>Submits the change, and waits until the cluster has acted on it.</summary>
    public void Commit(CibDraft draft)
    {
        Submit(draft);
        AwaitIdle();
    }

    public void AwaitIdle() => Await(() =>
    {
        try
        {
            Daemon.Call(ControlCommand.WaitIdle, null, ("timeout", "1"));
            return null;
        }
        catch (CibException e) when (e.Status == ControlStatus.Timeout)
        {
            return "the cluster to start, stop or check its resources";
        }
    });

    /// <summary>
    /// Waits until the floating IP is handed over. An idle cluster does not show that, because a started successor
    /// takes the address only once its service's ports are open.
    /// </summary>
    public void AwaitHandover(FloatingIpSummary ip) => Await(() =>
        ReadOverview().Handover(ip.Resource) is { } successor ? $"{successor} to take {ip.Address} over" : null);

    public void PrintDrains() => ReadOverview().Facts.Drains.Where(static d => d.Connections > 0).ToList()
        .ForEach(static d => Console.WriteLine(Shell.Status.DrainingSection.Line(d)));

    /// <summary>Prints the status's first line.</summary>
    /// <param name="settles">
    /// Whether to wait some seconds for new problems to clear, because the task should leave none.
    /// </param>
    /// <param name="mustServe">Whether the task fails if the status has become CRITICAL.</param>
    public void Finish(bool settles, bool mustServe = false)
    {
        bool HasNothingNew(ServiceSummary s) => s.Problems.All(p => _earlierProblems?.Contains(p.Text) == true);
        var summary = StatusQuery.AskUntil(
            settles ? SettleSeconds : 0, s => s.State != ServiceState.Unknown && HasNothingNew(s));
        if (mustServe && summary.State == ServiceState.Critical && !HasNothingNew(summary))
        {
            throw Refusal("there is a new problem; buoy status says what to do");
        }

        Console.WriteLine(summary.FirstLine());
    }

    public void Dispose() => Daemon.Dispose();
}
