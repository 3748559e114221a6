using Buoy.Linux;
using Buoy.Membership.Quorum;

namespace Buoy.Membership.Host;

/// <summary>
/// Runs the pure <see cref="VoteQuorum"/>: drives its timer, stores its expected votes, and reports quorum changes.
/// </summary>
internal sealed class QuorumHost : IDisposable
{
    private readonly RingNode _node;
    private readonly ExpectedVotesFile _expectedVotes;
    private readonly Action<bool> _onQuorum;
    private EventLoop.LoopTimer? _timer;

    /// <param name="onQuorum">Called when quorum is gained or lost without a view change.</param>
    public QuorumHost(RingNode node, string stateDirectory, Action<bool> onQuorum)
    {
        _node = node;
        _onQuorum = onQuorum;
        _expectedVotes = new ExpectedVotesFile(stateDirectory, node);
        var config = node.Config;
        bool alone = config.Nodes.Count <= 1 && !config.Quorum.TwoNode;
        long graceEndsAt = alone ? 0 : EventLoop.Now + config.Totem.Token;
        int storedExpected = config.Quorum.ExpectedVotesTracking ? _expectedVotes.Load() : 0;
        Votes = new VoteQuorum(config.Quorum, node.Id, node.Votes, graceEndsAt, storedExpected);
    }

    public VoteQuorum Votes { get; }

    /// <summary>The provider of the quorum device's vote, if corosync.conf names one.</summary>
    public IQuorumProvider? Device { get; set; }

    public void Change(Action<VoteQuorum> change)
    {
        bool was = Votes.Quorate;
        change(Votes);
        StoreExpected();
        if (Votes.Quorate != was)
        {
            _onQuorum(Votes.Quorate);
            Device?.OnQuorum(Votes.Quorate);
        }
    }

    /// <summary>True if this node cannot receive on the ring's port.</summary>
    public bool IsDeaf { get; private set; }

    /// <summary>A node that cannot receive on the ring's port has no quorum.</summary>
    public void SetDeaf(bool deaf)
    {
        if (deaf != IsDeaf)
        {
            IsDeaf = deaf;
            Change(q => q.SetDeaf(deaf, EventLoop.Now + _node.Config.Totem.Token));
            ArmTimer();
        }
    }

    /// <summary>Called after a new view has changed <see cref="Votes"/>.</summary>
    public void OnView()
    {
        StoreExpected();
        ArmTimer();
    }

    /// <summary>Applies a reloaded configuration.</summary>
    public void Reconfigure() => Change(q => q.Reload(
        _node.Config.Quorum, _node.Votes, _node.Config.Nodes.ToDictionary(n => n.NodeId, n => n.Votes)));

    public void Dispose() => Device?.Dispose();

    private void ArmTimer()
    {
        _timer?.Cancel();
        if (Votes.Deadline == long.MaxValue)
        {
            _timer = null;
            return;
        }

        _timer = _node.Loop.Schedule(Votes.Deadline - EventLoop.Now, () =>
        {
            if (!_node.IsClosed)
            {
                Change(static q => q.OnTimer(EventLoop.Now));
                ArmTimer();
            }
        });
    }

    private void StoreExpected()
    {
        if (_node.Config.Quorum.ExpectedVotesTracking)
        {
            _expectedVotes.Raise(Votes.HighestEver);
        }
    }
}
