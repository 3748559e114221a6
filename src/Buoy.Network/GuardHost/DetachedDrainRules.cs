using System.Net;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Maintains the rules of a floating IP that drains without a daemon. If a firewall removes them, they are installed
/// again, so that the address stays muted and the active node's probes come back.
/// </summary>
public sealed class DetachedDrainRules : IDisposable, ILeaseOwner, IForwardingOwner
{
    private readonly Ruleset _ruleset;
    private readonly KernelLease _lease;
    private readonly KernelForwarding _forwarding;
    private readonly NetworkStack _stack;
    private readonly SocketTable _sockets;
    private readonly string _resource;
    private readonly IPAddress _address;

    public DetachedDrainRules(
        EventLoop loop, NetworkStack stack, SocketTable sockets, string resource, IPAddress address, LinkInfo link)
    {
        _ruleset = new(loop, adopts: true);
        _stack = stack;
        _sockets = sockets;
        _resource = resource;
        _address = address;
        Link = link;
        var rules = new AddressRules(address) { Own = stack.OwnAddress(address, link.Index) };
        if (rules is { IsV4: true, Own: { } own } && _ruleset.Trials.HasLocal(v4: true))
        {
            var router = Tunnel.Find(stack, resource) is null ? null : stack.DefaultRoute(own.AddressFamily)?.Gateway;
            var local = new LocalRules(own, link.Index, link.Name, link.Mtu)
            {
                Router = router,
                MutedRouter = router,
                DropsSpoofed = _ruleset.AcceptLocal.Claim(link.Index, link.Name, turnsOn: false),
            };
            rules = rules with { Local = local };
        }

        _lease = new(_ruleset, rules, this);
        _forwarding = new(_ruleset, resource, address, this);
        _lease.Open(drains: true, 0);
        _lease.Set(LeaseState.Forwards, true);
    }

    public LinkInfo Link { get; }

    bool ILeaseOwner.IsAlone => false;

    int IForwardingOwner.Exit => (Tunnel.Find(_stack, _resource) ?? Link).Index;

    (int First, int Last)? IForwardingOwner.OwnPorts => (0, ushort.MaxValue);

    IEnumerable<MacAddress> IForwardingOwner.Peers => NextHops.Entries(_stack).Select(static n => n.Station);

    /// <summary>Removes the rules when the drain is over.</summary>
    public void End()
    {
        _forwarding.Apply(null);
        _lease.Close();
        _lease.Leave();
        _ruleset.RemoveLeft(_resource, _address);
        _ruleset.RestoreAcceptLocal();
    }

    public void Dispose() => _ruleset.Dispose();

    void ILeaseOwner.OnRulesRestored() => _forwarding.Apply(new ForwardPlan(null, 1, IsActive: false, []));

    void IForwardingOwner.ReadFlows(Action<IReadOnlyList<FlowKey>> read) => read(_sockets.Flows(_address).All);

    void ILeaseOwner.SetAddress(bool isThere) => _stack.KeepLocal(_address, Link.Index);

    void ILeaseOwner.OnRulesFailed(string why) => Console.Error.WriteLine(why);

    void IForwardingOwner.OnForwarding(string? error) => Console.Error.Write(error);
}
