using System.Buffers.Binary;
using System.Net;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.Nft;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>What a <see cref="KernelForwarding"/> needs of its floating IP.</summary>
internal interface IForwardingOwner
{
    LinkInfo Link { get; }

    /// <summary>The interface that leads to the other nodes.</summary>
    int Exit => Link.Index;

    /// <summary>Further interfaces at which clients' packets may come in.</summary>
    IEnumerable<int> Entrances => [];

    /// <summary>
    /// The ports from which this node connects to servers as the floating IP, or null if it may use any.
    /// </summary>
    (int First, int Last)? OwnPorts => null;

    /// <inheritdoc cref="DrainRules.SeesOwnSyns"/>
    bool SeesOwnSyns => false;

    /// <summary>All other nodes: any of them may send a probe.</summary>
    IEnumerable<MacAddress> Peers { get; }

    /// <summary>Calls back, now or later, with the address's connections.</summary>
    void ReadFlows(Action<IReadOnlyList<FlowKey>> read);

    /// <summary>Called when <see cref="KernelForwarding.IsSettled"/> may have changed.</summary>
    void OnForwarding(string? error);
}

/// <summary>
/// Maintains the <see cref="DrainRules"/> of one floating IP, and probes those of other nodes. A set of connections is
/// built in three steps: it learns new connections, it is filled with those that began earlier, and then the rule
/// begins to use it.
/// </summary>
internal sealed class KernelForwarding(Ruleset ruleset, string resource, IPAddress address, IForwardingOwner owner)
{
    /// <summary>The source of a probe for a node that has named no client (RFC 5737, RFC 3849).</summary>
    private static readonly IPAddress Nobody4 = IPAddress.Parse("192.0.2.1"), Nobody6 = IPAddress.Parse("2001:db8::1");

    private static int _sets;
    private readonly Dictionary<MacAddress, long> _askedAt = [];
    private ForwardPlan? _plan, _drain;
    private string? _here, _next;
    private bool _isWritten = true, _hasFailed;

    /// <summary>Null if there is no forwarding plan.</summary>
    public DrainRules? Rules { get; private set; }

    /// <summary>Whether the kernel has applied the plan, or has refused it.</summary>
    public bool IsSettled => _hasFailed || (_isWritten && (Rules is null || _here is not null));

    /// <inheritdoc cref="IAddressKernel.PrepareForwarding"/>
    public bool Prepare(ForwardPlan? drain)
    {
        if (drain != _drain)
        {
            bool begins = _drain is null;
            _drain = drain;
            Write(refills: begins);
        }

        return drain is null || _hasFailed || (_isWritten && _next is null);
    }

    /// <summary>
    /// Installs a plan, or removes the rule if the plan is null. It also picks up changes of the interface.
    /// </summary>
    public void Apply(ForwardPlan? plan)
    {
        // A stale set of connections stays in use until a new one is ready. The new set drops the connections whose
        // close went unnoticed.
        bool isStale = _drain is null && plan is not null && _plan is not null
            && (plan.IsActive, plan.Filling) != (_plan.IsActive, _plan.Filling);
        if (_here is null && plan is { HasNoConnections: true })
        {
            _here = NewSet();
        }

        _plan = plan;
        Write(isStale);
    }

    public void OnWritten(RuleResult result)
    {
        if (result.WasRemoved || (_hasFailed && result.Error is null))
        {
            _here = null;
            _next = null;
            _hasFailed = false;
            Write(refills: true);
            owner.OnForwarding(null);
        }
        else if (result.Error is not null && !_hasFailed)
        {
            // After a failed write, connections may be missing from the set.
            _here = null;
            _next = null;
            _hasFailed = true;
            Write(refills: false);
            owner.OnForwarding(result.Error);
        }
    }

