using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Attributes;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller;

// Step 1: after each view all members agree on one CIB, and write the same node states into it.
public sealed partial class ClusterController
{
    private const string StartupDeadline = "startup";

    /// <summary>The exchange of one view, from its installation until all hold the same CIB.</summary>
    private sealed class Exchange(ControllerDesk desk)
    {
        public SortedDictionary<uint, StateMessage> States { get; } = [];
        public bool Sent { get; set; }
        public CibTransfer Cib { get; } = new(desk);
    }

    private Exchange? _sync;

    /// <summary>How long this daemon stood still since it last met the others, ms.</summary>
    private long _sleptMs;

    /// <summary>
    /// What others took over in sleeps of this daemon before then is settled. Told again, such a sleep would have this
    /// node yield to one that slept later.
    /// </summary>
    public long SleepsCountFrom { get; private set; } = long.MinValue;

    /// <summary>Until then a node that a member has left may speak for its addresses.</summary>
    public long RightsEndAt { get; private set; } = long.MinValue;

    /// <summary>
    /// The last start or monitor of each resource here: a stop that nobody ordered needs its parameters.
    /// </summary>
    private readonly Dictionary<string, GraphAction> _lastOrders = new(StringComparer.Ordinal);

    /// <summary>Transition keys of starts that failed here lately: nobody yields to them.</summary>
    private readonly List<string> _failedStarts = [];

    /// <summary>This node has asked for the DC's CIB.</summary>
    private CibTransfer? _resync;
    private List<(uint Sender, ClusterMessage Message)> _queue = [];

    private void OnView(ViewInstalled e)
    {
        // What waited for an exchange that never ended is applied to what this node has; the next exchange levels the
        // rest.
        DrainQueue();
        _resync = null;
        var view = e.View;
        foreach (uint gone in _names.Keys.Where(id => view.Members.All(m => m.NodeId != id)).ToList())
        {
            OnNodeLost(gone);
        }

        _views++;
        OpenRecord(view);
        AbortRun("a new view");
        // What of it runs is known from the states; what was not yet delivered is void. Notifications go on.
        _run = _run is { Notifies: true } ? _run : null;
        _view = view;
        _cib.Ring = view.RingId.Seq;
        _hadQuorum |= _quorate && _established;
        _quorate = view.Quorate;
        _fencing.Watchdogs.ExpectedVotes = e.ExpectedVotes;
        _applied = 0;
        _idle = false;
        _sync = new Exchange(_desk);
        _sleptMs = Math.Max(_sleptMs, e.SleptMs);
        var own = StatusWriter.FindNode(_cib.Status, NodeKey(_options.NodeId));
        Send(new StateMessage
        {
            RingSeq = view.RingId.Seq,
            RingRep = view.RingId.Rep,
            Name = _options.NodeName,
            Protocol = ClusterProtocol.Current,
            FormerNames = [.. _options.FormerNames],
            FeatureSet = CibDocument.FeatureSet,
            Version = _cib.Version,
            ChangedAlone = !_cib.HadQuorum,
            QuorateEpoch = KeepsWithoutQuorum && IgnoresQuorum || KnownNodeIds().Count() < 2 ? null : _cib.QuorateEpoch,
            QuorateRing = _cib.QuorateRing,
            ProtectsByDefault = _cib.ProtectsByDefault,
            FailedStarts = [.. _failedStarts],
            Digest = _cib.Digest(),
            Quorate = view.Quorate,
            ExpectedVotes = e.ExpectedVotes,
            Configured = [.. _options.ConfiguredNodes],
            Established = _established,
            NodeState = own?.ToString(SaveOptions.DisableFormatting),
            InFlight = [.. _inFlight.Values.Where(f => f.Node == _options.NodeName)],
            SleptMs = _sleptMs,
            RightLeftMs = e.RightLeftMs,
            Speaks = e.Speaks,
            Yields = _sleptMs > 0 && own is not null ? Yield.Stops(own, _lastOrders, _options, _transitionNumber++)
                : [],
            At = WallSeconds,
            Written = _written,
            ActionLimit = _options.ActionLimit,
            Fencing = _fencing.OwnState(),
            Attributes = _attributes.Own,
            DcVersion = _options.DcVersion,
            ClusterName = _options.ClusterName,
        });
    }

