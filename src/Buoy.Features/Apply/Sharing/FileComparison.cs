using System.Text;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Trees;
using Buoy.Features.Floor;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>Publishes the digests of what this node loads and its edits, and compares the nodes.</summary>
internal sealed class FileComparison
{
    /// <summary>Of one resource. More would only lengthen each <c>crm status</c>.</summary>
    private const int MaxDifferences = 50;

    /// <summary>In the place of a node's id in a key of digests.</summary>
    private const string UnloadedKey = "unloaded", VariablesKey = "variables", DiskKey = "disk", RefusalKey = "refusal",
        RemovedKey = "removed";

    private readonly BalancerContext _context;
    private readonly ClusterJournal _journal;
    private readonly FileWorker _worker;
    private readonly ApplyServices _services;
    private readonly Action<string> _warn;
    private readonly Dictionary<string, FileSurvey> _surveys = [];
    private readonly Dictionary<string, LocalFiles> _local = [];
    private readonly HashSet<string> _looking = [];
    private string? _warned;

    public FileComparison(ApplyServices services)
    {
        _services = services;
        _context = services.Context;
        _journal = services.Journal;
        _worker = services.Worker;
        _warn = services.Warn;
        _context.Hub.Changed += () => _worker.Contain(Compare);
        _journal.Changed += kind =>
        {
            if (kind == ClusterJournal.Digests)
            {
                _worker.Contain(Compare);
            }
        };
    }

    /// <summary>By resource, of the nodes that are online.</summary>
    public IReadOnlyDictionary<string, Compared> Results { get; private set; } = new Dictionary<string, Compared>();

    /// <summary>Called with the edits of a resource after each look, also if they are the same.</summary>
    public required Action<BalancerSetup, List<ChangedFile>> Looked { get; init; }

    /// <summary>Describes the node's edits that are not committed. Null if it has none.</summary>
    public string? UnloadedOn(string name, uint node) => Published(name, UnloadedKey, node);

    /// <inheritdoc cref="SharingProblem.Refusal"/>
    public string? RefusalOn(string name, uint node) => Published(name, RefusalKey, node);

    /// <inheritdoc cref="SharingProblem.HasRemoved"/>
    public bool HasRemovedOn(string name, uint node) => Published(name, RemovedKey, node) is not null;

    /// <summary>Null unless the node's worker hangs on a disk.</summary>
    public string? StallOn(string name, uint node) => Published(name, DiskKey, node);

    /// <summary>The variables that both nodes' balancers have used, with different values.</summary>
    public IEnumerable<string> DifferingVariables(string name, uint node, uint other)
    {
        IEnumerable<string[]> Of(uint id) =>
            (Published(name, VariablesKey, id) ?? "").Split('\n').Select(static line => line.Split('='));
        return from one in Of(node) join two in Of(other) on one[0] equals two[0]
               where one[^1] != two[^1] select one[0];
    }

    /// <summary>Once a second.</summary>
    public void Look(BalancerSetup setup, LocalFiles local)
    {
        if (_local.GetValueOrDefault(setup.Name) != local)
        {
            _local[setup.Name] = local;
            Compare();
        }

        Publish(setup.Name, DiskKey, _worker.IsStalled ? _worker.StallText : "");
        if (_context.Installations.IsUnderWay(setup.Resource) || !_looking.Add(setup.Resource))
        {
            return;
        }

        if (!_surveys.TryGetValue(setup.Resource, out var survey)
            || !survey.Setup.Arguments.SequenceEqual(setup.Arguments))
        {
            survey = _surveys[setup.Resource] = new FileSurvey(setup, _services.Tools);
        }

        var newBuilder = _services.Builder(setup);
        _worker.Run(() => Look(survey, newBuilder()), digests =>
        {
            _looking.Remove(setup.Resource);
            if (digests is not null)
            {
                _journal.Put(digests, ClusterJournal.Digests, setup.Name, $"{_context.Hub.Self}");
            }

            bool runs = _services.Agent.RoleOf(setup.Resource) != BalancerRole.None;
            bool isKnown = runs || _services.Trees.Pointers[setup.Name] is not null;
            Publish(setup.Name, UnloadedKey, isKnown ? FileSurvey.Describe(survey.Lasting) ?? "" : "");
            var refusals = survey.Edits.Count == 0 ? [] : _services.LogOf(setup.Name).Refusals.Of(survey.Edits);
            var refusal = refusals.Values.FirstOrDefault(static refusal => refusal.Kind != RefusalCause.NoConsent);
            Publish(setup.Name, RefusalKey, refusal?.Reason ?? "");
            Publish(setup.Name, RemovedKey, survey.Edits.Exists(static edit => edit.Digest == "") ? "1" : "");
            Publish(setup.Name, VariablesKey, runs ? survey.LoadedVariables : "");
            Looked(setup, survey.Edits);
        }, error =>
        {
            _looking.Remove(setup.Resource);
            _surveys.Remove(setup.Resource);
            if (error != _warned)
            {
                _warn($"cannot follow the files of {setup.Resource}: {_warned = error}");
            }
        });
    }

