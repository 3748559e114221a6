using System.Globalization;
using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Network.Floating;
using Buoy.Service;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller.NodeHealth;

/// <summary>
/// Finds the resources for which this node is not yet ready to take clients from a node that serves. fitness.md,
/// "A node that returns", has the rules. No I/O.
/// </summary>
/// <param name="isApplyPending">Whether this node has yet to install a balancer's applied files.</param>
internal sealed class FailbackReadiness(
    ClusterController controller, AddressNode node, IAgentExecutor executor, Func<string, bool> isApplyPending)
{
    /// <summary>The other nodes report only closed ports, and take up to this long to find one.</summary>
    private const int PortCheckMs = 4000;

    /// <summary>
    /// The resources that wait, each with the time since which only its delay has held it back. The time is null while
    /// something else does.
    /// </summary>
    private readonly Dictionary<string, long?> _waiting = [];

    /// <summary>
    /// The floating IPs whose wait has ended because no other node has them. Ending a wait makes the cluster busy, and
    /// that must not start the next wait.
    /// </summary>
    private readonly HashSet<string> _unrivalled = [];
    private readonly Dictionary<string, List<string>> _failing = [];
    private List<Preemption> _preemptions = [];
    private ILookup<string, string>? _addressesOf;
    private CibVersion? _configured;
    private bool _hasMetOthers, _hasSeenActive;

    /// <summary>The ids of the balancers and floating IPs that wait.</summary>
    public IEnumerable<string> Waiting => _waiting.Keys;

    /// <summary>The floating IPs that do not wait now, but will as soon as one of these checks passes again.</summary>
    public IEnumerable<KeyValuePair<string, List<string>>> OnlyFailing =>
        _failing.Where(f => f.Value.Count > 0 && !_waiting.ContainsKey(f.Key));

    private bool CanServeWithOthers => node is { Nodes.Count: > 1, Denied: null };

    /// <summary>Called after each change of the CIB, and once a second.</summary>
    public void Update()
    {
        // Before this node has first joined others, its CIB may be outdated, or empty if the node is new.
        bool isStart = !_hasMetOthers;
        _hasMetOthers |= node.Nodes.Count > 1;
        ReadConfiguration();
        bool isInStandby = node.Plans.Values.Any(static p => p.IsBarred)
            && new BannedNodes(controller.Cib).IsInStandby(controller.NodeName);

        // A new attribute would abort the transition that moves the floating IPs away.
        bool begins = isStart || (isInStandby && controller.Idle);
        foreach (var addresses in _addressesOf!)
        {
            UpdateBalancer(addresses.Key, [.. addresses], begins, isInStandby);
        }

        foreach (var preemption in _preemptions)
        {
            UpdateAddress(preemption, begins, isInStandby);
        }
    }

    /// <summary>Whether another member has a floating IP of this balancer.</summary>
    public bool IsActive(string balancer, uint member) => ActiveNodes(
        [.. node.Plans.Where(p => p.Value.Balancer == balancer).Select(static p => p.Key)]).Contains(member);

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
        foreach (string deleted in _waiting.Keys.Union(_failing.Keys).Except(known).ToList())
        {
            _failing.Remove(deleted);
            _waiting.Remove(deleted);
        }
    }

    private void UpdateBalancer(string balancer, List<string> addresses, bool begins, bool isInStandby)
    {
        if (!begins && !_waiting.ContainsKey(balancer))
        {
            return;
        }

        bool isUnprepared = isInStandby || node.Nodes.Count < 2 || isApplyPending(balancer);
        bool listens = node.Balancers?.Obstacle(balancer) is null;
        long? since = null;
        if (!isUnprepared)
        {
            since = _waiting.GetValueOrDefault(balancer) ?? (listens ? node.Clock.Now : null);
        }

        _waiting[balancer] = since;
        var active = ActiveNodes(addresses);
        _hasSeenActive |= active.Count > 0;
        bool isReady = listens && node.Clock.Now - since >= PortCheckMs
            && node.Health.PassesChecks(balancer, addresses, active);

        // A failover is no cold start: a third node may be ready, and a changed attribute would abort the transition.
        bool isColdStart = !_hasSeenActive && CanServeWithOthers;
        if (isReady || (!isInStandby && (isColdStart || addresses.Exists(IsActiveHere))))
        {
            _waiting.Remove(balancer);
        }
    }

    private void UpdateAddress(Preemption preemption, bool begins, bool isInStandby)
    {
        string address = preemption.Address;

        // The default is the token timeout, which a conversion from keepalived sets to keepalived's wait for three
        // advertisements.
        long delayMs = Interval.Parse(preemption.DelayOn(controller.NodeName), 1000) ?? node.TokenMs;
        var failing = preemption.Failing(controller.Cib, controller.NodeName);
        bool hasRecovered = _failing.GetValueOrDefault(address, []).Except(failing).Any();
        _failing[address] = failing;
        bool areScriptsDone = preemption.Scripts.All(id => executor.HasBeenPassive(id, delayMs));
        if (!begins && !hasRecovered && areScriptsDone && !_waiting.ContainsKey(address))
        {
            _unrivalled.Remove(address);
            return;
        }

        long? began = hasRecovered ? null : _waiting.GetValueOrDefault(address);
        long? since = isInStandby || node.Nodes.Count < 2 ? null : began ?? node.Clock.Now;
        _waiting[address] = since;
        bool isReady = areScriptsDone && node.Clock.Now - since >= delayMs;

        // While the cluster is busy, a floating IP that runs nowhere may be on its way to another node.
        bool isSettled = _unrivalled.Remove(address) || controller.Idle;
        bool hasNoRival = IsActiveHere(address) || (CanServeWithOthers && ActiveNodes([address]).Count == 0);
        if (!isInStandby && isSettled && hasNoRival)
        {
            _unrivalled.Add(address);
        }

        if (isReady || _unrivalled.Contains(address))
        {
            _waiting.Remove(address);
        }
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
}