    /// <summary>
    /// This node was part of a cluster with quorum, is not any more, and the others count on its watchdog: it must not
    /// live on.
    /// </summary>
    public bool MustEnd => _established && _hadQuorum && !_quorate && _fencing.Watchdogs.Ms("") is not null;

    /// <summary>The others would start what runs here before its watchdog has ended it.</summary>
    private bool EndsForWatchdog(bool wasEstablished)
    {
        if (_fencing.Watchdogs.KeepsOut() is not { } why)
        {
            return false;
        }

        Log(LogTopic.Problem, $"this node cannot take part: {why}");
        if (wasEstablished)
        {
            OnShutdown(null);
            return false;
        }

        _effects.Add(new LeaveAndExit(WatchdogRules.FencedStatus));
        return true;
    }

    private void DrainQueue()
    {
        var queue = _queue;
        _queue = [];
        foreach (var (sender, m) in queue)
        {
            Process(sender, m);
        }
    }

    private bool ForThisView(ulong seq, uint rep) => _view is { } v && v.RingId.Seq == seq && v.RingId.Rep == rep;

    private void OnState(uint sender, StateMessage s)
    {
        if (_sync is null || !ForThisView(s.RingSeq, s.RingRep) || _view!.Members.All(m => m.NodeId != sender))
        {
            return;
        }

        // What an older daemon does not send is null here, whatever the initialisers say.
        _sync.States[sender] = s with
        {
            Fencing = s.Fencing ?? FencingState.None, Attributes = s.Attributes ?? AttributeState.None,
        };
        TryCompleteSync();
    }

    private void OnCib(uint sender, CibMessage c)
    {
        if (c.For is null)
        {
            if (ForThisView(c.RingSeq, c.RingRep) && _sync?.Cib.Add(c) == true)
            {
                TryCompleteSync();
            }
        }
        else if (c.For == _options.NodeId && sender == _dc && _resync?.Add(c) == true && _resync.Received is { } whole)
        {
            _cib.Replace(whole);
            _resync = null;
            Persist();
            DrainQueue();
        }
    }

    private void TryCompleteSync()
    {
        var x = _sync!;
        if (_view!.Members.Any(m => !x.States.ContainsKey(m.NodeId)))
        {
            return;
        }

        var best = NewestCib.Of(x.States);
        bool differ = x.States.Values.Any(s => s.Digest != best.Value.Digest);
        if (differ && best.Key == _options.NodeId && !x.Sent)
        {
            x.Sent = true;
            CibTransfer.Send(_desk, _view, null);
        }

        bool changed = false;
        if (x.States[_options.NodeId].Digest != best.Value.Digest)
        {
            if (x.Cib.Received is not { } received)
            {
                return;
            }

            changed = !XNode.DeepEquals(_cib.Configuration, received.Element("configuration"));
            _cib.Replace(received, !best.Value.ChangedAlone,
                (best.Value.QuorateEpoch ?? best.Value.Version.Epoch - 1, best.Value.QuorateRing));
            Log(LogTopic.Configuration, $"adopted CIB {_cib.Version} from {best.Value.Name}");
        }

        _heldChanges.Met(changed ? best.Value.Name : null, _quorate);

        // The default belongs to the CIB that was chosen. An earlier release may hold that CIB without knowing it.
        bool protects = x.States.Values.Any(s => s.ProtectsByDefault && s.Digest == best.Value.Digest);
        changed |= protects != _cib.ProtectsByDefault;
        _cib.ProtectsByDefault = protects;
        CompleteSync(x, changed);
    }

