using System.Net;
using Buoy.Network.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>How the clients' router keeps its ARP entry for the floating IP.</summary>
internal enum RouterMemory
{
    /// <summary>It asks again when the entry has been dead for some seconds, as Linux does.</summary>
    Short,

    /// <summary>The entry outlasts the run, as the four hours of many routers do.</summary>
    Long,

    /// <summary>Also, it ignores gratuitous ARP.</summary>
    Stubborn,
}

/// <summary>The nodes' default gateway, through which all clients come.</summary>
internal sealed class SimulatedGateway(ClusterWorld world)
{
    public static readonly IPAddress Address = IPAddress.Parse("192.0.2.1");
    public static readonly MacAddress Mac = new(0x0200000000F1);
    private const int AskAgainMs = 8000, IdleMs = 400;
    private (long Since, long Last) _lost;
    private long _heardAt;

    /// <summary>Where it sends packets for the floating IP.</summary>
    public SimulatedKernel? Entry { get; private set; }

    /// <summary>It learns nothing until then.</summary>
    public long MissesUntil { get; set; }

    /// <summary>An ARP packet with the floating IP as its sender.</summary>
    /// <param name="ms">Until it takes effect.</param>
    public void Hear(SimulatedKernel from, bool isGratuitous, int ms)
    {
        long sent = world.Now;
        if (from.Machine.ReachesGateway && sent >= MissesUntil
            && !(isGratuitous && world.Setup.RouterMemory == RouterMemory.Stubborn))
        {
            world.After(ms, () => (Entry, _heardAt) = sent >= _heardAt ? (from, sent) : (Entry, _heardAt));
        }
    }

    /// <summary>A packet to that node was lost.</summary>
    public void OnLost(SimulatedKernel? dead)
    {
        _lost = (world.Now - _lost.Last > IdleMs ? world.Now : _lost.Since, world.Now);
        bool hasExpired = world.Setup.RouterMemory == RouterMemory.Short && world.Now - _lost.Since >= AskAgainMs;
        if (dead == Entry && (Entry is null || hasExpired)
            && world.Machines.FirstOrDefault(static m => m.ReachesGateway && m.Kernel.Speaks) is { } owner)
        {
            (Entry, _heardAt) = (owner.Kernel, world.Now);
        }
    }
}
