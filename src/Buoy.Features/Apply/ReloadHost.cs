using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Membership;

namespace Buoy.Features.Apply;

/// <summary>A request to reload, which has no results, or one node's response to it.</summary>
/// <param name="Origin">The node that was asked by a tool.</param>
/// <param name="Id">The id of the tool's request.</param>
/// <param name="Resource">The resource to reload, or null for all that can be reloaded.</param>
/// <param name="Node">The name of the node that responds.</param>
internal sealed record ReloadMessage(uint Origin, long Id, string? Resource, string? Node, List<ReloadResult>? Results)
{
    /// <summary>The resources whose processes are not replaced if the node has nothing to commit.</summary>
    public IReadOnlyList<string>? OnlyCommitted { get; init; }

    /// <summary>The origin has reloaded already.</summary>
    public bool SparesOrigin { get; init; }
}

/// <summary>JSON of a reload's messages.</summary>
[JsonSerializable(typeof(ReloadMessage))]
internal sealed partial class ReloadJson : JsonSerializerContext;

/// <summary>Commits this node's changes of a resource's files. It calls back with null if there are none.</summary>
/// <param name="mayBeSkipped">It is no failure if the node has only edits that were refused before.</param>
internal delegate void ReloadCommit(string resource, string? user, bool mayBeSkipped, Action<ReloadResult?> done);

/// <summary>
/// Serves every kind of reload. A node commits what has changed on its disk. If nothing has, it only replaces its
/// process, which then has the present variables and addresses of names, and no runtime state. A reload of all nodes
/// begins on the one that was asked, so that the others find its changes committed.
/// </summary>
internal sealed class ReloadHost : IDaemonPart
{
    private const byte KindByte = (byte)RingMessageKind.Reload;
    private const int Ok = 0, NotRunning = 7;

    /// <summary>Longer than a node needs for a commit and its way back.</summary>
    private const int TimeoutMs = 3 * FileExchange.TimeoutMs;

    /// <summary>A daemon that has just started learns of its balancers from their first operations.</summary>
    private const int StartWaitMs = 30_000, StartPollMs = 100;

    private readonly DaemonContext _daemon;
    private readonly ReloadCommit _commit;
    private readonly NodeCalls<ReloadMessage, ReloadMessage> _calls;
    private IReadOnlyList<ViewMember> _members = [];

    public ReloadHost(DaemonContext daemon, BalancerContext balancers, ReloadCommit commit)
    {
        _daemon = daemon;
        _commit = commit;
        _calls = new(daemon.Loop, (_, request) => Send(request)) { TakesAnyReply = true };
        balancers.ReloadAsked += ReloadUnasked;
    }

    /// <param name="OnlyCommits">A restart follows, so it does not matter whether any node knows the resource.</param>
    private sealed record AskedReload(string? Resource, bool OnlyCommits);

    public RingMessageKind? Kind => RingMessageKind.Reload;

    private IClusterEngine Engine => _daemon.Engine;