    private void CompleteSync(Exchange x, bool configurationChanged)
    {
        var view = _view!;
        var fenced = _fencing.FencedAmong(x.States);
        if (fenced.Contains(_options.NodeId))
        {
            _sync = null;
            _fencing.EndAsFenced("the others");
            return;
        }

        var before = _names.ToList();
        _names.Clear();
        _protocols.Clear();
        foreach (var (id, s) in x.States.Where(s => !fenced.Contains(s.Key)))
        {
            _names[id] = s.Name;
            _protocols[id] = s.Protocol;
            _actionLimits[s.Name] = s.ActionLimit;
            _writtenBy[id] = s.Written ?? new CibVersion(long.MaxValue, 0, 0);
        }

        foreach (var (id, name) in before.Where(n => !_names.ContainsKey(n.Key)))
        {
            _alerts.Node(id, name, here: false);
        }

        foreach (var (id, name) in _names.Except(before).ToList())
        {
            _alerts.Node(id, name, here: true);
        }

        RightsEndAt = _now.Ms + x.States.Values.Max(static s => s.RightLeftMs);
        _fencing.Merge(x.States);
        _attributes.Merge(x.States.Values.Select(s => s.Attributes));
        foreach (uint id in fenced)
        {
            // It ends as soon as it has seen the same states; its history is that of a node that is down.
            x.States.Remove(id);
        }

        uint dc = view.Members.Where(m => !fenced.Contains(m.NodeId)).OrderBy(m => m.Joined).ThenBy(m =>
            m.NodeId).First().NodeId;
        _dc = dc;

        // Each node knows best what it is running; the others' knowledge may stem from another partition.
        _inFlight.Clear();
        foreach (var f in x.States.Values.SelectMany(s => s.InFlight))
        {
            _inFlight[f.TransitionKey] = f;
        }

        bool wasEstablished = _established;
        if (EndsForWatchdog(wasEstablished))
        {
            _sync = null;
            return;
        }

        _established |= x.States.Values.Any(s => s.Established);
        var dcState = x.States[dc];
        _own.OnView(x.States, dc);
        _nodeStates.Integrate(x.States, dc);
        configurationChanged |= Overrule(x, dcState.At);
        if (Knows(dc))
        {
            CarryOutYields(x.States);
        }

        if (!_established && AllKnownHere(dcState))
        {
            _established = true;
        }

        if (_established)
        {
            _deadlines.Remove(StartupDeadline);
            configurationChanged |= WriteBootstrapOptions(dcState.At);
        }
        else
        {
            SetDeadline(StartupDeadline, Math.Max(_now.Ms, _firstEvent!.Value + StartupWindow()));
        }

        string waiting = !_established ? ", waiting for others" : wasEstablished ? "" : ", all known nodes are here";
        string quorum = dcState.Quorate ? "quorum" : "no quorum";
        Log(LogTopic.Membership, $"view {view.RingId}: {string.Join(' ', _names.Values)}, DC {NameOf(_dc)}, {quorum}, "
            + $"CIB {_cib.Version}{waiting}");
        _sync = null;
        if (configurationChanged)
        {
            Persist();
        }

        AnswerWritten();
        ResumeInFlight();
        _attributes.Resume();
        ResumeShutdown();
        TellFormerNames();
        Changed();
        DrainQueue();
        if (IsDc && _quorate != dcState.Quorate)
        {
            TellQuorum();
        }
    }

    /// <summary>
    /// A node that slept finds what it ran running elsewhere: it stops its own, and the others' goes on. The DC waits
    /// for that. Without it everything that runs twice would be stopped everywhere and start again.
    /// </summary>
    private void CarryOutYields(SortedDictionary<uint, StateMessage> states)
    {
        foreach (var (id, yields) in Yield.Due(states, _cib, _inFlight.Values))
        {
            foreach (var stop in yields)
            {
                // The stop cancels a monitor, so its first result would be awaited in vain.
                VoidRecurring(stop.Node, stop.Action.Resource!.Id, null);
                _inFlight[stop.TransitionKey] = stop;
                Log(LogTopic.Membership, $"{stop.Action.Resource!.Id} runs elsewhere since {stop.Node} stood still: "
                    + $"{stop.Node} stops its own");
                if (id == _options.NodeId)
                {
                    string[] key = stop.TransitionKey.Split(':', 4);
                    Execute(new ActionMessage(_view!.RingId.Seq, _view.RingId.Rep, key[3],
                        int.Parse(key[1], CultureInfo.InvariantCulture), stop.Action,
                        RecordedDigest.Of(stop.Action.Attributes, 0)));
                }
            }
        }

        _sleptMs = states.Count == 1 ? _sleptMs : 0;
        if (states.Count > 1 && KnownNodeIds().All(states.ContainsKey))
        {
            SleepsCountFrom = _now.Ms;
        }
    }

