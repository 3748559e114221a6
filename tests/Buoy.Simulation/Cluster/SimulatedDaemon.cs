using System.Net;
using System.Text;
using System.Xml.Linq;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Fitness;
using Buoy.Cluster.Witness;
using Buoy.Membership;
using Buoy.Membership.Witness;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// One run of a node's daemon: controller, scheduler, what the guard is told, the agents. It does what
/// <c>ClusterDaemon</c> does, without I/O.
/// </summary>
internal sealed class SimulatedDaemon : IRingUser, IAddressClock
{
    /// <summary>First byte of messages with stations; the controller's are JSON.</summary>
    private const byte StationsMark = 2;

    private const int DiskMs = 3, HandOverMs = 10_000, LookMs = 5;
    private static readonly DateTimeOffset Epoch = DateTimeOffset.FromUnixTimeSeconds(1_795_355_989);
    private readonly SimulatedNode _ring;
    private readonly Queue<ControllerEvent> _events = new();
    private readonly StationTable _table = new();
    private readonly GuardStanding _standing;
    private readonly SleepGauge _sleep;
    private readonly SimulatedAgents _agents;
    private readonly WitnessStanding _witness;
    private long _witnessWake;
    private bool _feeding;
    private bool _ended;
    private long _wake;

    /// <summary>What the disk did not take: it is tried again.</summary>
    private string? _unwritten;

    public SimulatedDaemon(ClusterWorld world, Machine machine, SimulatedNode ring)
    {
        (World, Machine, _ring) = (world, machine, ring);
        Context = new AddressNode
        {
            Node = machine.Id,
            Clock = this,
            TokenMs = ring.Parameters.Token,
            SendOrdered = message => _ring.SendOfUser(message),
            SendHeartbeat = SendHeartbeat,
            Ask = Ask,
            Clients = world.Setup.Mutation.HasFlag(ClusterMutation.StoresNoClients) ? null : machine,
            NoteOutage = (resource, began, ended) => Feed(new OutageSeen(resource, began, ended)),
        };
        Controller = new ClusterController(new ControllerOptions
        {
            NodeId = machine.Id,
            NodeName = machine.Name,
            ClusterName = "simulated",
            TransitionUuid = $"u{machine.Id}-{ring.Incarnation}",
            Scheduler = new EarlyPreference(new ClusterScheduler(), Context.ServerOf, Context.BalancerOf),
            Editor = CibEditing.Apply,
            InitialCib = XElement.Parse(machine.Cib),
            Broken = world.Setup.BrokenRules,
        });
        Assert.Empty(_table.Load(machine.Stations));
        _standing = new GuardStanding(Controller, Context, _table, new ClusterScheduler(),
            () => new RingVotes(false, lost => world.Setup.Nodes == 2 || Context.Nodes.Count(n => n != lost) >= 2));
        _sleep = new SleepGauge(world.Now);
        _agents = new SimulatedAgents(this);
        _witness = new WitnessStanding(Controller, Context,
            new WitnessClient(machine.Id, ring.Incarnation << 8, world.Now) { TokenMs = ring.Parameters.Token },
            [.. world.Ring.Nodes.Select(static n => n.Id)], id => ring.Core?.SignsOf(id) ?? PeerSigns.None,
            () => ring.Core is null || Has(ClusterMutation.TrustsItsView) ? long.MaxValue
                : ring.Quorum!.BackedAt(ring.Core.TogetherAt))
        {
            Carry = Carry,
        };
        _witness.Look(world.Now);
        Context.Changed += () => machine.FollowNeed(this);
        Context.WitnessWanted += () => FeedWitness(() => _witness.Feed(new WitnessTick(), world.Now));
        if (Has(ClusterMutation.OutlivesItsRight))
        {
            Context.LeaseUntil = static () => long.MaxValue;
        }

        if (Has(ClusterMutation.TakesTooEarly))
        {
            Context.TakeFrom = static () => long.MinValue;
        }

        _ = new LackPublisher(Controller, Context, Feed, Tell, static () => { });
        After(0, Beat);
    }

    public ClusterWorld World { get; }

    public Machine Machine { get; }

    public ClusterController Controller { get; }

    /// <summary>The floating IPs.</summary>
    public AddressNode Context { get; }

    public long Now => World.Now;

    public SimulatedAgents Agents => _agents;

    /// <summary>How this node stands with the witness.</summary>
    public WitnessClient Witness => _witness.Client;

    /// <summary>An operator has told it to stop.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Since when this node has had quorum; null: it has none.</summary>
    public long? QuorateSince { get; private set; }

    /// <summary>The ring node below: its core and its quorum may be looked at.</summary>
    public SimulatedNode Ring => _ring;

    public bool Has(ClusterMutation mutation) => World.Setup.Mutation.HasFlag(mutation);

    public void Tell(string text) => World.Tell(Machine.Name, text);

