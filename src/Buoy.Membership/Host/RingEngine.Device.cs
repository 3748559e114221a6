using Buoy.Linux;
using Buoy.Membership.Quorum;

namespace Buoy.Membership.Host;

/// <content>The seam of a quorum device.</content>
public sealed partial class RingEngine
{
    private IQuorumProvider? _device;
    private EventLoop.LoopTimer? _deviceTimer;

    /// <summary>What this node will say of itself on the newest ring, once the device has judged it.</summary>
    private SyncRecord? _held;

    /// <summary>The quorum device's provider reports; the other members are told.</summary>
    public void SetDevice(QuorumDevice device)
    {
        if (_quorum is null || _disposed)
        {
            return;
        }

        if (_held is not null && device.Ring == _held.RingId)
        {
            _quorum.SetDevice(device);
            TellRecord();
            return;
        }

        if (_quorum.Device == device || !_sync!.IsSynced)
        {
            return;
        }

        ChangeQuorum(q => q.SetDevice(device));
        _packer!.TryAdd(KindQuorumRecord, SyncRecord.EncodeQuorum(_quorum.MyRecord));
        _core!.OnMessageQueued(EventLoop.Now);
        Perform();
    }

    /// <summary>
    /// What a member says of itself makes the view, so it waits for the device's vote: a half that will have quorum
    /// must not be without it for a moment.
    /// </summary>
    private void AskDevice(SyncRecord record, IReadOnlyList<uint> members)
    {
        _held = record;
        _deviceTimer?.Cancel();
        if (_device is null)
        {
            TellRecord();
            return;
        }

        _deviceTimer = _loop.Schedule(_device.PatienceMs, TellRecord);
        _device.OnRing(record.RingId, members);
    }

    private void TellRecord()
    {
        if (_held is { } record && !_disposed)
        {
            _held = null;
            _deviceTimer?.Cancel();
            _packer!.AddUrgent(KindSync, (record with { Quorum = _quorum!.MyRecord }).Encode());
            _core!.OnMessageQueued(EventLoop.Now);
            Perform();
        }
    }
}
