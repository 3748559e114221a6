using Buoy.Membership.Quorum;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// Changes the ring's key or cipher in three steps, so that no datagram is lost. First, every member accepts both keys
/// and reports that in an ordered message. When all have done so, each sends with the new key. A while later, the old
/// key is discarded.
/// </summary>
internal sealed class KeyRotation(RingNode node, DatagramCrypto seal, TotemHost totem, ViewSync sync)
{
    private readonly HashSet<uint> _ready = [];
    private DatagramKey? _next;
    private DatagramKey? _old;

    /// <summary>A new key is accepted, but not yet used for sending.</summary>
    public bool IsPending => _next is not null;

    /// <summary>Takes the key of a reloaded configuration, and owns it from now on.</summary>
    public void Take(DatagramKey key)
    {
        if (_next is not null && _next.Id != key.Id)
        {
            seal.Forget(_next);
            _next = null;
        }

        if (key.Id == seal.Current.Id || key.Id == _next?.Id)
        {
            key.Dispose();
            return;
        }

        DiscardOldKey();
        _next = key;
        seal.Accept(key);
        Announce();
    }

    /// <summary>
    /// Reports that this node accepts the new key. Must be called again in each new view until the rotation is over.
    /// </summary>
    public void Announce()
    {
        if (_next is { } key)
        {
            _ready.Clear();
            totem.Queue(EngineChannel.KeyReady, BitConverter.GetBytes(key.Id));
        }
    }

    public void OnReady(uint sender, ulong id)
    {
        if (_next is not { } next || !sync.IsSynced)
        {
            return;
        }

        if (id != next.Id)
        {
            _ready.Remove(sender);
            return;
        }

        // A member that got this key only with a later reload has missed this node's report. It would go on sending
        // with the old key, which this node is about to discard.
        bool hasReported = _ready.Contains(node.Id);
        if (_ready.Add(sender) && hasReported)
        {
            totem.Queue(EngineChannel.KeyReady, BitConverter.GetBytes(id));
        }

        if (!sync.Members.All(_ready.Contains))
        {
            return;
        }

        _next = null;
        SwitchTo(next);
    }

    /// <summary>Sends with a key that all members accept, and discards the present one a while later.</summary>
    public void SwitchTo(DatagramKey next)
    {
        DiscardOldKey();
        var old = seal.Current;
        _old = old;
        seal.SendWith(next);
        totem.UpdateMtu();
        node.Inform("the new key is in use on all members");

        // Datagrams with the old key may be in flight, and a member that delivers this late still sends with it.
        node.Loop.Schedule(2L * node.Config.Totem.Token, () =>
        {
            if (!node.IsClosed && ReferenceEquals(_old, old))
            {
                DiscardOldKey();
            }
        });
    }

    private void DiscardOldKey()
    {
        if (_old is { } old)
        {
            seal.Forget(old);
            _old = null;
        }
    }
}