    /// <summary>
    /// Returns whether a probe has come back from a node since the last call. While the rule is not ready, it returns
    /// true.
    /// </summary>
    public bool HasReturned(MacAddress from)
    {
        const int grainMs = 10;
        long now = EventLoop.Now, since = _askedAt.GetValueOrDefault(from, now);
        _askedAt[from] = now;
        return (!_hasFailed && _here is null) || ForwardRules.ReturnedMs - ruleset.Reader.Find(ruleset.DrainTable,
            ForwardRules.Returned(address.IsIPv4()), [.. address.GetAddressBytes(), .. from.ToBytes(), 0, 0])
            <= EventLoop.Now - since + grainMs;
    }

    /// <summary>
    /// Builds a probe: a TCP segment as a client of the other node would send it, with its IP header.
    /// </summary>
    public byte[] Probe(FlowKey? sample)
    {
        // The probe starts with a TTL of 2, because it must come back with a TTL of 1 even from a node that can only
        // decrement the TTL.
        const int segmentBytes = 20, discardPort = 9, hops = 2;
        byte[] to = address.GetAddressBytes();
        bool v4 = to.Length == 4;
        byte[] from = (sample?.Address(v4) ?? (v4 ? Nobody4 : Nobody6)).GetAddressBytes();
        byte[] segment = [0, discardPort, 0, 0, .. ForwardRules.ProbeNumbers, 0x50, 0x10, 0, 0, 0, 0, 0, 0];
        BinaryPrimitives.WriteUInt16BigEndian(segment.AsSpan(2), sample?.Port ?? discardPort);
        BinaryPrimitives.WriteUInt16BigEndian(
            segment.AsSpan(16), IpPacket.Checksum([.. from, .. to, 0, NftField.Tcp, 0, segmentBytes, .. segment]));
        return IpPacket.Of(from, to, NftField.Tcp, hops, segment);
    }

    private void Write(bool refills)
    {
        if ((_plan ?? _drain) is not { } plan)
        {
            if (ruleset.Drains.Remove(this))
            {
                ruleset.Change();
            }

            Rules = null;
            _here = null;
            _next = null;
            _isWritten = true;
            _hasFailed = false;
            return;
        }

        if (!_hasFailed && (refills || (_here ?? _next) is null))
        {
            string set = NewSet();
            _next = set;
            ruleset.Change(() => owner.ReadFlows(flows => Fill(set, flows)));
        }

        int[] entrances = [.. owner.Entrances.Prepend(owner.Link.Index)];
        var forward = new ForwardRules(address.IsIPv4(), _here,
            plan with { Probed = [], Filling = 0, HasNoConnections = false }, MacAddress.From(owner.Link.Mac),
            owner.Exit, entrances.Contains(LocalRules.LoopbackIndex));
        if (Rules is null)
        {
            ruleset.Drains.Add(this);
        }

        _isWritten &= forward == Rules?.Forward;
        Rules = new(address, entrances, owner.OwnPorts, [.. ((string?[])[_here, _next]).OfType<string>()],
            [.. owner.Peers.Concat(plan.Probed).Append(plan.Next ?? default).Except([default])], forward)
        {
            SeesOwnSyns = owner.SeesOwnSyns,
        };

        // Remove a previous daemon's forwarding rule only once this daemon's rule has its set of connections.
        if (_here is not null)
        {
            ruleset.Replace(resource, address);
        }

        ruleset.Change(() =>
        {
            _isWritten |= ReferenceEquals(forward, Rules?.Forward);
            owner.OnForwarding(null);
        });
    }

    private void Fill(string set, IReadOnlyList<FlowKey> flows)
    {
        if (_next == set)
        {
            ruleset.AddFlows(set, address, flows);
            _here = set;
            _next = null;
            Write(refills: false);
        }
    }

    /// <summary>
    /// Returns the name of a set that has no connection of this floating IP. Floating IPs that move together get the
    /// same set.
    /// </summary>
    private string NewSet()
    {
        string set = ruleset.FlowSets
            .FirstOrDefault(s => s.Value.First().IsIPv4() == address.IsIPv4() && s.Value.Add(address)).Key
            ?? $"here-{Interlocked.Increment(ref _sets)}";
        _ = ruleset.FlowSets.TryAdd(set, [address]);
        return set;
    }
}
