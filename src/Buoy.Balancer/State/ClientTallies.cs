using System.Collections.Concurrent;
using System.Net;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Buoy.Balancer.State;

/// <summary>One shard's totals for one address and port. <see cref="Replication.ClientCounts"/> says what each is.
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
    /// <summary>A cluster daemon asks for them. Without one, no client's destination is looked up.</summary>
    public bool AreWanted { get; set; }

    /// <summary>Null: the cluster has no probes. The control thread replaces it.</summary>
    public ProbeFilter? Probes { get; set; }

    /// <summary>The first cell is the shard's, and the second what was reported last.</summary>
    public ConcurrentQueue<(IPEndPoint? At, ClientTally[] Cells)> All { get; } = new();

    /// <param name="at">Null: it is not reported.</param>
    public ClientTally* Add(IPEndPoint? at)
    {
        var cells = GC.AllocateArray<ClientTally>(2, pinned: true);
        All.Enqueue((at, cells));
        return (ClientTally*)Unsafe.AsPointer(ref cells[0]);
    }
}
