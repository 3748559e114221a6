using System.Text.Json;
using System.Text.Json.Serialization;
using Buoy.Agents;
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
internal sealed record ReloadMessage(uint Origin, long Id, string? Resource, string? Node, List<ReloadResult>? Results);

/// <summary>JSON of a reload's messages.</summary>
[JsonSerializable(typeof(ReloadMessage))]
internal sealed partial class ReloadJson : JsonSerializerContext;

/// <summary>
/// Reloads the programs of resources on all nodes, or only on this one. Each node checks its own files, the node where
/// the resource runs loads them, and the tool that asked gets every node's result. The cluster's state does not change,
/// and nothing is stopped.
/// </summary>
internal sealed class ReloadHost(
    EventLoop loop, IClusterEngine engine, IAgentExecutor executor, Action<byte[]> send,
    Action<long, ControlResponse> reply) : IDaemonPart
{
    private const byte KindByte = (byte)RingMessageKind.Reload;

    /// <summary>Longer than a node needs to check its configuration and start the program.</summary>
    private const int TimeoutMs = 40_000;

    private readonly Dictionary<long, PendingReload> _open = [];
    private IReadOnlyList<ViewMember> _members = [];

    private sealed record PendingReload(HashSet<uint> Missing, string? Resource)
    {
        public SortedDictionary<string, List<ReloadResult>> Responses { get; } = new(StringComparer.Ordinal);
    }

    public RingMessageKind? Kind => RingMessageKind.Reload;

    public bool Serve(long id, ControlRequest request)
    {
        if (request.Command != ControlCommand.ReloadResource)
        {
            return false;
        }

        Ask(id, request);
        return true;
    }

    /// <summary>Starts the reload that a tool has requested.</summary>
    private void Ask(long id, ControlRequest r)
    {
        string? resource = r.Arguments.GetValueOrDefault("resource");
        bool local = r.Arguments.ContainsKey("local");
        var asked = new PendingReload(local ? [] : [.. _members.Select(static m => m.NodeId)], resource);
        if (local)
        {
            executor.Reload(resource, refusesDamagedPem: true, results =>
            {
                asked.Responses[engine.LocalNodeName] = [.. results];
                reply(id, Summarize(asked));
            });
            return;
        }

        _open[id] = asked;
        Send(new ReloadMessage(engine.LocalNodeId, id, resource, null, null));
        _ = loop.Schedule(TimeoutMs, () => End(id));
    }

    /// <summary>Stops waiting for the responses of nodes that have left.</summary>
    public void OnView(ClusterView view)
    {
        _members = view.Members;
        foreach (var (id, asked) in _open.ToArray())
        {
            asked.Missing.IntersectWith(view.Members.Select(static m => m.NodeId));
            EndWhenAll(id, asked);
        }
    }

    /// <summary>Handles a reload request or a response from the ring.</summary>
    public void OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (JsonSerializer.Deserialize(message[1..], ReloadJson.Default.ReloadMessage) is not { } reload)
        {
            return;
        }

        if (reload.Results is null)
        {
            executor.Reload(reload.Resource, refusesDamagedPem: true,
                results => Send(reload with { Node = engine.LocalNodeName, Results = [.. results] }));
        }
        else if (reload.Origin == engine.LocalNodeId && _open.TryGetValue(reload.Id, out var asked))
        {
            asked.Responses[reload.Node ?? ""] = reload.Results;
            asked.Missing.Remove(sender);
            EndWhenAll(reload.Id, asked);
        }
    }

    private void Send(ReloadMessage reload) =>
        send([KindByte, .. JsonSerializer.SerializeToUtf8Bytes(reload, ReloadJson.Default.ReloadMessage)]);

    private void EndWhenAll(long id, PendingReload asked)
    {
        if (asked.Missing.Count == 0)
        {
            End(id);
        }
    }

    private void End(long id)
    {
        if (_open.Remove(id, out var asked))
        {
            reply(id, Summarize(asked));
        }
    }

    /// <summary>
    /// Builds the response, with a line for each node. It is an error if a node could not reload, or none knows the
    /// resource.
    /// </summary>
    private static ControlResponse Summarize(PendingReload asked)
    {
        const int Ok = 0, NotRunning = 7;
        var good = new List<string>();
        var bad = new List<string>();
        var warnings = new List<string>();
        foreach (var (node, results) in asked.Responses)
        {
            foreach (var r in results)
            {
                warnings.AddRange(r.Warnings.Split('\n', StringSplitOptions.RemoveEmptyEntries));
                if (r is { Rc: NotRunning, Reason.Length: > 0 })
                {
                    warnings.Add($"the waiting balancer on {node} cannot load the files: {r.Reason}");
                }

                var lines = r.Rc is Ok or NotRunning ? good : bad;
                lines.Add($"{node}: " + r.Rc switch
                {
                    Ok => $"{r.Resource} has loaded its configuration",
                    NotRunning when r.Reason.Length > 0 => $"{r.Resource} does not run here",
                    NotRunning => $"{r.Resource} does not run here; its configuration is good",
                    _ => $"{r.Resource} keeps its previous configuration: {r.Reason}",
                });
            }
        }

        bad.AddRange(asked.Missing.Select(static n => $"node {n} does not respond"));
        if (good.Count + bad.Count == 0)
        {
            if (asked.Resource is null)
            {
                return new ControlResponse(ControlStatus.Ok);
            }

            return new ControlResponse(ControlStatus.NoSuchObject, "",
                $"no node has a program of '{asked.Resource}' that can reload");
        }

        string done = string.Concat(good.Select(static l => l + "\n"));
        if (bad.Count == 0)
        {
            return new ControlResponse(ControlStatus.Ok, done).WithWarnings(warnings);
        }

        return new ControlResponse(ControlStatus.Error, done, string.Join('\n', [.. good, .. bad]));
    }
}
