namespace Buoy.Balancer.Engine;

/// <summary>An extension's request for a place at a server. It waits in the backend's queue like a stream.</summary>
/// <param name="assign">
/// Gets the server at which it has a place until <see cref="ShardServices.Release"/>; negative if no server is up.
/// </param>
internal sealed class SideRequest(Action<int> assign)
{
    public int Backend { get; set; }

    /// <summary>The key of a hashing algorithm.</summary>
    public uint? Hash { get; set; }

    /// <summary>A server that has just failed, or -1.</summary>
    public int Avoid { get; set; }

    /// <summary>The queue's: when it joined, and the only server that will do or -1.</summary>
    public (long Order, int WaitsFor) Wait { get; set; }

    public LinkedListNode<SideRequest> Entry => field ??= new(this);

    public void Assign(int server) => assign(server);
}
