using System.Globalization;
using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Network;
using Buoy.Network.Floating;
using Buoy.Service;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller.NodeHealth;

/// <summary>
/// Keeps a node that has just returned from taking clients from a node that serves. A wait begins when the daemon
/// starts and while the node is in standby. A floating IP also waits when a check that counts against the node passes
/// again, and while its notify scripts run. <see cref="ImpairmentPublisher"/> reports the waits to the DC. fitness.md,
/// "A node that returns", has the rules. No I/O.
/// </summary>
/// <param name="isApplyPending">Whether this node has yet to install a balancer's applied files.</param>
/// <param name="warn">Logs a failed assertion.</param>
internal sealed class FailbackReadiness(
    ClusterController controller, AddressNode node, IAgentExecutor executor, Func<string, bool> isApplyPending,
    Action<string> warn)
{
    /// <summary>The other nodes report only closed ports, and take up to this long to find one.</summary>
    private const int PortCheckMs = 4000;

    /// <summary>The balancers and floating IPs that are not <see cref="Phase.Ready"/>.</summary>
    private readonly Dictionary<string, State> _states = [];

    /// <summary>For each floating IP, the checks that count against this node.</summary>
    private readonly Dictionary<string, List<string>> _failing = [];
    private readonly Assertions _assertions = new(() => $"the return of {controller.NodeName}", node.Counting(warn));
    private List<Preemption> _preemptions = [];
    private ILookup<string, string>? _addressesOf;
    private CibVersion? _configured;
    private bool _hasMetOthers, _hasSeenActive;

    private enum Phase
    {
        /// <summary>This node may take the resource's clients.</summary>
        Ready,

        /// <summary>
        /// The resource waits, and its delay does not run: the node is alone or in standby, or the balancer has an
        /// apply pending or has yet to listen.
        /// </summary>
        Blocked,

        /// <summary>The resource waits for its delay, and then for its checks or scripts.</summary>
        Delayed,

        /// <summary>
        /// A floating IP would wait, but no other node has it. Ending a wait makes the cluster busy, and this phase
        /// keeps that from starting the next wait.
        /// </summary>
        Unrivalled,
    }

    /// <summary>The ids of the balancers and floating IPs that wait.</summary>
    public IEnumerable<string> Waiting => _states.Where(static s => s.Value.Waits).Select(static s => s.Key);

    /// <summary>The floating IPs that do not wait now, but will as soon as one of these checks passes again.</summary>
    public IEnumerable<KeyValuePair<string, List<string>>> OnlyFailing =>
        _failing.Where(f => f.Value.Count > 0 && !StateOf(f.Key).Waits);

    private bool IsAlone => node.Nodes.Count < 2;

    private bool CanServeWithOthers => !IsAlone && node.Denied is null;

    /// <summary>Called after each change of the CIB, and once a second.</summary>
    public void Update()
    {
        // Before this node has first joined others, its CIB may be outdated, or empty if the node is new.
        bool isStart = !_hasMetOthers;
        _hasMetOthers |= !IsAlone;
        ReadConfiguration();
        bool isInStandby = node.Plans.Values.Any(static p => p.IsBarred)
            && new BannedNodes(controller.Cib).IsInStandby(controller.NodeName);

        // A new attribute would abort the transition that moves the floating IPs away.
        bool beginsWaits = isStart || (isInStandby && controller.Idle);
        foreach (var addresses in _addressesOf!)
        {
            Enter(addresses.Key, NextOfBalancer(addresses.Key, [.. addresses], beginsWaits, isInStandby));
        }

        foreach (var preemption in _preemptions)
        {
            bool hasRecovered = UpdateFailing(preemption);
            Enter(preemption.Address, NextOfAddress(preemption, beginsWaits, hasRecovered, isInStandby));
        }

        // A delay is for watching the other nodes serve, so it cannot run while this node is alone or in standby.
        bool isAnyDelayed = _states.Values.Any(static s => s.Phase == Phase.Delayed);
        _assertions.That(!isAnyDelayed || !(IsAlone || isInStandby));
    }

    private void ReadConfiguration()
    {
        var version = controller.Version with { NumUpdates = 0 };
        if (version == _configured)
        {
            return;
        }

        _configured = version;
        _preemptions = Preemption.Of(controller.Cib, new CibResources(controller.Cib));
        _addressesOf = node.Plans.Where(static p => p.Value is { MovesToHealthiest: true, Balancer: not null })
            .ToLookup(static p => p.Value.Balancer!, static p => p.Key);
        var known = _addressesOf.Select(static a => a.Key).Concat(_preemptions.Select(static p => p.Address));
        foreach (string deleted in Waiting.Union(_failing.Keys).Except(known).ToList())
        {
            _failing.Remove(deleted);
            _states.Remove(deleted);
        }
    }

    private State StateOf(string resource) => _states.GetValueOrDefault(resource, new(Phase.Ready));

    private void Enter(string resource, State next)
    {
        _assertions.That((next.Phase == Phase.Delayed) == (next.DelayedSince <= node.Clock.Now));
        if (next.Phase == Phase.Ready)
        {
            _states.Remove(resource);
            return;
        }

        _states[resource] = next;
    }

    private State NextOfBalancer(string balancer, List<string> addresses, bool beginsWaits, bool isInStandby)
    {
        var state = StateOf(balancer);
        if (!beginsWaits && !state.Waits)
        {
            return new(Phase.Ready);
        }

        var active = ActiveNodes(addresses);
        _hasSeenActive |= active.Count > 0;
        if (isInStandby)
        {
            return new(Phase.Blocked);
        }

        // A failover is no cold start: a third node may be ready, and a changed attribute would abort the transition.
        bool isColdStart = !_hasSeenActive && CanServeWithOthers;
        if (isColdStart || addresses.Exists(IsActiveHere))
        {
            return new(Phase.Ready);
        }

        bool listens = node.Balancers?.Obstacle(balancer) is null;
        bool hasYetToListen = !listens && state.Phase != Phase.Delayed;
        if (IsAlone || isApplyPending(balancer) || hasYetToListen)
        {
            return new(Phase.Blocked);
        }

        long since = state.DelayedSince ?? node.Clock.Now;
        bool isReady = listens && node.Clock.Now - since >= PortCheckMs
            && node.Health.PassesChecks(balancer, addresses, active);
        return isReady ? new(Phase.Ready) : new(Phase.Delayed, since);
    }

    /// <summary>Reads the checks that count against this node. Returns whether one has just passed again.</summary>
    private bool UpdateFailing(Preemption preemption)
    {
        var failing = preemption.Failing(controller.Cib, controller.NodeName);
        bool hasRecovered = _failing.GetValueOrDefault(preemption.Address, []).Except(failing).Any();
        _failing[preemption.Address] = failing;
        return hasRecovered;
    }

    private State NextOfAddress(Preemption preemption, bool beginsWaits, bool hasRecovered, bool isInStandby)
    {
        string address = preemption.Address;
        var state = StateOf(address);

        // The default is the token timeout, which a conversion from keepalived sets to keepalived's wait for three
        // advertisements.
        long delayMs = Interval.Parse(preemption.DelayOn(controller.NodeName), 1000) ?? node.TokenMs;
        bool areScriptsDone = preemption.Scripts.All(id => executor.HasBeenPassive(id, delayMs));
        bool hasReasonToWait = beginsWaits || hasRecovered || !areScriptsDone || state.Waits;
        if (!hasReasonToWait)
        {
            return new(Phase.Ready);
        }

        if (isInStandby)
        {
            return new(Phase.Blocked);
        }

        // While the cluster is busy, a floating IP that runs nowhere may be on its way to another node.
        bool isSettled = state.Phase == Phase.Unrivalled || controller.Idle;
        bool hasNoRival = IsActiveHere(address) || (CanServeWithOthers && ActiveNodes([address]).Count == 0);
        if (isSettled && hasNoRival)
        {
            return new(Phase.Unrivalled);
        }

        if (IsAlone)
        {
            return new(Phase.Blocked);
        }

        // Each recovery starts the delay again.
        long since = hasRecovered ? node.Clock.Now : state.DelayedSince ?? node.Clock.Now;
        bool isReady = areScriptsDone && node.Clock.Now - since >= delayMs;
        return isReady ? new(Phase.Ready) : new(Phase.Delayed, since);
    }

    private bool IsActiveHere(string address) => node.Find(address) is { AnswersArp: true, Machine.IsStarted: true };

    /// <summary>The other members that have one of these floating IPs, also by an early takeover.</summary>
    private List<uint> ActiveNodes(List<string> addresses) =>
    [
        .. from state in controller.Cib.Elements("status").Elements("node_state")
           join id in node.Nodes on state.Id equals id.ToString(CultureInfo.InvariantCulture)
           where id != node.Node && addresses.Exists(a => node.ServerOf(a) == id || LrmHistory.RanLast(state, a))
           select id,
    ];

    /// <param name="DelayedSince">When the delay began to run, or null in the other phases.</param>
    private readonly record struct State(Phase Phase, long? DelayedSince = null)
    {
        public bool Waits => Phase is Phase.Blocked or Phase.Delayed;
    }
}
