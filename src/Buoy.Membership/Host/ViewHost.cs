using Buoy.Linux;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Host;

/// <summary>
/// Turns a new ring into a view. That happens when every member has sent its <see cref="SyncRecord"/> on that ring.
/// </summary>
/// <param name="leaveFor">Makes this node leave the cluster, with the reason.</param>
internal sealed class ViewHost(
    RingNode node, RingTransport transport, TotemHost totem, QuorumHost quorum, Action<string> leaveFor)
{
    private EventLoop.LoopTimer? _deviceTimer;
    private bool _metOthers;

    /// <summary>This node's record for the newest ring, while it waits for the quorum device's vote.</summary>
    private SyncRecord? _held;

    public ViewSync Sync { get; } = new(node.Id, quorum.Votes);

    /// <summary>
    /// Handles a new ring. The view is built from the members' records, so this node holds its record back until the
    /// quorum device has voted. Otherwise a partition that is going to have quorum would be without it for a moment.
    /// </summary>
    public void OnConfiguration(ConfigurationChange change)
    {
        if (Sync.OnConfiguration(change, node.Name, transport.Local, node.Config.ConfigVersion,
            totem.Core.HasSentLeave) is not { } record)
        {
            return;
        }

        totem.Assembler.Clear();
        _held = record;
        _deviceTimer?.Cancel();
        if (quorum.Device is not { } device)
        {
            SendRecord();
            return;
        }

        _deviceTimer = node.Loop.Schedule(device.PatienceMs, SendRecord);
        device.OnRing(record.RingId, [.. change.Members]);
    }

    /// <summary>Takes the quorum device's vote, and sends it to the other members.</summary>
    public void SetDevice(QuorumDevice device)
    {
        if (_held is not null && device.Ring == _held.RingId)
        {
            quorum.Votes.SetDevice(device);
            SendRecord();
        }
        else if (quorum.Votes.Device != device && Sync.IsSynced)
        {
            quorum.Change(q => q.SetDevice(device));
            SendQuorumRecord();
        }
    }

    public void SendQuorumRecord() =>
        totem.Send(EngineChannel.QuorumRecord, SyncRecord.EncodeQuorum(quorum.Votes.MyRecord));

    /// <summary>Takes a member's record. Returns the new view if that completes it.</summary>
    public ClusterView? OnRecord(uint sender, ReadOnlySpan<byte> message)
    {
        if (!Sync.OnRecord(sender, message))
        {
            if (message.Length > 0 && message[0] < SyncRecord.Version && Sync.Members.Contains(sender))
            {
                OnOlderProtocol(sender, message[0]);
            }
            else
            {
                node.Count("drop.sync-record");
            }

            return null;
        }

        if (Sync.IsSynced || !Sync.IsComplete || IsOutdated())
        {
            return null;
        }

        var view = Sync.Install(EventLoop.Now);
        quorum.OnView();
        if (Sync.AllowsMessages(totem.Core.InstalledRingId))
        {
            totem.Packer.Open();
            totem.Core.OnMessageQueued(EventLoop.Now);
        }

        node.Inform(
            $"ring {view.RingId}: {string.Join(' ', view.Members.Select(m => m.Name))}; left {Ids(view.Left)}, came "
            + $"{Ids(view.Came)}; votes {quorum.Votes.TotalVotes} of {quorum.Votes.ExpectedVotes}, "
            + $"{(view.Quorate ? "" : "not ")}quorate; {EventLoop.Now - view.FirstSign} ms after the first sign");
        return view;
    }

    private static string Ids(IReadOnlyList<uint> ids) => ids.Count == 0 ? "nobody" : string.Join(',', ids);

    private void SendRecord()
    {
        if (_held is { } record && !node.IsClosed)
        {
            _held = null;
            _deviceTimer?.Cancel();
            totem.Packer.AddUrgent((byte)EngineChannel.Sync, (record with { Quorum = quorum.Votes.MyRecord }).Encode());
            totem.Core.OnMessageQueued(EventLoop.Now);
            totem.Perform();
        }
    }

    /// <summary>
    /// Leaves the cluster and returns true if this node meets other members for the first time and has an older
    /// configuration than they do (corosync.conf(5): config_version).
    /// </summary>
    private bool IsOutdated()
    {
        ulong highest = Sync.Records.Max(r => r.ConfigVersion), own = node.Config.ConfigVersion;
        if (own == 0 || _metOthers || Sync.Members.Count < 2 || own == highest)
        {
            _metOthers |= Sync.Members.Count > 1;
            return false;
        }

        leaveFor($"{node.Config.File} of this node is older than the cluster's: its config_version is {own}, "
            + $"and a member has {highest}. Copy the newer file here, and start again");
        return true;
    }

    /// <summary>
    /// Handles a member whose protocol version is too old to share a view with. A ring with both nodes would never get
    /// a view, so the newcomer is removed: either this node leaves, or the members refuse the other node.
    /// </summary>
    private void OnOlderProtocol(uint other, byte version)
    {
        string text = $"node {other} uses version {version} of the ring's protocol, this node version "
            + $"{SyncRecord.Version}; they cannot be in one view";
        if (_metOthers)
        {
            node.Warn($"{text}: node {other} is left out until it is updated");
            totem.Core.Refuse(EventLoop.Now, other);
        }
        else
        {
            leaveFor($"{text}. Exiting: update node {other} first, or start this node when the others are stopped");
        }
    }
}
