using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Requests the writes of the CIB to disk. A change is acknowledged without a warning once this node and a majority of
/// the cluster's nodes have written it, because every later majority then has it. See cib.md, "Acknowledging".
/// </summary>
internal sealed class CibPersistence(ControllerContext context, ViewState state)
{
    public const string Deadline = "unwritten";

    /// <summary>How many ms a request waits for a majority of the nodes to write, and for any node at all.</summary>
    private const int WarnMs = 5000, FailMs = 60_000;

    private readonly List<Request> _unwritten = [];

    /// <summary>The writes in progress. The next field has the version on each member's disk.</summary>
    private readonly Queue<(long Sequence, CibVersion Version)> _persisting = new();
    private readonly Dictionary<uint, CibVersion> _writtenBy = [];

    /// <summary>Nodes of corosync.conf that the CIB has not named yet, as on a node with a new disk.</summary>
    private readonly HashSet<uint> _expected = [.. context.Options.ConfiguredNodes];
    private long _sequence;

    /// <summary>The version on this node's disk.</summary>
    public CibVersion Written { get; private set; } = context.Cib.Version with { NumUpdates = 0 };

    public bool IsBehind => Written != Current;

    /// <summary>The configuration's version: status changes are not written.</summary>
    private CibVersion Current => context.Cib.Version with { NumUpdates = 0 };

    /// <param name="request">The local request that waits for the write, if any.</param>
    public void Persist(long? request = null)
    {
        context.Effects.Add(new PersistCib(++_sequence, context.Cib.Persistent()));
        _persisting.Enqueue((_sequence, Current));
        if (request is { } id)
        {
            _unwritten.Add(new Request(id, _sequence, context.Now.Ms) { Version = Current });
            RespondWritten();
        }
    }

    /// <summary>Records the version on a member's disk, from its state in a new view.</summary>
    public void NoteWritten(uint node, CibVersion version) => _writtenBy[node] = version;

    /// <summary>Called when the members of a new view have agreed on a CIB.</summary>
    public void OnAgreed(bool hasChanged)
    {
        if (hasChanged || (IsBehind && !_persisting.Any(p => p.Version == Current)))
        {
            Persist();
        }

        foreach (var request in _unwritten)
        {
            // A new member may have written the request's version with another content.
            request.Version = Current;
        }

        RespondWritten();
    }

    public void OnPersisted(CibPersisted p)
    {
        var version = Written;
        while (_persisting.TryPeek(out var next) && next.Sequence <= p.Sequence)
        {
            version = _persisting.Dequeue().Version;
        }

        if (p.Error is not null)
        {
            context.Log(new LogEvent.CibNotWritten(p.Error));
            _unwritten.FindAll(r => r.Sequence <= p.Sequence)
                .ForEach(r => Respond(r, ControlStatus.Error, $"applied, but not written to disk: {p.Error}"));
        }

        if (version == Written || p.Error is not null)
        {
            return;
        }

        Written = version;
        if (state.View?.Members.Count > 1)
        {
            context.Send(new WrittenMessage(version));
        }
        else
        {
            OnWritten(context.NodeId, Written);
        }
    }

    public void OnWritten(uint sender, CibVersion version)
    {
        _writtenBy[sender] = version;
        RespondWritten();
    }

    public void RespondWritten()
    {
        context.Deadlines.Remove(Deadline);
        _expected.ExceptWith(state.KnownNodeIds());
        foreach (var request in _unwritten.ToList())
        {
            var nodes = state.KnownNodeIds().Union(context.Names.Keys).Union([context.NodeId, .. _expected]).ToList();
            var stored = nodes.FindAll(id => VersionOnDisk(id).CompareTo(request.Version) >= 0);
            bool isSafe = stored.Contains(context.NodeId) && 2 * stored.Count > nodes.Count;
            long waited = context.Now.Ms - request.Since;
            if (isSafe || (stored.Count > 0 && (waited >= WarnMs || context.Names.Keys.All(stored.Contains))))
            {
                Respond(request, ControlStatus.Ok, isSafe && state.Quorate ? null : Warning([.. nodes.Except(stored)]));
            }
            else if (waited >= FailMs)
            {
                Respond(request, ControlStatus.Error, $"applied, but not written to disk within {FailMs / 1000} s");
            }
            else
            {
                context.SetDeadline(Deadline, Math.Min(request.Since + (waited < WarnMs ? WarnMs : FailMs),
                    context.Deadlines.GetValueOrDefault(Deadline, long.MaxValue)));
            }
        }
    }

    private CibVersion VersionOnDisk(uint node)
    {
        if (node == context.NodeId)
        {
            return Written;
        }

        // Until the members have agreed, one version can stand for different contents.
        return !state.Syncing && context.Names.ContainsKey(node) ? _writtenBy.GetValueOrDefault(node) : default;
    }

    private string Warning(List<uint> missing)
    {
        string text = state.Quorate ? "the change is applied" : "the change is applied without quorum";
        if (missing.Count > 0)
        {
            text += $", but not yet stored on {string.Join(", ", missing.Select(NameOf))}";
        }

        return text;
    }

    private string NameOf(uint id) => context.Cib.Configuration.Element("nodes")!.Elements("node")
        .FirstOrDefault(n => n.Id == ControllerContext.NodeKey(id))?.NodeName
        ?? context.Names.GetValueOrDefault(id, $"node {id}");

    private void Respond(Request request, int status, string? text)
    {
        _unwritten.Remove(request);
        context.Effects.Add(new RespondToControl(request.Id, new ControlResponse(status, "", text)));
    }

    private sealed record Request(long Id, long Sequence, long Since)
    {
        public CibVersion Version { get; set; }
    }
}
