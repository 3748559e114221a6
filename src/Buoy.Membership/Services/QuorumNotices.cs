namespace Buoy.Membership.Services;

/// <summary>A notification to a client that tracks quorum (quorum_trackstart(3)).</summary>
/// <param name="RingId">The ring ID of the view that the quorum state applies to.</param>
/// <param name="Members">The members of that view, in ascending order.</param>
public sealed record QuorumNotice(bool Quorate, RingId RingId, IReadOnlyList<uint> Members);

/// <summary>
/// The pure core of the quorum notifications. A client that starts tracking gets the current state at once, if there is
/// one. It is then notified, in order, of every view and every change of quorum.
/// </summary>
/// <param name="report">Hands a notice to a client.</param>
public sealed class QuorumNotices(Action<long, QuorumNotice> report)
{
    private readonly SortedSet<long> _clients = [];
    private QuorumNotice? _last;

    /// <summary>The newest notification, or null before the first view.</summary>
    public QuorumNotice? Last => _last;

    /// <summary>Starts notifying a client.</summary>
    public void Track(long client)
    {
        _clients.Add(client);
        if (_last is { } notice)
        {
            report(client, notice);
        }
    }

    /// <summary>Stops notifying a client that has disconnected or no longer tracks quorum.</summary>
    public void Forget(long client) => _clients.Remove(client);

    /// <summary>Called when a new view is installed.</summary>
    public void OnView(ClusterView view) =>
        Notify(new QuorumNotice(view.Quorate, view.RingId, [.. view.Members.Select(m => m.NodeId)]));

    /// <summary>Called when quorum changes within the same view.</summary>
    public void OnQuorum(bool quorate)
    {
        if (_last is { } last)
        {
            Notify(last with { Quorate = quorate });
        }
    }

    private void Notify(QuorumNotice notice)
    {
        _last = notice;
        foreach (long client in _clients)
        {
            report(client, notice);
        }
    }
}
