using System.Text;
using Buoy.Agents;
using Buoy.Control;
using Buoy.Replication;

namespace Buoy.Features.Apply.Sharing;

/// <summary>Publishes the digests of this node's files, and compares them with those of the other nodes.</summary>
internal sealed class FileComparison
{
    /// <summary>Of one resource. More would only lengthen each <c>crm status</c>.</summary>
    private const int MaxDifferences = 50;

    private const int MaxServed = 32;

    /// <summary>In the place of a node's id in a key of digests.</summary>
    private const string UnloadedKey = "unloaded", VariablesKey = "variables", StoredKey = "stored";

    private readonly BalancerContext _context;
    private readonly ClusterJournal _journal;
    private readonly FileWorker _worker;
    private readonly FileTools _tools;
    private readonly Action<string> _warn;
    private readonly Dictionary<string, FileSurvey> _surveys = [];
    private readonly Dictionary<string, LocalFiles> _local = [];
    private readonly HashSet<string> _looking = [];
    private readonly List<string> _served = [];
    private string? _warned;

    public FileComparison(
        BalancerContext context, ClusterJournal journal, FileWorker worker, FileTools tools, Action<string> warn)
    {
        _context = context;
        _journal = journal;
        _worker = worker;
        _tools = tools;
        _warn = warn;
        context.Hub.Changed += () => worker.Contain(Compare);
        journal.Changed += kind =>
        {
            if (kind == ClusterJournal.Digests)
            {
                worker.Contain(Compare);
            }
        };
    }

    /// <summary>By resource, of the nodes that are online.</summary>
    public IReadOnlyDictionary<string, Compared> Results { get; private set; } = new Dictionary<string, Compared>();

    /// <inheritdoc cref="FileUse.Served"/>
    public IReadOnlyList<string> Served => [.. _served];

    /// <summary>Null: the node's balancer runs the files on the node's disk, or there is none.</summary>
    public string? UnloadedOn(string name, uint node) => Published(name, UnloadedKey, node);

    /// <summary>
    /// Names the files in whose place the node's balancer loads stored copies. Null if there are none.
    /// </summary>
    public string? StoredCopiesOn(string name, uint node) => Published(name, StoredKey, node);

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

        if (_context.Installations.IsUnderWay(setup.Resource) || !_looking.Add(setup.Resource))
        {
            return;
        }

        if (!_surveys.TryGetValue(setup.Resource, out var survey)
            || !survey.Setup.Arguments.SequenceEqual(setup.Arguments))
        {
            survey = _surveys[setup.Resource] = new FileSurvey(setup, _tools);
        }

        var process = _context.Processes.GetValueOrDefault(setup.Name);
        _worker.Run(() => (Seen: survey.Look(), Loaded: survey.LoadedDigest(local)), result =>
        {
            var seen = result.Seen;
            _looking.Remove(setup.Resource);
            process?.Digest = result.Loaded;
            if (_context.RoleOf(setup.Resource) == BalancerRole.Started)
            {
                _served.Remove(result.Loaded);
                _served.Add(result.Loaded);
                _served.RemoveRange(0, Math.Max(0, _served.Count - MaxServed));
            }

            if (seen.Digests is { } digests)
            {
                _journal.Put(digests, ClusterJournal.Digests, setup.Name, $"{_context.Hub.Self}");
            }

            bool runs = _context.RoleOf(setup.Resource) != BalancerRole.None;
            bool isUnloaded = runs && !survey.HasStoredCopies;
            Publish(setup.Name, UnloadedKey, isUnloaded ? FileSurvey.Describe(survey.Unloaded) ?? "" : "");
            Publish(setup.Name, StoredKey, survey.HasStoredCopies ? FileSurvey.Name(survey.Unloaded) ?? "" : "");
            Publish(setup.Name, VariablesKey, runs ? survey.LoadedVariables : "");

            if (seen.IsOutdated)
            {
                _context.Outdated(setup.Resource, survey.IsContentLoaded);
            }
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