    /// <summary>
    /// Does something in so many ms on this daemon's loop: later where it stands still, never when it has ended.
    /// </summary>
    public void After(long ms, Action action) => World.After(ms, () => Turn(action));

    /// <summary>
    /// Sends a datagram past the ring's order: the receiver's daemon does the action, unless the way is cut.
    /// </summary>
    /// <param name="overSegment">Over the address's segment; else over the ring's network.</param>
    /// <param name="ms">Its time on the way; null: one is drawn.</param>
    public void Send(Machine to, bool overSegment, Action<SimulatedDaemon> arrive, int? ms = null)
    {
        if (overSegment ? World.Passes(Machine.Id, to.Id) : !World.Ring.IsCut(Machine.Id, to.Id))
        {
            World.After(ms ?? (1 + World.Chance.Next(2)), () => to.Daemon?.After(0, () => arrive(to.Daemon)));
        }
    }

    /// <summary>Hands an event to the controller, after those that it handles now.</summary>
    public void Feed(ControllerEvent e)
    {
        _events.Enqueue(e);
        if (_feeding)
        {
            return;
        }

        _feeding = true;
        while (!_ended && _events.TryDequeue(out var next))
        {
            World.Events++;
            foreach (var effect in Controller.Handle(next, new ControllerTime(World.Now, Wall(World.Now))))
            {
                Carry(effect);
            }

            _standing.OnTurn();
        }

        _feeding = false;
    }

    void IRingUser.OnView(ClusterView view)
    {
        view = _witness.OnView(view, World.Now);
        RearmWitness();
        Tell($"sees {string.Join(' ', view.Members.Select(static m => $"n{m.NodeId}"))}"
            + (view.Quorate ? "" : ", without quorum"));
        SetQuorate(view.Quorate);
        After(0, () => Machine.Kernel.Replicate([.. Machine.Kernel.Records]));
        _standing.OnView(Has(ClusterMutation.RenewsWithoutQuorum) ? view with { Quorate = true } : view);
        var own = new Dictionary<LinkAddress, IPAddress[]>
        {
            [Machine.Mac] = [new IPAddress([10, 0, 0, (byte)Machine.Id])],
        };
        _ring.SendOfUser([StationsMark, .. Encoding.UTF8.GetBytes(StationTable.Write(Machine.Name, own))]);
        Feed(new ViewInstalled(view, _ring.Quorum!.ExpectedVotes,
            _sleep.SleptMs(World.Now, Controller.SleepsCountFrom),
            Has(ClusterMutation.TakesTooEarly) ? 0
                : MajorityRight.LeftMs(_ring.Core!.PartedAt(World.Now), Witness.TokenMs, World.Now),
            Context.Hosts.Any(static h => h.Answers && h.Machine!.IsStarted)));
    }

    void IRingUser.OnQuorum(bool quorate) => FeedWitness(() => _witness.OnQuorum(quorate, World.Now));

    private void OnJudged(bool quorate)
    {
        Tell(quorate ? "has quorum" : "has lost quorum");
        SetQuorate(quorate);
        Feed(new Buoy.Cluster.Controller.QuorumChanged(quorate));
        _standing.OnQuorum(quorate || Has(ClusterMutation.RenewsWithoutQuorum));
    }

    void IRingUser.OnSilence(bool silent)
    {
        Context.SetSuspicious(silent);
        FeedWitness(() => _witness.Feed(new RingSilence(silent), World.Now));
    }

    /// <summary>It reads its corosync.conf anew.</summary>
    public void Reload() => After(0, () =>
    {
        _ring.Reconfigure(World.Now, _ring.Parameters);
        Context.TokenMs = Witness.TokenMs = _ring.Parameters.Token;
    });

    /// <summary>The witness answered.</summary>
    public void OnWitness(WitnessAnswer answer) =>
        FeedWitness(() => _witness.Feed(new WitnessAnswered(answer), World.Now));

    private void FeedWitness(Action feed)
    {
        feed();
        RearmWitness();
    }

    private void RearmWitness()
    {
        long wake = ++_witnessWake, wait = Witness.NextAt - World.Now;
        if (wait < SleepGauge.BeatMs)
        {
            After(wait, () =>
            {
                if (wake == _witnessWake)
                {
                    FeedWitness(() => _witness.Look(World.Now));
                }
            });
        }
    }

    private void Carry(WitnessEffect effect)
    {
        switch (effect)
        {
            case AskWitness a:
                World.Witness?.Ask(this, a.Question);
                break;
            case TellReach t:
                _ring.SendOfUser(ReachWord.Write(t));
                break;
            case QuorumJudged q:
                OnJudged(q.Quorate);
                break;
        }
    }