    /// <summary>Runs on the worker.</summary>
    private byte[]? Look(FileSurvey survey, TreeBuilder builder)
    {
        string name = builder.Setup.Name;

        // Somebody has removed the store, so the node must get the head again.
        if (builder.Served is null && _services.Trees.Pointers[name] is { } pointer
            && _services.Trees.Find(name, pointer.Tree) is null)
        {
            _services.DropTrees(name);
        }

        return survey.Look(builder, _services.NotesOf(name));
    }

    private string? Published(string name, string key, uint node) =>
        _journal.Find(ClusterJournal.Digests, name, key, $"{node}") is { Body.IsEmpty: false } entry
            ? Encoding.UTF8.GetString(entry.Body.Span) : null;

    private void Publish(string name, string key, string text)
    {
        if (text != (Published(name, key, _context.Hub.Self) ?? ""))
        {
            _journal.Put(Encoding.UTF8.GetBytes(text), ClusterJournal.Digests, name, key, $"{_context.Hub.Self}");
        }
    }

    private void Compare()
    {
        var hub = _context.Hub;
        var entries = (from entry in _journal.All(ClusterJournal.Digests)
                       let key = entry.Key.Split(Journal.Separator)
                       let node = key.Length > 2 && uint.TryParse(key[2], out uint id) ? id : 0
                       where node == hub.Self || hub.Peers.Contains(node)
                       select (Resource: key[1], Node: node, entry.Body)).ToList();
        var local = _local.ToDictionary();
        _worker.Run(() => entries.GroupBy(static e => e.Resource).ToDictionary(static g => g.Key, g => Compare(
                g.ToDictionary(static e => e.Node, static e => FileSet.Read(e.Body.ToArray()).Items
                    .ToDictionary(static i => i.Path, static i => i.Digest)),
                local.GetValueOrDefault(g.Key, LocalFiles.None))),
            results => Results = results, error => _warn($"cannot compare the nodes' files: {error}"));
    }

    private static Compared Compare(Dictionary<uint, Dictionary<string, string>> nodes, LocalFiles local)
    {
        var paths = nodes.Values.SelectMany(static n => n.Keys).Distinct().Where(path => !local.Contains(path))
            .Order(StringComparer.Ordinal).ToList();
        return new Compared([.. nodes.Keys], paths.Count, [.. paths
            .Select(path => (path, nodes.ToDictionary(static n => n.Key, n => n.Value.GetValueOrDefault(path, ""))))
            .Where(static file => file.Item2.Values.Distinct().Count() > 1).Take(MaxDifferences)]);
    }

    internal sealed record Compared(
        IReadOnlyList<uint> Nodes, int Files,
        IReadOnlyList<(string File, Dictionary<uint, string> Digests)> Differences)
    {
        public IEnumerable<FileDifference> Report(string resource, Func<uint, string> nameOf) => Differences.Select(d =>
            new FileDifference(resource, d.File, d.Digests.ToDictionary(n => nameOf(n.Key), static n => n.Value)));
    }
}
