using System.Net;
using System.Xml.Linq;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Daemon;
using Buoy.Cluster.Witness;
using Buoy.Membership;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Microsoft.Extensions.Logging;

namespace Buoy.Simulation.Cluster;

/// <summary>One run of a node's daemon: the product's <see cref="DaemonCore"/>, with simulated disk and sockets.
/// </summary>
internal sealed class SimulatedDaemon : IRingUser, IDaemonHost, ILogger, IHeartbeatLink, IAddressQuorum
{
    private const int FollowMs = 250;
    private readonly DaemonCore _core;
    private readonly SimulatedEngine _engine;
    private readonly SimulatedCibWriter _writer;
    private readonly IAddressQuorum _quorum;
    private readonly Queue<byte[]> _unread = new();
    private bool _listens = true;

    public SimulatedDaemon(ClusterWorld world, Machine machine, SimulatedNode ring)
    {
        (World, Machine, Ring) = (world, machine, ring);
        (Loop, _engine, _writer) = (new(world, ring), new(world, ring), new(this));
        Context = new AddressNode
        {
            Clock = Loop, Link = this,
            Clients = Has(ClusterMutation.StoresNoClients) ? null : machine,
        };
        Context.Changed += () => machine.FollowNeed(this);
        Agents = new SimulatedAgents(this);
        var parts = new DaemonParts(this, Loop, this, _engine, Agents, new ClusterScheduler(), Context);
        var options = parts.OptionsFor(XElement.Parse(machine.Cib), $"u{machine.Id}-{ring.Incarnation}");
        _core = new DaemonCore(parts, options with { Broken = world.Setup.BrokenRules });
        Assert.Empty(_core.Macs.Load(machine.Stations));
        (_quorum, Context.Quorum) = (Context.Quorum!, this);
        After(0, FollowNeed);
        machine.Checks.ReportTo(this);
    }

    public ClusterWorld World { get; }

    public Machine Machine { get; }

    public SimulatedLoop Loop { get; }

    public ClusterController Controller => _core.Controller;

    /// <summary>The floating IPs.</summary>
    public AddressNode Context { get; }

    public SimulatedAgents Agents { get; }

    /// <summary>How this node stands with the witness.</summary>
    public WitnessClient Witness => _core.Witness.Client;

    public Control.WitnessReport? WitnessReport => _core.Witness.Report(static id => $"n{id}");

    public Control.MembershipReport Membership => RingReport.Of(_engine, _core, Context, static (id, _) => $"n{id}");

    /// <summary>Gets the witness's responses.</summary>
    public Action<WitnessResponse> OnWitness { get; private set; } = static _ => { };

    public bool HasReachedGateway { get; set; }

    /// <summary>An operator has told it to stop.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Since when this node has had quorum; null: it has none.</summary>
    public long? QuorateSince { get; private set; }

    /// <summary>The ring node below: its core and its quorum may be looked at.</summary>
    public SimulatedNode Ring { get; }

    string? IDaemonHost.DiskProblem => _writer.Problem;

    bool IDaemonHost.IsApplyPending(string balancer) => Machine.IsApplyPending;

    bool IDaemonHost.IsOutOfDescriptors => false;

    void IDaemonHost.OnAssertionFailed(string text) => Assert.Fail(text);

    long IAddressQuorum.LeaseUntil => Has(ClusterMutation.OutlivesItsRight) ? long.MaxValue : _quorum.LeaseUntil;

    long IAddressQuorum.TakeFrom => Has(ClusterMutation.TakesTooEarly) ? long.MinValue : _quorum.TakeFrom;

    bool IAddressQuorum.RunsElsewhere(string resource) => _quorum.RunsElsewhere(resource);

    /// <summary>A calm daemon reads its heartbeats only at its own.</summary>
    public void OnHeartbeat(byte[] datagram)
    {
        _unread.Enqueue(datagram);
        if (_listens)
        {
            Read();
        }
    }

    public void Read()
    {
        while (_unread.TryDequeue(out byte[]? datagram))
        {
            Context.ReceiveHeartbeat(datagram);
        }
    }

    public void Listen(bool isAwaited)
    {
        if ((_listens = isAwaited) && _unread.Count > 0)
        {
            After(0, Read);
        }
    }

    public bool Has(ClusterMutation mutation) => World.Setup.Mutation.HasFlag(mutation);

    public void Tell(string text) => World.Tell(Machine.Name, text);

    public void After(long ms, Action action) => Loop.After(ms, action);

    public void Feed(ControllerEvent e) => _core.Feed(e);

    /// <summary>It reads its corosync.conf anew.</summary>
    public void Reload() => After(0, () => _engine.Reload());

    void IRingUser.OnView(ClusterView view) => _core.OnView(view);

    void IRingUser.OnQuorum(bool quorate) => _core.OnQuorum(quorate);

