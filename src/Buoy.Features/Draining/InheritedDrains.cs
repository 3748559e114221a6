using Buoy.Agents;
using Buoy.Agents.Quic;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Network;

namespace Buoy.Features.Draining;

/// <summary>Completes the daemon's list of drains with those that a previous daemon left on this node.</summary>
internal static class InheritedDrains
{
    private const int TimeoutMs = 500;

    /// <param name="known">The daemon's list.</param>
    /// <param name="node">This node's name.</param>
    public static List<DrainReport> AddTo(IEnumerable<DrainReport> known, string node) =>
        [.. known.UnionBy(DetachedDrain.All(ControlPaths.RunDirectory).Select(k => Report(k, node)),
            static d => (d.Resource, d.Node))];

    private static DrainReport Report(DetachedDrain kept, string node)
    {
        using var sockets = new SocketTable();
        using var loop = new EventLoop();
        using var quic = new QuicLinks(loop, ControlPaths.RunDirectory);
        quic.Find();
        for (long end = EventLoop.Now + TimeoutMs; !quic.HaveAllReported && EventLoop.Now < end;)
        {
            loop.RunOnce(TimeoutMs);
        }

        var flows = quic.AddTo(sockets.Flows(kept.Address), kept.Address);
        bool v4 = kept.Address.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork;
        return new DrainReport(kept.Resource, node, flows.Alive, kept.LeftMs, Answers: false,
            [.. flows.Clients.Select(c => c.Address(v4).ToString())]);
    }
}
