using Buoy.Control;

namespace Buoy.Features.Apply;

/// <summary>What <c>buoy apply</c> prints about its result. Scripts read these texts.</summary>
internal static class ApplyTexts
{
    public const string Unchanged = "nothing was changed";
    public const string Replaced = "another apply has replaced this one";
    public const string NotChecked = "the cluster's state is unknown, so the result of the apply is not checked";

    public const string NotJudgedYet = "no node may serve now, so the probes judge these files when one does. If they "
        + "fail then, all nodes go back";

    public const string RefusedBeforeLoad = "a trial has shown that, so the new files were not loaded";
    public const string NeedsYes = "the cluster has apply-confirm, so this change needs --yes";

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

    public static string Overtaken(Revision loaded) => $"a {loaded.How} on {loaded.Node} has loaded other files before "
        + "the probes could judge these; buoy status says whether the nodes differ";

    public static string UndoLeavesApply(Revision current, Revision beforeApply) =>
        $"this undo takes back only revision {current.Number}, which a {current.How} on {current.Node} has loaded. "
        + $"To go back to before the last apply: buoy apply --revision {beforeApply.Number}";

    public static string NoWayBack(ApplyFailure failure) => Lines(
        [.. failure.Reasons,
            "no node had the previous files any more, so the new ones stay; correct them and apply again"]);

    public static string WayBackFailed(ApplyFailure failure, IEnumerable<string> errors) => Lines(
    [
        .. failure.Reasons,
        .. errors.Select(static error => $"the way back has failed on {error}"),
        "the nodes run different files; crm status has the details",
    ]);

    /// <param name="trial">Of the previous files. Null if no probe was the reason, or none could run.</param>
    public static string WentBack(ApplyRun run, TrialResult? trial, bool hasKeptCopy, bool usesStoredCopies)
    {
        var failure = run.Failure!;
        List<string> lines = [.. failure.Reasons, "all nodes are back on the previous files"];
        if (failure.FailedUrls.Count > 0)
        {
            lines.AddRange(AfterWayBack(failure, trial));
            lines.Add("a forced change leaves the status CRITICAL until the probe is changed too; see buoy probe list");
            string options = run.Baseline is { GuardsBackends: true } ? "--force --yes" : "--force";
            lines.Add(HowToInsist(run, options, hasKeptCopy, usesStoredCopies));
        }
        else if (failure.HasLostBackend)
        {
            lines.Add(HowToInsist(run, "--yes", hasKeptCopy, usesStoredCopies));
        }

        return Lines(lines);
    }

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

    private static string HowToInsist(ApplyRun run, string option, bool hasKeptCopy, bool usesStoredCopies)
    {
        const string Intended = "if the change is intended, ";
        return run.How switch
        {
            RevisionCause.Undo => Intended + "this brings it back: buoy apply --undo --force",
            RevisionCause.Return => Intended + "repeat the command with --force",
            _ when hasKeptCopy => Intended + $"copy the kept files back and run: buoy apply {option}",
            _ when usesStoredCopies => Intended + $"run: buoy apply {option}",
            _ => Intended + $"make it again and run: buoy apply {option}",
        };
    }

    private static string Lines(IEnumerable<string> lines) => string.Join('\n', lines);
}
