using Buoy.Control;
using Buoy.Features.Apply.Commits;

namespace Buoy.Simulation.Applies;

/// <summary>
/// A1: files that fail their probes do not stay, unless they were forced, or no probe passed before them. A2: no
/// message about a result is false. A3: each commit gets its verdict, and each command whose node lives gets its
/// result. C1: only what a command has committed serves. C2: no acknowledged change is lost without a conflict. C3: the
/// current revision is the one that all nodes load.
/// </summary>
internal sealed class ApplyInvariants(ApplyWorld world)
{
    private readonly Dictionary<long, Command> _commands = [];
    private readonly HashSet<string> _excused = [], _acknowledged = [], _inConflict = [];
    private readonly HashSet<string> _committed = [.. ApplyWorld.FilesOf(ApplyWorld.First).Values];
    private readonly HashSet<long> _committedRuns = [];

    /// <summary>Each content that a command has replaced, having seen it, with its replacement.</summary>
    private readonly HashSet<(string Old, string New)> _replaced = [];

    public List<string> Violations { get; } = [];

    /// <summary>How often each kind of event has happened, to show that the seeds reach it.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>The commands that wait for their result on a daemon that still lives.</summary>
    public int OpenCommands => _commands.Values.Count(static c => !c.HasEnded && c.Daemon == c.Node.Hub);

    public void OnRequest(ApplyNode node, long id, ApplyRequest request) =>
        _commands[id] = new(node, node.Hub, request);

    public void OnPacked(long id, List<ChangedFile> edits) =>
        _commands[id].Contents = edits.ConvertAll(static edit => edit.Digest);

    public void OnInstall(ApplyNode node, ApplyFacts facts)
    {
        var contents = ApplyWorld.FilesOf(facts.Head!.Version).Values;
        Check(contents.All(_committed.Contains), $"C1: {node.Name} installs {facts.Head.Version}");
        if (facts.Head.Run is not { Failure: null, IsForced: false, Baseline.Passed.Count: not > 0 }
            and not { Failure: null, IsForced: false, Baseline: null })
        {
            return;
        }

        // No probe passed before this commit. That is no excuse on a node that serves well and learns of it late.
        if (facts.Verdict is { Error: null } && node.IsActive && !ApplyWorld.IsBad(node.Tree)
            && node.Log.ResultOf(node.Id) is null)
        {
            Check(node.Tree == facts.Head.Version, $"A1: {node.Name} installs {facts.Head.Version} late and unjudged");
        }

        _excused.UnionWith(contents);
    }

    public void OnEffect(ApplyNode node, ApplyEffect effect)
    {
        _inConflict.UnionWith(node.Facts().Conflicts.SelectMany(static c => c.Lost, static (_, mark) => mark.Digest));
        switch (effect)
        {
            case CommitFiles { Commit: { Run: { } run } commit }:
                OnCommit(node, commit, run);
                break;
            case PrintOutput print:
                _commands[print.Id].Text += print.Output.Text;
                break;
            case SecureVerdict secure:
                _commands[secure.Id].Judged = node.Facts();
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
            var facts = node.Facts();
            Check(facts is { OpenRun: null, Rival: null },
                $"A3: {node.Name} has a commit without a verdict or a merge");
            Check(facts.Revisions.Current?.Content == node.Tree,
                $"C3: {node.Name} loads {node.Tree}, and lists {facts.Revisions.Current?.Content}");
            var contents = ApplyWorld.FilesOf(node.Tree).Values;
            Check(contents.Where(ApplyWorld.IsBad).All(_excused.Contains), $"A1: {node.Tree} stays on {node.Name}");
            _inConflict.UnionWith(facts.Conflicts.SelectMany(static c => c.Lost, static (_, mark) => mark.Digest));
            foreach (string content in _acknowledged)
            {
                Check(IsAccountedFor(content, [.. contents], []), $"C2: {content} is lost without a conflict");
            }
        }

        Check(OpenCommands == 0, "A3: a command has no result");
        var lists = world.Nodes.Select(static n => string.Join(' ', n.Log.Revisions.All.Select(r => (r.Number, r.Id))));
        Check(lists.Distinct().Count() == 1, "A3: the nodes list different revisions");
        _acknowledged.IntersectWith(ApplyWorld.FilesOf(world.Nodes[0].Tree).Values);
    }