    void IRingUser.OnSilence(bool silent) => _core.OnSilence(silent);

    void IRingUser.OnMessage(uint sender, ReadOnlySpan<byte> message) => _core.OnMessage(sender, message);

    void IRingUser.OnEnd()
    {
        Loop.HasEnded = true;
        Machine.OnDaemonEnded();
    }

    ulong IDaemonHost.NewNonce() => Ring.Incarnation << 9;

    IReadOnlyDictionary<MacAddress, IPAddress[]> IDaemonHost.Interfaces() =>
        new Dictionary<MacAddress, IPAddress[]> { [Machine.Mac] = [new IPAddress([10, 0, 0, (byte)Machine.Id])] };

    void IDaemonHost.StoreStations(string text) =>
        Machine.Stations = Machine.Disk == DiskFault.None ? text : Machine.Stations;

    IWitnessLink IDaemonHost.LinkToWitness(
        string name, string key, string? authority, Action<WitnessResponse> answered, Action<string> problem)
    {
        OnWitness = answered;
        return new SimulatedWitness.Link(this);
    }

    void IDaemonHost.OnView(ClusterView view)
    {
        Tell($"sees {string.Join(' ', view.Members.Select(static m => $"n{m.NodeId}"))}"
            + (view.Quorate ? "" : ", without quorum"));
        SetQuorate(view.Quorate);
        After(0, () => Machine.Kernel.Replicate([.. Machine.Kernel.Records]));
    }

    void IDaemonHost.OnQuorum(bool quorate)
    {
        Tell(quorate ? "has quorum" : "has lost quorum");
        SetQuorate(quorate);
    }

    void IDaemonHost.BeforeEffects() => World.Events++;

    void IDaemonHost.Carry(IoEffect effect)
    {
        switch (effect)
        {
            case PersistCib p:
                _writer.Write(p);
                break;
            case LogRecord l:
                var (topic, sentence) = LogSentences.Of(l.Event);
                Tell($"{topic}: {sentence}");
                break;
            case RespondToControl a:
                World.Operator.OnAnswer(a.RequestId, a.Response);
                break;
            case not (RunAlert or StoreParameters):
                throw new InvalidOperationException($"unknown effect {effect.GetType().Name}");
        }
    }

    void IDaemonHost.AfterEffects()
    {
    }

    // Not at once: the ring node may be in the middle of a delivery.
    void IDaemonHost.Exit(int status, bool inOrder) => After(0, () => Machine.EndDaemon(inOrder));

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel level) => true;

    void ILogger.Log<TState>(
        LogLevel level, EventId id, TState state, Exception? e, Func<TState, Exception?, string> format)
    {
        string text = format(state, e);
        Tell(text);

        // The product only logs a message that it cannot read. Here all nodes run one release, so that is a fault.
        Assert.DoesNotMatch("cannot decode|cannot be read", text);
    }

    /// <summary>
    /// Sends a datagram past the ring's order: the receiver's daemon does the action, unless the way is cut.
    /// </summary>
    /// <param name="overSegment">Over the address's segment; else over the ring's network.</param>
    /// <param name="ms">Its time on the way; null: one is drawn.</param>
    private void Send(Machine to, bool overSegment, Action<SimulatedDaemon> arrive, int? ms = null)
    {
        if (overSegment ? World.Passes(Machine.Id, to.Id) : !World.Ring.IsCut(Machine.Id, to.Id))
        {
            World.After(ms ?? (1 + World.Chance.Next(2)), () => to.Daemon?.After(0, () => arrive(to.Daemon)));
        }
    }

    public void Send(ReadOnlySpan<byte> datagram)
    {
        byte[] bytes = datagram.ToArray();

        // A draw for each new client would change the scenario of every seed that the tests have kept.
        int? ms = NewClients.Is(bytes) ? 2 : null;
        foreach (var to in World.Machines)
        {
            // One copy is enough: the second is dropped unread.
            if (to != Machine && !Has(ClusterMutation.BlocksHeartbeats) && !World.DropsHeartbeats)
            {
                Send(to, World.Passes(Machine.Id, to.Id), other => other.OnHeartbeat(bytes), ms);
            }
        }
    }

    public void Ask(MacAddress mac, IPAddress address, Action<bool> answered) =>
        Send(World.Machines.Single(m => m.Mac == mac), overSegment: true, other =>
        {
            bool holds = other.Context.Holds(address);
            other.Send(Machine, overSegment: true, _ => After(0, () => answered(holds)));
        });

    private void SetQuorate(bool quorate) => QuorateSince = quorate ? QuorateSince ?? World.Now : null;

    private void FollowNeed()
    {
        Machine.FollowNeed(this);
        After(FollowMs - (World.Now % FollowMs), FollowNeed);
    }
}