    void IRingUser.OnMessage(uint sender, ReadOnlySpan<byte> message)
    {
        if (message[0] == ReachWord.Mark)
        {
            var word = ReachWord.Read(sender, message)!;
            FeedWitness(() => _witness.Feed(word, World.Now));
        }
        else if (AddressNode.Owns(message))
        {
            Assert.True(Context.Hear(sender, message));
        }
        else if (message[0] != StationsMark)
        {
            Feed(new MessageDelivered(sender, message.ToArray()));
        }
        else if (sender != Machine.Id)
        {
            Assert.NotNull(_table.Hear(sender, Encoding.UTF8.GetString(message[1..])));
            Machine.Stations = _table.Save();
            _standing.OnStations();
        }
    }

    void IRingUser.OnEnd()
    {
        _ended = true;
        Machine.OnDaemonEnded();
    }

    private void SendHeartbeat(ReadOnlySpan<byte> datagram)
    {
        byte[] bytes = datagram.ToArray();

        // A draw for each new client would change the scenario of every seed that the tests have kept.
        int? ms = NewClients.Is(bytes) ? 2 : null;
        foreach (var to in World.Machines)
        {
            // One copy is enough: the second is dropped unread.
            if (to != Machine && !Has(ClusterMutation.BlocksHeartbeats) && !World.DropsHeartbeats)
            {
                Send(to, World.Passes(Machine.Id, to.Id), other => other.Context.HearHeartbeat(bytes), ms);
            }
        }
    }

    private void Ask(LinkAddress mac, IPAddress address, Action<bool> answered) =>
        Send(World.Machines.Single(m => m.Mac == mac), overSegment: true, other =>
        {
            bool holds = other.Context.Holds(address);
            other.Send(Machine, overSegment: true, _ => After(0, () => answered(holds)));
        });

    private void SetQuorate(bool quorate) => QuorateSince = quorate ? QuorateSince ?? World.Now : null;

    private void Turn(Action action)
    {
        if (_ended)
        {
            return;
        }

        if (_ring.PausedUntil > World.Now)
        {
            World.After(_ring.PausedUntil - World.Now, () => Turn(action));
            return;
        }

        action();
        _ring.Flush(World.Now);
    }

    private void Beat()
    {
        _sleep.Look(World.Now);
        if (_unwritten is not null && Machine.DiskError is null)
        {
            (Machine.Cib, _unwritten) = (_unwritten, null);
        }

        _standing.Look();
        Machine.FollowNeed(this);
        FeedWitness(() => _witness.Look(World.Now));
        After(SleepGauge.BeatMs - (World.Now % SleepGauge.BeatMs), Beat);
    }

    private void Carry(ControllerEffect effect)
    {
        switch (effect)
        {
            case Multicast m:
                _ring.SendOfUser(m.Payload);
                break;
            case ExecuteOperation x:
                _agents.Execute(x.Request, result => Feed(new OperationEnded(x.CallId, result)));
                break;
            case CancelOperation c:
                _agents.Cancel(c.ResourceId, c.Task, c.IntervalMs);
                break;
            case CancelAllOperations c:
                _agents.CancelAll(c.ResourceId);
                break;
            case WakeAt w:
                long wake = ++_wake;
                if (w.Ms is { } due)
                {
                    After(due - World.Now, () =>
                    {
                        if (wake == _wake)
                        {
                            Feed(new TimerFired());
                        }
                    });
                }

                break;
            case RequestTurn:
                After(0, () => Feed(new TurnEnded()));
                break;
            case PersistCib p:
                After(DiskMs, () =>
                {
                    (Machine.Cib, _unwritten) = Machine.DiskError is null ? (p.Xml, null) : (Machine.Cib, p.Xml);
                    Feed(new CibPersisted(p.Sequence, Machine.DiskError));
                });
                break;
            case LogRecord l:
                Tell($"{l.Topic}: {l.Text}");
                break;
            case LeaveAndExit:
                LeaveWhenHandedOver(World.Now + HandOverMs);
                break;
            case EndFenced:
                World.After(0, () => End(inOrder: false));
                break;
            case AnswerControl a:
                World.Operator.OnAnswer(this, a.RequestId, a.Response);
                break;
            case RunAlert or StoreParameters:
                break;
            default:
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    /// <summary>An address that this node still answers for is left to its successor, not to nobody.</summary>
    private void LeaveWhenHandedOver(long limit)
    {
        if ((Context.IsHandingOver || World.Now < Witness.LeavesFrom) && World.Now < limit)
        {
            After(LookMs, () => LeaveWhenHandedOver(limit));
        }
        else
        {
            World.After(0, () => End(inOrder: true));
        }
    }

    private void End(bool inOrder)
    {
        if (!_ended)
        {
            Machine.EndDaemon(inOrder);
        }
    }

    /// <summary>The controller's clock on the wall.</summary>
    public static DateTimeOffset Wall(long now) => Epoch.AddMilliseconds(now);
}
