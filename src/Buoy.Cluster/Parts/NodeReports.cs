using Buoy.Membership;

namespace Buoy.Cluster.Parts;

/// <summary>
/// A report that each node publishes: it sends this node's, and keeps the last one of each member. A part passes its
/// views and messages on to it. The class does no I/O of its own.
/// </summary>
/// <param name="send">Sends a message through the ring to all members.</param>
/// <param name="maySend">While it returns false, nothing is sent. Null allows it always.</param>
public sealed class NodeReports<T>(uint self, ReportCodec<T> codec, Action<byte[]> send, Func<bool>? maySend = null)
    where T : class
{
    private readonly SortedDictionary<uint, T> _last = [];

    /// <summary>Whether this node's own report is kept too, once it has come back through the ring.</summary>
    public bool KeepsOwn { get; init; }

    /// <summary>The last report of each member that has sent one, ascending by node id.</summary>
    public IReadOnlyDictionary<uint, T> ByNode => _last;

    /// <summary>Whether a member may lack this node's present report.</summary>
    public bool IsDue { get; private set; } = true;

    public void MarkChanged() => IsDue = true;

    /// <summary>Sends this node's report if it is due. It is made only then.</summary>
    public void Publish(Func<T> own)
    {
        if (IsDue && maySend?.Invoke() != false)
        {
            Send(own());
        }
    }

    /// <summary>Sends a report, due or not. Returns false if nothing may be sent now.</summary>
    public bool TrySend(T own)
    {
        if (maySend?.Invoke() == false)
        {
            return false;
        }

        Send(own);
        return true;
    }

    /// <summary>The nodes that have left include one that is already back with a new daemon.</summary>
    public void OnView(ClusterView view)
    {
        foreach (uint node in view.Left)
        {
            Forget(node);
        }

        IsDue = true;
    }

    /// <summary>Returns the report if it is kept. If the codec throws, the sender's last one stays.</summary>
    public T? OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if ((sender == self && !KeepsOwn) || codec.Read(message) is not { } report)
        {
            return null;
        }

        _last[sender] = report;
        return report;
    }

    public void Forget(uint node) => _last.Remove(node);

    private void Send(T own)
    {
        IsDue = false;
        send(codec.Write(own));
    }
}
