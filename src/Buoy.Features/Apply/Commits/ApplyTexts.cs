using Buoy.Control;

namespace Buoy.Features.Apply.Commits;

/// <summary>What <c>buoy apply</c> prints about its result. Scripts read these texts.</summary>
internal static class ApplyTexts
{
    private const string ChangeTheProbe =
        "a forced change leaves the status CRITICAL until the probe is changed too; see buoy probe list";

    public const string Unchanged = "nothing was changed";
    public const string Replaced = "another apply has replaced this one";
    public const string NotChecked = "the cluster's state is unknown, so the result of the apply is not checked";

    public const string LacksFirstTree = "this node has not stored the cluster's first files yet, so nothing was "
        + "committed. Try again, or see buoy status";

    public const string NotSecured = "another node or this node's disk has not confirmed the result. If this node "
        + "crashes now, the commit is judged again";

    public const string NotJudgedYet = "no node may serve now, so the probes judge these files when one does. If they "
        + "fail then, all nodes go back";
    public const string LacksAddress = "if a failover brings that address, use --force with buoy apply. If the file "
        + "differs by node, name it in the meta attribute local-files";

    public const string NeedsYes = "clients would notice this change, so it needs --yes";

    public const string ChangedSinceQuestion = "the files have changed meanwhile, by an edit or by another apply\n"
        + "an apply keeps the edits that it replaces in /var/lib/buoy/files/replaced\n" + Unchanged;

    public static IEnumerable<string> Failures(IEnumerable<BrokenProbe> probes) =>
        from broken in probes
        group broken.Node by (broken.Probe, broken.Result.Got) into same
        select same.Key.Probe.DescribeFailure(Names(same.Order(StringComparer.Ordinal)), same.Key.Got);

    public static string Names(IEnumerable<string> nodes) => string.Join(" and ", nodes);

    public static string Loaded(string resource, bool isIdle, IEnumerable<string> nodes, IEnumerable<string> offline)
    {
        string idle = isIdle ? "Nothing differs, so nothing was written or reloaded.\n" : "";
        return $"{idle}{resource} has the files on {Names(nodes)}.\n"
            + string.Concat(offline.Select(static node => $"{node} is offline and gets them when it returns.\n"));
    }

    public static string Overtaken(string path) => $"{path} is newer in the cluster than this node's edit of it. "
        + "buoy diff shows how; replace it with --force";

    public static string Skipped(IReadOnlyList<string> paths) =>
        $"the edit of {Name(paths)} is skipped, because it was refused or taken back. buoy apply tries it again";

    /// <summary>Names the first of some files, and counts the others.</summary>
    public static string Name(IReadOnlyList<string> paths) =>
        paths.Count == 1 ? paths[0] : $"{paths[0]} and {paths.Count - 1} more";

    public static string Harmful(IEnumerable<string> harm, string how, bool breaksProbe) => Lines(
    [
        .. harm,
        "a trial has shown that, so the new files were not loaded",
        .. breaksProbe ? [ChangeTheProbe] : Array.Empty<string>(),
        HowToInsist(how),
    ]);

    public static string Undoes(Revision undone, RevisionList list)
    {
        string later = list.DataAfter(undone) is null ? "" : ", and keeps later lists and certificates";
        return $"This takes revision {undone.Number} back{later}.\n";
    }

    public static string WayBefore(Revision revision, RevisionList list) =>
        $"To take that back: buoy apply --revision {list.Before(revision)?.Number}\n";

    public static string Unproven(IReadOnlyList<string> backends) =>
        $"the first checks have not confirmed a server of backend {Name(backends)} yet";

    public static string NoWayBack(ApplyFailure failure) => Lines(
        [.. failure.Reasons,
            "no files have served before, so the new ones stay; correct them and apply again"]);

    public static string WayBackFailed(ApplyFailure failure, IEnumerable<string> errors) => Lines(
    [
        .. failure.Reasons,
        .. errors.Select(static error => $"the way back has failed on {error}"),
        "the daemons repeat it until it holds; buoy status has the details",
    ]);

    /// <param name="trial">Of the previous files. Null if no probe was the reason, or none could run.</param>
    public static string WentBack(ApplyRun run, TrialResult? trial)
    {
        var failure = run.Failure!;
        List<string> lines = [.. failure.Reasons, "all nodes are back on the previous files"];
        if (failure.FailedUrls.Count > 0)
        {
            lines.AddRange([.. AfterWayBack(failure, trial), ChangeTheProbe]);
        }

        if (failure.FailedUrls.Count > 0 || failure.HasLostBackend || failure.Clients is not null)
        {
            lines.Add(HowToInsist(run.How));
        }

        return Lines(lines);
    }

    public static string WentForward(ClientJump jump) => $"{jump.Describe()}. The previous files have failed in the "
        + "same way, so the new ones stay. See: buoy traffic --last 5m";

    private static IEnumerable<string> AfterWayBack(ApplyFailure failure, TrialResult? trial)
    {
        if (trial is { Failures.Count: > 0 })
        {
            return [.. trial.Failures.Select(static line => $"even so, {line}"), "buoy status says what to do"];
        }

        return failure.FailedUrls.Intersect(trial?.PassedUrls ?? [])
            .Select(static url => $"the probe {Probe.NameOf(url)} passes again")
            .DefaultIfEmpty("no node runs the probe now");
    }

    private static string HowToInsist(string how) => "if the change is intended, " + how switch
    {
        RevisionCause.Undo or RevisionCause.Return => "repeat the command with --force",
        _ => "run: buoy apply --force",
    };

    private static string Lines(IEnumerable<string> lines) => string.Join('\n', lines);
}
