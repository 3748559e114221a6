using Buoy.Control;
using Buoy.Features.Apply;

namespace Buoy.Simulation.Applies;

/// <summary>
/// A1: files that fail their probes do not stay, unless they were forced, were loaded without an apply, or no probe
/// passed before them. A2: no message about a result is false. A3: each apply gets its verdict, and each command whose
/// node lives gets its result.
/// </summary>
internal sealed class ApplyInvariants(ApplyWorld world)
{
    private readonly Dictionary<long, Command> _commands = [];
    private readonly HashSet<string> _excused = [];
    private readonly HashSet<long> _committed = [];

    public List<string> Violations { get; } = [];

    /// <summary>How often each kind of event has happened, to show that the seeds reach it.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>The commands that wait for their result on a daemon that still lives.</summary>
    public int OpenCommands => _commands.Values.Count(static c => !c.HasEnded && c.Daemon == c.Node.Hub);

    public void OnRequest(ApplyNode node, long id, ApplyRequest request) =>
        _commands[id] = new(node, node.Hub, request.IsUndo ? null : node.Disk, request.IsForced);

    public void OnLoaded(ApplyNode node)
    {
        if (!node.IsDiskApplied)
        {
            _excused.Add(node.Disk);
        }
    }

    public void OnInstall(ApplyNode node, ApplyFacts facts)
    {
        var run = facts.Applied!.Run!;
        string version = facts.Applied.Version;
        if (run.Failure is not null || run.IsForced || run.Baseline?.Passed.Count > 0)
        {
            return;
        }

        // No probe passed before this apply. That is no excuse on a node that serves well and learns of it late.
        if (facts.Verdict is { Error: null } && node.Serving is { } serving && !ApplyWorld.IsBad(serving))
        {
            Check(serving == version, $"A1: {node.Name} installs {version} late and unjudged");
        }

        _excused.Add(version);
    }

    public void OnEffect(ApplyNode node, ApplyEffect effect)
    {
        switch (effect)
        {
            case CommitFiles { Applied: { Run: { } run } applied }:
                _committed.Add(run.Id);
                _excused.UnionWith(run is { IsForced: true, Failure: null } ? [applied.Version] : []);
                Count("went back", run.Failure is not null);
                Count("went back on another node", run.Failure is not null && _commands[run.Id].Node != node);
                Count("judged again for a late node", run is { IsLate: true, Failure: null });
                break;
            case PublishVerdict { Verdict.Error: { } error } when error.Contains("has loaded other files"):
                // The operator was told. The other nodes keep the files on their disks, as after an edit.
                _excused.Add(node.Facts().Applied!.Version);
                Count("overtaken by a reload", true);
                break;
            case PrintOutput print:
                _commands[print.Id].Text += print.Output.Text;
                break;
            case FinishRequest finish:
                CheckResult(node, finish);
                break;
        }
    }

    public void CheckAtRest()
    {
        foreach (var node in world.Nodes)
        {
            Check(node.Facts().OpenRun is null, $"A3: {node.Name} has an apply without a verdict");
            if (node.Serving is { } serving && ApplyWorld.IsBad(serving))
            {
                Check(_excused.Contains(serving), $"A1: {serving} stays on {node.Name}");
            }
        }

        Check(OpenCommands == 0, "A3: a command has no result");
        var lists =
            world.Nodes.Select(static n => string.Join(' ', n.Facts().Revisions.All.Select(r => (r.Number, r.Id))));
        Check(lists.Distinct().Count() == 1, "A3: the nodes list different revisions");
    }

    private void CheckResult(ApplyNode node, FinishRequest finish)
    {
        var command = _commands[finish.Id];
        command.HasEnded = true;
        var applied = node.Facts().Applied;
        string error = finish.End.Error ?? "";
        Count("waited", command.Text.Contains("this one waits"));
        Count("shared a result", command.Text.Contains("This is its result"));
        Count("refused by its trial", error.Contains(ApplyTexts.RefusedBeforeLoad));
        Count("asked", finish.End.Question is not null);
        if (error.Contains(ApplyTexts.Unchanged))
        {
            Check(!_committed.Contains(finish.Id), "A2: a committed apply says that nothing was changed");
        }

        if (error.Contains("all nodes are back"))
        {
            Check(applied?.Run?.Failure is not null, "A2: it says that it went back, and did not");
            Check(command.Version is null || command.Version == applied!.Run!.Content, "A2: another apply went back");
            CheckInstalled(node.Facts().Verdict!.Nodes, applied!.Version);
        }

        if (finish.End.Error is not null)
        {
            return;
        }

        Count("succeeded", true);
        string version = command.Version ?? applied!.Version;
        string named = command.Text.Split("has the files on ")[1].Split('.')[0];
        if (command.Text.Contains("Nothing differs"))
        {
            return;
        }

        CheckInstalled(named.Split(" and "), version);
        bool isAdmitted = command.IsForced || _excused.Contains(version)
            || command.Text.Contains(ApplyTexts.NotJudgedYet);
        Check(!ApplyWorld.IsBad(version) || isAdmitted || applied!.Run!.Baseline?.Passed.Count is null or 0,
            $"A2: the apply of {version} reports success");
        Check(!ApplyWorld.IsBroken(version), $"A2: {version} is said to be loaded");
    }

    private void CheckInstalled(IEnumerable<string> names, string version)
    {
        foreach (var node in world.Nodes.Where(node => names.Contains(node.Name)))
        {
            Check(node.Installed.ContainsKey(version), $"A2: {node.Name} is said to have {version}");
        }
    }

    private void Count(string kind, bool hasHappened) =>
        Counts[kind] = Counts.GetValueOrDefault(kind) + (hasHappened ? 1 : 0);

    private void Check(bool holds, string violation)
    {
        if (!holds)
        {
            world.Note(violation);
            Violations.Add(violation);
        }
    }

    /// <param name="Daemon">A restart replaces it, and the command is then gone.</param>
    /// <param name="Version">Null for an undo.</param>
    private sealed record Command(ApplyNode Node, object Daemon, string? Version, bool IsForced)
    {
        public string Text { get; set; } = "";

        public bool HasEnded { get; set; }
    }
}
