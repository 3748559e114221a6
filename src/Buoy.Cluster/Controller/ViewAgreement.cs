using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Fencing;

namespace Buoy.Cluster.Controller;

/// <summary>
/// After each view every member multicasts its state. All get the same CIB, choose the same DC, and write the same
/// node states. Then the other parts resume.
/// </summary>
/// <param name="drainQueue">Processes the messages that waited for the agreement.</param>
internal sealed class ViewAgreement(
    ControllerContext context, ViewState state, ControllerParts parts, Action drainQueue)
{
    private CibExchange? _sync;

    /// <summary>
    /// Until this time, a node that a member has parted from may still answer ARP for its floating IPs.
    /// </summary>
    public long LeasesEndAt { get; private set; } = long.MinValue;

    public void OnView(ViewInstalled e)
    {
        // Messages that waited for an unfinished exchange are applied to this node's CIB. The next exchange removes any
        // differences.
        drainQueue();
        parts.Replica.Cancel();
        var view = e.View;
        foreach (uint gone in context.Names.Keys.Where(id => view.Members.All(m => m.NodeId != id)).ToList())
        {
            parts.InFlight.OnNodeLost(gone);
        }

        parts.Failovers.OnView(view);
        parts.Planner.Abort("a new view");
        parts.Dispatcher.OnView();
        state.View = view;
        context.Cib.Ring = view.RingId.Seq;
        state.SetQuorate(view.Quorate);
        parts.Fencing.Watchdogs.ExpectedVotes = e.ExpectedVotes;
        state.Applied = 0;
        state.ReportedIdle = false;
        state.Syncing = true;
        state.SetInView.Clear();
        _sync = new CibExchange(context, view);
        parts.Stalls.Note(e.SleptMs);
        SendState(e);
    }

    public void OnState(uint sender, StateMessage s)
    {
        if (_sync is null || !state.ForThisView(s.RingSeq, s.RingRep)
            || state.View!.Members.All(m => m.NodeId != sender))
        {
            return;
        }

        _sync.States[sender] = s;
        if (_sync.HasAllStates && _sync.States.Values.Any(ReleaseGate.IsTooOld))
        {
            ReleaseGate.Separate(context, state.View, _sync.States);
            return;
        }

        TryCompleteSync();
    }

    /// <summary>Whether a member of this view is too old, so that its messages must have no effect.</summary>
    public bool IsRefused(uint sender) =>
        _sync is not null && _sync.States.TryGetValue(sender, out var member) && ReleaseGate.IsTooOld(member);

    /// <summary>A part of a member's CIB.</summary>
    public void OnCib(uint sender, CibMessage c)
    {
        if (state.ForThisView(c.RingSeq, c.RingRep) && _sync?.Add(sender, c) == true)
        {
            TryCompleteSync();
        }
    }

    private void SendState(ViewInstalled e)
    {
        var view = e.View;
        var own = StatusWriter.FindNode(context.Cib.Status, ControllerContext.NodeKey(context.NodeId));
        bool isQuorumIrrelevant = (state.KeepsWithoutQuorum && state.IgnoresQuorum) || state.KnownNodeIds().Count() < 2;
        context.Send(new StateMessage
        {
            RingSeq = view.RingId.Seq,
            RingRep = view.RingId.Rep,
            Name = context.NodeName,
            Protocol = StateMessage.CurrentProtocol,
            FeatureSet = CibDocument.FeatureSet,
            Version = context.Cib.Version,
            ChangedAlone = !context.Cib.HadQuorum,
            QuorateEpoch = isQuorumIrrelevant ? null : context.Cib.QuorateEpoch,
            QuorateRing = context.Cib.QuorateRing,
            History = context.Cib.HistoryMark,
            KnownNodes = [.. context.Cib.Configuration.Elements("nodes").Elements().Attributes("uname")
                .Select(static name => name.Value)],
            ProtectsByDefault = context.Cib.DefaultProtection == ProtectionMode.Auto,
            ProtectsKubernetes = context.Cib.DefaultProtection == ProtectionMode.Kubernetes,
            FailedStarts = [.. parts.Runner.FailedStarts],
            Digest = context.Cib.Digest(),
            Quorate = view.Quorate,
            ExpectedVotes = e.ExpectedVotes,
            Configured = [.. context.Options.ConfiguredNodes],
            Established = state.Established,
            NodeState = WithVotes(own, e).ToString(SaveOptions.DisableFormatting),
            InFlight = [.. parts.InFlight.Own],
            SleptMs = parts.Stalls.StalledMs,
            RightLeftMs = e.RightLeftMs,
            Speaks = e.Speaks,
            Yields = parts.Stalls.Offer(own),
            At = context.WallSeconds,
            Written = parts.Persistence.Written,
            ActionLimit = context.Options.ActionLimit,
            Fencing = parts.Fencing.OwnState(),
            Attributes = parts.Attributes.Own,
            DcVersion = context.Options.DcVersion,
            ClusterName = context.Options.ClusterName,
        });
    }

    /// <summary>
    /// Returns this node's state with an attribute that says whether it can be outvoted. The CIB alone cannot show
    /// that, since it lists no quorum device and no node that has yet to join. The members adopt a node's own
    /// attributes, so this one reaches the scheduler and the tools.
    /// </summary>
    private XElement WithVotes(XElement? own, ViewInstalled e)
    {
        XElement copy = own is null ? new("node_state", new XAttribute("id", context.NodeId)) : new(own);
        NodeState.SetVotes(copy, e.OwnVotes, e.ExpectedVotes);
        if (context.Options.StartsInStandby && !state.Established)
        {
            NodeState.Set(copy, "standby", "on");
        }

        return copy;
    }

    private void TryCompleteSync()
    {
        if (!_sync!.States.Values.Any(ReleaseGate.IsTooOld) && _sync.TryAgree())
        {
            CompleteSync(_sync);
        }
    }

    private void CompleteSync(CibExchange x)
    {
        var fenced = parts.Fencing.FencedAmong(x.States);
        if (fenced.Contains(context.NodeId))
        {
            EndExchange();
            parts.Fencing.EndAsFenced("the others");
            return;
        }

        var clones = DuplicateNodeNames.Clones(state.View!, x.States);
        foreach (uint id in clones)
        {
            context.Log(new LogEvent.NameTaken(id, x.States[id].Name));
        }

        if (clones.Contains(context.NodeId))
        {
            EndExchange();
            context.Effects.Add(new LeaveAndExit(WatchdogRules.FencedStatus));
            return;
        }

        TakeMembers(x.States, [.. fenced, .. clones]);
        bool wasEstablished = state.Established;
        if (EndsForWatchdog(wasEstablished))
        {
            EndExchange();
            return;
        }

        state.Established |= x.States.Values.Any(s => s.Established);
        var dcState = x.States[state.Dc];
        parts.Own.OnView(dcState);
        parts.NodeStates.Integrate(x.States, state.Dc);
        bool configurationChanged = x.HasChanged | x.RaiseEpoch(dcState.At, context.NameOf(state.Dc));
        parts.Stalls.CarryOutYields(x.States);
        configurationChanged |= parts.Startup.OnAgreed(dcState);
        var startup = StartupProgress.Over;
        if (!state.Established)
        {
            startup = StartupProgress.Waiting;
        }
        else if (!wasEstablished)
        {
            startup = StartupProgress.AllArrived;
        }

        context.Log(new LogEvent.ViewAgreed(state.View!.RingId, [.. context.Names.Values], context.NameOf(state.Dc),
            dcState.Quorate, context.Cib.Version, startup));
        EndExchange();
        parts.Persistence.OnAgreed(configurationChanged);
        parts.Dispatcher.Resume();
        parts.Attributes.Resume();
        parts.Shutdown.Resume();
        parts.Startup.SendOwnChanges();
        parts.Planner.Changed();
        drainQueue();
        if (state.IsDc && state.Quorate != dcState.Quorate)
        {
            parts.Quorum.Send();
        }
    }

    /// <summary>
    /// Records what the members report, and chooses the DC. Fenced members are removed from the states.
    /// </summary>
    private void TakeMembers(SortedDictionary<uint, StateMessage> states, IReadOnlyCollection<uint> fenced)
    {
        var before = context.Names.ToList();
        context.Names.Clear();
        foreach (var (id, s) in states.Where(s => !fenced.Contains(s.Key)))
        {
            context.Names[id] = s.Name;
            state.ActionLimits[s.Name] = s.ActionLimit;
            parts.Persistence.NoteWritten(id, s.Written);
        }

        foreach (var (id, name) in before.Where(n => !context.Names.ContainsKey(n.Key)))
        {
            parts.Alerts.Node(id, name, here: false);
        }

        foreach (var (id, name) in context.Names.Except(before).ToList())
        {
            parts.Alerts.Node(id, name, here: true);
        }

        LeasesEndAt = context.Now.Ms + states.Values.Max(static s => s.RightLeftMs);
        parts.Fencing.Merge(states);
        parts.Attributes.Merge(states.Values.Select(s => s.Attributes));
        foreach (uint id in fenced)
        {
            // It exits as soon as it has seen the same states; its history is that of a node that is down.
            states.Remove(id);
        }

        state.Dc = state.View!.Members.Where(m => !fenced.Contains(m.NodeId))
            .OrderBy(m => m.Joined).ThenBy(m => m.NodeId).First().NodeId;

        // Each node knows best what it is running; the others' knowledge may stem from another partition.
        parts.InFlight.Replace(states.Values.SelectMany(s => s.InFlight));
    }

    private void EndExchange()
    {
        _sync = null;
        state.Syncing = false;
    }

    /// <summary>
    /// Makes this node leave if its watchdog is too slow, since the others would start its resources before the
    /// watchdog has reset it. Returns true if the daemon exits at once.
    /// </summary>
    private bool EndsForWatchdog(bool wasEstablished)
    {
        if (parts.Fencing.Watchdogs.KeepsOut() is not { } why)
        {
            return false;
        }

        context.Log(new LogEvent.WatchdogUnfit(why));
        if (wasEstablished)
        {
            parts.Shutdown.Begin(null);
            return false;
        }

        context.Effects.Add(new LeaveAndExit(WatchdogRules.FencedStatus));
        return true;
    }
}
