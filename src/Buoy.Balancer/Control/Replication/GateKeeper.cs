using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Keeps the <see cref="ClientGate"/> as the daemon's entries and the cluster's time say. Blocks end here by their
/// time, so they also end in a balancer without a daemon. What has ended is kept, because the time may be set back.
/// Control thread only.
/// </summary>
/// <param name="confirm">Tells the daemon up to which frame the shards obey.</param>
internal sealed class GateKeeper(EventLoop loop, ControlPlane plane, Action<long> confirm)
{
    /// <summary>A long list comes in many frames, and each change sorts all networks.</summary>
    private const int GatherMs = 20;

    private readonly BlockList _blocks = new();
    private readonly Dictionary<string, SitePause> _pauses = [];
    private long _taken, _confirmed, _nextEnd = long.MaxValue;
    private int _pausesInForce;
    private bool _haveBlocksChanged, _isDue;

    private long Now => plane.State.Gate.Now;

    public void Take(Frame hold)
    {
        if (ClientHolds.ClockIn(hold) is { } baseMs)
        {
            plane.State.Gate.BaseMs = baseMs;
            _haveBlocksChanged = true;
        }
        else if (!ClientHolds.IsPause(hold))
        {
            _blocks.Take(hold);
            _haveBlocksChanged = true;
        }
        else if (SitePause.Read(hold) is { } pause)
        {
            _pauses[hold.Key] = pause;
        }
        else
        {
            _pauses.Remove(hold.Key);
        }

        _taken = hold.Stamp;
        _confirmed = 0;
        if (!_isDue)
        {
            _isDue = true;
            loop.Schedule(GatherMs, Publish);
        }
    }

    /// <summary>Called once a second.</summary>
    public void Tick()
    {
        long now = Now;
        _haveBlocksChanged |= now >= _nextEnd;
        if (_haveBlocksChanged || _pauses.Values.Count(pause => pause.Holds(now)) != _pausesInForce)
        {
            Publish();
        }
    }

    /// <summary>A new process calls it before its first client.</summary>
    public void Publish()
    {
        _isDue = false;
        PublishPauses();
        if (_haveBlocksChanged)
        {
            PublishBlocks();
        }

        if (_confirmed != _taken)
        {
            _confirmed = _taken;
            Confirm(_taken);
        }
    }

    private void PublishPauses()
    {
        long now = Now;
        List<SitePause> inForce = [.. _pauses.Values.Where(pause => pause.Holds(now))];
        _pausesInForce = inForce.Count;
        if (inForce.Count == 0)
        {
            plane.State.Gate.Paused = null;
            return;
        }

        if (plane.State.Traffic is { } tallies)
        {
            tallies.Sites = tallies.Sites.With(inForce.Select(static pause => pause.Name));
        }

        plane.State.Gate.Paused = new(inForce);
    }

    private void PublishBlocks()
    {
        long now = Now;
        _haveBlocksChanged = false;
        _nextEnd = _blocks.NextEnd(now);
        if (_blocks.Count(now) == 0)
        {
            plane.State.Gate.Blocked = null;
            return;
        }

        plane.State.Gate.Blocked = new(_blocks.Active(now).Select(static block => block.Network));
        plane.DataPlane?.CloseBlocked();
    }

    private void Confirm(long taken)
    {
        if (plane.DataPlane is { } shards)
        {
            shards.Ping(() => plane.Post(() => confirm(taken)));
            return;
        }

        confirm(taken);
    }
}