    private void OnCommit(ApplyNode node, Commit commit, ApplyRun run)
    {
        _committedRuns.Add(run.Id);
        var files = ApplyWorld.FilesOf(commit.Version);
        if (run is { Failure: null, IsLate: false } && _commands.GetValueOrDefault(run.Id) is { } command)
        {
            _committed.UnionWith(command.Contents);
            _excused.UnionWith(run.IsForced ? files.Values : []);
            var before = ApplyWorld.FilesOf(node.Log.Head?.Version ?? ApplyWorld.First);
            _replaced.UnionWith(files.Select(file => (before[file.Key], file.Value)));
        }

        Count("went back", run.Failure is not null);
        Count("judged again for a late node", run is { IsLate: true, Failure: null });
        Count("went forward again", run is { Unrelated: not null, Failure: null });
        Count("merged", run is { How: RevisionCause.Merge, Failure: null });
        Count("kept one side of a merge", run is { How: RevisionCause.Merge, Failure: not null });
        Count("conflict", commit.History.Conflicts.Count > 0);
        Count("left a full node behind", run.Lagging?.Count > 0);
    }

    private bool IsAccountedFor(string content, HashSet<string> inEffect, HashSet<string> seen) =>
        inEffect.Contains(content) || _inConflict.Contains(content) || (seen.Add(content)
            && _replaced.Any(change => change.Old == content && IsAccountedFor(change.New, inEffect, seen)));

    private void CheckResult(ApplyNode node, FinishRequest finish)
    {
        var command = _commands[finish.Id];
        command.HasEnded = true;
        var head = command.Judged?.Head;
        string error = finish.End.Error ?? "";
        Count("waited", command.Text.Contains("this one waits"));
        Count("shared a result", command.Text.Contains("This is its result"));
        Count("refused by its trial", error.Contains("a trial has shown"));
        Count("asked", finish.End.Question is not null);
        Count("skipped a refused edit", (error + command.Text).Contains("is skipped"));
        if (error.Contains(ApplyTexts.Unchanged))
        {
            Check(!_committedRuns.Contains(finish.Id), "A2: a committed request says that nothing was changed");
        }

        if (error.Contains("all nodes are back"))
        {
            Check(head?.Run?.Failure is not null, "A2: it says that it went back, and did not");
            CheckInstalled(command.Judged!.Verdict!.Nodes, head!.Version);
        }

        if (finish.End.Error is not null || finish.End.IsIdle || command.Text.Contains("Nothing differs"))
        {
            return;
        }

        Count("succeeded", true);
        CheckInstalled(command.Text.Split("has the files on ")[1].Split('.')[0].Split(" and "), head!.Version);
        var contents = ApplyWorld.FilesOf(head.Version).Values;
        Check(command.Contents.All(contents.Contains), $"A2: {head.Version} is said to have the command's edits");
        if (command.Text.Contains(ApplyTexts.NotJudgedYet))
        {
            return;
        }

        _acknowledged.UnionWith(command.Contents);
        bool isAdmitted = command.Request.IsForced || contents.Where(ApplyWorld.IsBad).All(_excused.Contains);
        Check(isAdmitted || head.Run!.Baseline?.Passed.Count is null or 0, $"A2: {head.Version} is reported as good");
        Check(!ApplyWorld.IsBroken(head.Version), $"A2: {head.Version} is said to be loaded");
    }

    private void CheckInstalled(IEnumerable<string> names, string version)
    {
        foreach (var node in world.Nodes.Where(node => names.Contains(node.Name)))
        {
            Check(node.Installed.Contains(version), $"A2: {node.Name} is said to have {version}");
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
    private sealed record Command(ApplyNode Node, object Daemon, ApplyRequest Request)
    {
        /// <summary>The edits that it has read from the disk.</summary>
        public List<string> Contents { get; set; } = [];

        /// <summary>What its node knew at the verdict. The next commit may begin before its end.</summary>
        public ApplyFacts? Judged { get; set; }

        public string Text { get; set; } = "";

        public bool HasEnded { get; set; }
    }
}