    /// <summary>
    /// A member made more changes without quorum than the majority made meanwhile. The majority's were promised and
    /// are kept; they get a higher epoch, so that no member's version goes back.
    /// </summary>
    private bool Overrule(Exchange x, long at)
    {
        var newest = x.States.Values.MaxBy(static s => s.Version)!;
        if (newest.Version.AdminEpoch != _cib.Version.AdminEpoch || newest.Version.Epoch <= _cib.Version.Epoch)
        {
            return false;
        }

        Log(LogTopic.Problem, $"what was changed on {newest.Name} without quorum (CIB {newest.Version}) is dropped: "
            + "the nodes with quorum changed the configuration too");
        _cib.BumpEpoch(at, NameOf(_dc), "crmd", "root", newest.Version.Epoch);
        return true;
    }

    private long StartupWindow() => Duration("dc-deadtime", _options.StartupWindowMs);

    /// <summary>Nodes that the CIB or the DC's corosync.conf names are all here, and as many as votes are
    /// expected.</summary>
    private bool AllKnownHere(StateMessage dcState)
    {
        return KnownNodeIds().Concat(dcState.Configured).All(_names.ContainsKey)
            && _names.Count >= dcState.ExpectedVotes;
    }

    private void OnStartupWindowOver()
    {
        if (_established)
        {
            return;
        }

        if (IsDc)
        {
            Send(new EstablishMessage(WallSeconds));
        }

        // Until the message is back (or this node becomes DC) look again.
        SetDeadline(StartupDeadline, _now.Ms + 1000);
    }

    private void OnEstablish(long at)
    {
        if (_established)
        {
            return;
        }

        _established = true;
        _deadlines.Remove(StartupDeadline);
        Log(LogTopic.Membership, $"start-up window over: going on with {string.Join(' ', _names.Values)}");
        if (WriteBootstrapOptions(at))
        {
            Persist();
        }

        TellFormerNames();
        Changed();
    }

    private bool WriteBootstrapOptions(long at)
    {
        bool changed = EnsureBootstrapOptions();
        if (changed)
        {
            _cib.BumpEpoch(at, NameOf(_dc), "crmd", "root");
        }

        return changed;
    }

    private bool EnsureBootstrapOptions() => _own.Ensure(renames: AllKnow);

    private void TellFormerNames()
    {
        if (!AllKnow && _established)
        {
            _own.SendRenaming();
        }
    }

    private void OnQuorum(bool quorate)
    {
        _hadQuorum |= _quorate && _established;
        _quorate = quorate;
        if (IsDc)
        {
            TellQuorum();
        }
    }

    private void TellQuorum() => Send(new QuorumMessage(_quorate, _view!.RingId.Seq, _view.RingId.Rep));

    /// <summary>
    /// What was sent as two rings merged arrives on the new one, and says nothing of it. Members of the first release
    /// take it all the same, so everybody does while one is here.
    /// </summary>
    private void OnQuorumMessage(QuorumMessage q)
    {
        if (AllKnow && (q.RingSeq, q.RingRep) != (_view!.RingId.Seq, _view.RingId.Rep)
            && !_options.Broken.HasFlag(BrokenRules.BelievesOldQuorum))
        {
            return;
        }

        if (_nodeStates.SetQuorum(q.Quorate))
        {
            _cib.BumpUpdates();
            Log(LogTopic.Membership, q.Quorate ? "quorum acquired" : "quorum lost");
            Changed();
        }
    }

    /// <summary>A replica that differs asks the DC; messages wait until the whole CIB, as it was at the question, is
    /// here.</summary>
    private void OnResync(uint sender)
    {
        if (sender == _options.NodeId)
        {
            _resync = IsDc ? null : new CibTransfer(_desk);
        }
        else if (IsDc)
        {
            CibTransfer.Send(_desk, _view!, sender);
        }
    }

    private void OnIdle(uint sender, IdleMessage i)
    {
        if (sender != _dc)
        {
            return;
        }

        if (i.Applied != _applied || !ForThisView(i.RingSeq, i.RingRep))
        {
            // Something came between. Where it was nothing to decide on, the DC says it again.
            _idleSent = false;
            if (IsDc)
            {
                RequestTurn();
            }

            return;
        }

        if (i.Version != _cib.Version || i.Digest != _cib.Digest())
        {
            Divergences++;
            Log(LogTopic.Divergence, $"CIB {_cib.Version} is not the DC's {i.Version}: asking for the DC's");
            Send(new ResyncMessage());
            return;
        }

        _idle = true;
        CloseRecord();
        AnswerWaiters();
    }
}
