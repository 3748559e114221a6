using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Balancer.State;

/// <summary>
/// One shard's totals for one address and port. <see cref="Replication.ClientCounts"/> describes the fields.
/// </summary>
[StructLayout(LayoutKind.Sequential, Size = 128)]
internal record struct ClientTally
{
    public int Accepted, Connected, Answered, Failed, Silent, Served, Rejected;
    public uint LastClient, LastServed, LastRejected;
}

/// <summary>The tallies of all shards. Each is written by its shard, and read by the control thread.</summary>
internal sealed unsafe class ClientTallies
{
    /// <summary>
    /// True if a cluster daemon uses the tallies. Otherwise the destination of clients is not looked up.
    /// </summary>
    public bool AreWanted { get; set; }

    /// <summary>Recognizes the cluster's probes, or is null if it has none. The control thread replaces it.</summary>
    public ProbeFilter? Probes { get; set; }

    /// <summary>
    /// All tallies. The shard writes the first cell of each, and the second holds the values reported last.
    /// </summary>
    public ConcurrentQueue<(IPEndPoint? At, ClientTally[] Cells)> All { get; } = new();

    /// <param name="at">The address and port, or null for a tally that is not reported.</param>
    public ClientTally* Add(IPEndPoint? at)
    {
        var cells = GC.AllocateArray<ClientTally>(2, pinned: true);
        All.Enqueue((at, cells));
        return (ClientTally*)Unsafe.AsPointer(ref cells[0]);
    }
}
