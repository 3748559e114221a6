namespace Buoy.Balancer.Engine.Extensions;

/// <summary>
/// An extension's request for a connection slot at a server. It waits in the backend's queue like a stream.
/// </summary>
/// <param name="assign">
/// Called with the server at which the request holds a slot until <see cref="ShardServices.Release"/>, or with a
/// negative number if no server is up.
/// </param>
internal sealed class SideRequest(Action<int> assign)
{
    public int Backend { get; set; }

    /// <summary>The key of a hashing algorithm.</summary>
    public uint? Hash { get; set; }

    /// <summary>A server that has just failed, or -1.</summary>
    public int Avoid { get; set; }

    /// <summary>
    /// Set by the queue: when the request joined, and the only server that it can use, or -1 for any.
    /// </summary>
    public (long Order, int WaitsFor) Wait { get; set; }

    public LinkedListNode<SideRequest> Entry => field ??= new(this);

    public void Assign(int server) => assign(server);
}