    private CibResources Resources => new(_daemon.Controller.Cib);

    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command != ControlCommand.ReloadResource)
        {
            return false;
        }

        AskWhenReady(id, request, EventLoop.Now + StartWaitMs);
        return true;
    }

    /// <summary>Called after SIGUSR2. The log has the result.</summary>
    private void ReloadUnasked(string resource) => ReloadHere(resource, null, static _ => true, static _ => { });

    /// <summary>Stops waiting for the responses of nodes that have left.</summary>
    public void OnView(ClusterView view)
    {
        _members = view.Members;
        _calls.StopAwaiting(node => !view.Members.Any(member => member.NodeId == node));
    }

    /// <summary>Handles a reload request or a response from the ring.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (JsonSerializer.Deserialize(message[1..], ReloadJson.Default.ReloadMessage) is not { } reload)
        {
            return;
        }

        bool isOrigin = reload.Origin == Engine.LocalNodeId;
        if (reload.Results is null && !(isOrigin && reload.SparesOrigin))
        {
            ReloadHere(reload.Resource, null, resource => reload.OnlyCommitted?.Contains(resource) != true,
                results => Send(reload with { Node = Engine.LocalNodeName, Results = results }));
        }
        else if (reload.Results is not null && isOrigin)
        {
            _calls.OnReply(sender, reload.Id, reload);
        }
    }

    /// <summary>The agent remembers a renamed resource, whose reload would replace its successor's process.</summary>
    private List<string> Reloadable()
    {
        var configured = Resources;
        var known = _daemon.Executor.Reloadable;
        return [.. known.Where(resource => configured.Find(BalancerContext.NameOf(resource)) is not null)];
    }

    private void AskWhenReady(long id, ControlRequest request, long deadline)
    {
        bool hasBalancer = Resources.Primitives.Any(static r => r.IsBalancer);
        if (Reloadable().Count > 0 || !request.Arguments.ContainsKey("local") || !hasBalancer)
        {
            Ask(id, request);
        }
        else if (EventLoop.Now < deadline)
        {
            _ = _daemon.Loop.Schedule(StartPollMs, () => AskWhenReady(id, request, deadline));
        }
        else
        {
            _daemon.Respond(id,
                new(ControlStatus.Error, "", "this node has not joined its cluster, so nothing was committed"));
        }
    }

    /// <summary>Starts the reload that a tool has requested.</summary>
    private void Ask(long id, ControlRequest request)
    {
        string? resource = request.Arguments.GetValueOrDefault("resource");
        var asked = new AskedReload(resource, OnlyCommits: request.Arguments.ContainsKey("commit-only"));
        ReloadHere(resource, request.Arguments.GetValueOrDefault("by"), _ => !asked.OnlyCommits, own =>
        {
            bool goesOn = !request.Arguments.ContainsKey("local") && own.TrueForAll(IsGood);
            var others = _members.Select(static m => m.NodeId).Except([Engine.LocalNodeId]);
            var committed = own.Where(static r => r.Output is not null).Select(static r => r.Resource);
            var message = new ReloadMessage(Engine.LocalNodeId, id, resource, null, null)
            {
                OnlyCommitted = asked.OnlyCommits && resource is not null ? [resource] : [.. committed],
                SparesOrigin = true,
            };
            _calls.Ask(id, message, goesOn ? others : [], TimeoutMs,
                result => _daemon.Respond(id, Summarize(asked, own, result)));
        });
    }

    /// <param name="replaces">Whether a resource without a change gets a new process.</param>
    private void ReloadHere(string? resource, string? user, Func<string, bool> replaces,
        Action<List<ReloadResult>> done)
    {
        var open = new Queue<string>(Reloadable().Where(known => resource is null || known == resource));
        List<ReloadResult> results = [];
        void Next()
        {
            if (!open.TryDequeue(out string? next))
            {
                done(results);
                return;
            }

            _commit(next, user, !replaces(next), committed =>
            {
                if (committed is null && replaces(next))
                {
                    _daemon.Executor.Reload(next, refusesDamagedPem: true, Add);
                    return;
                }

                Add(committed is null ? [] : [committed]);
            });
        }

        void Add(IReadOnlyList<ReloadResult> more)
        {
            results.AddRange(more);
            Next();
        }

        Next();
    }

    private void Send(ReloadMessage reload) =>
        _daemon.Send([KindByte, .. JsonSerializer.SerializeToUtf8Bytes(reload, ReloadJson.Default.ReloadMessage)]);

    private static bool IsGood(ReloadResult result) => result.Rc is Ok or NotRunning;

    private static string Describe(ReloadResult r) => r.Rc switch
    {
        Ok when r.IsPostponed => $"{r.Resource} keeps its previous configuration until then",
        Ok => $"{r.Resource} has loaded its configuration",
        NotRunning when r.Reason.Length > 0 => $"{r.Resource} does not run here",
        NotRunning => $"{r.Resource} does not run here; its configuration is good",
        _ => $"{r.Resource} keeps its previous configuration: {r.Reason}",
    };

    /// <summary>
    /// Builds the response, with a line for each node. It is an error if a node could not reload, or none knows the
    /// resource.
    /// </summary>
    private ControlResponse Summarize(AskedReload asked, List<ReloadResult> own, CallResult<ReloadMessage> others)
    {
        SortedDictionary<string, List<ReloadResult>> byNode = new(StringComparer.Ordinal);
        byNode[Engine.LocalNodeName] = own;
        foreach (var reply in others.Replies)
        {
            byNode[reply.Node ?? ""] = reply.Results!;
        }

        List<string> good = [], bad = [], warnings = [];
        foreach (var (node, r) in byNode.SelectMany(static n => n.Value, static (n, r) => (n.Key, r)))
        {
            warnings.AddRange(r.Warnings.Split('\n', StringSplitOptions.RemoveEmptyEntries));
            if (r is { Rc: NotRunning, Reason.Length: > 0 })
            {
                warnings.Add($"the waiting balancer on {node} cannot load the files: {r.Reason}");
            }

            var lines = IsGood(r) ? good : bad;
            lines.AddRange(
                [.. (r.Output ?? "").Split('\n', StringSplitOptions.RemoveEmptyEntries), $"{node}: {Describe(r)}"]);
        }

        bad.AddRange(others.Missing.Select(static n => $"node {n} does not respond"));
        if (good.Count + bad.Count == 0)
        {
            return asked.Resource is null || asked.OnlyCommits ? new(ControlStatus.Ok)
                : new(ControlStatus.NoSuchObject, "", $"no node has a program of '{asked.Resource}' that can reload");
        }

        string done = string.Concat(good.Select(static l => l + "\n"));
        if (bad.Count == 0)
        {
            return new ControlResponse(ControlStatus.Ok, done).WithWarnings(warnings);
        }

        return new ControlResponse(ControlStatus.Error, done, string.Join('\n', [.. good, .. bad]));
    }
}
