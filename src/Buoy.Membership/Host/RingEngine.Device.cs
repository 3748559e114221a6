using System.Globalization;
using Buoy.Linux;
using Buoy.Membership.Quorum;

namespace Buoy.Membership.Host;

/// <content>
/// expected_votes_tracking (votequorum(5)): the highest expected votes ever seen, in <c>ev_tracking</c> of the state
/// folder; and the seam of a quorum device.
/// </content>
public sealed partial class RingEngine
{
    private IQuorumProvider? _device;
    private EventLoop.LoopTimer? _deviceTimer;

    /// <summary>What this node will say of itself on the newest ring, once the device has judged it.</summary>
    private SyncRecord? _held;
    private int _tracked;
    private string _trackingFile = "";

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

    private int LoadExpected(string folder)
    {
        _trackingFile = Path.Combine(folder, "ev_tracking");
        if (!_config.Quorum.ExpectedVotesTracking || !File.Exists(_trackingFile))
        {
            return 0;
        }

        string text = File.ReadAllText(_trackingFile).Trim();
        return int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _tracked) ? _tracked
            : throw new IOException($"{_trackingFile}: '{text}'; expected a number of votes. Remove it to begin anew");
    }

    private void TrackExpected()
    {
        if (!_config.Quorum.ExpectedVotesTracking || _quorum!.HighestEver <= _tracked)
        {
            return;
        }

        try
        {
            string beside = _trackingFile + ".new";
            File.WriteAllText(beside, _quorum.HighestEver.ToString(CultureInfo.InvariantCulture) + "\n");
            File.Move(beside, _trackingFile, overwrite: true);
            _tracked = _quorum.HighestEver;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _options.Log(true, $"{_trackingFile}: {e.Message} Expected votes are not tracked.");
        }
    }
}
