using System.Net;
using System.Text.RegularExpressions;
using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Network.Rules;

namespace Buoy.Network.Tests;

/// <summary>
/// The lease in the real kernel: what it lets through, when it ends, and what other programs notice of it.
/// These tests run alone: a child that another test forks holds a closed socket, and so its tables, until its exec.
/// </summary>
[CollectionDefinition(nameof(KernelLeaseTests), DisableParallelization = true)]
[Collection(nameof(KernelLeaseTests))]
public sealed class KernelLeaseTests
{
    private const int LongMs = 60_000;
    private static readonly IPAddress Address = IPAddress.Parse("10.9.0.20"), Six = IPAddress.Parse("fd09::20");

    [Fact]
    public void Rules_WithoutLease_KernelAnswersNobody() => Run(t =>
    {
        var lease = t.Open(Address);
        Assert.False(Answers());
        lease.PlaceTicket(LongMs);
        Assert.False(Answers());
        Assert.True(lease.Activate(LongMs));
        Assert.True(Answers(LongMs));
        lease.Drop(drains: false);
        Assert.False(lease.Renew(LongMs, long.MaxValue));
        Assert.False(Answers());
        lease.Close();
        Assert.True(Answers(LongMs));
        lease.Leave();
        t.Settle();
        Assert.Empty(NetNamespace.Nft("list ruleset"));
    });

    [Fact]
    public void Rules_OfAnAddressThatServes_LetItAnswerForALease() => Run(t =>
    {
        var lease = t.Open(Address, 2 * LongMs);
        Assert.True(Answers(LongMs));
        lease.Drop(drains: false);
        Assert.False(Answers());
    });

    [Fact]
    public void Lease_WithADeadline_EndsThen_AndNoRenewalRevivesIt() => Run(t =>
    {
        var lease = t.Take(Address);
        long until = EventLoop.Now + 900;
        Assert.True(lease.Renew(LongMs, until));
        Until(until + AddressTimes.MarginMs);
        Assert.False(Answers());
        Assert.False(lease.Renew(LongMs, long.MaxValue));
        Assert.False(lease.Renew(LongMs, EventLoop.Now + LongMs));
        Assert.False(Answers());
    });

    [Fact]
    public void Renewal_OfADaemonThatFrozeAfterItsTicket_AddsNothing() => Run(t =>
    {
        var (commands, key) = (t.Rules.Commands, Address.GetAddressBytes());
        t.Take(Address, AddressTimes.TicketMs);
        byte[]? ticket = commands.PlaceTicket(key, AddressTimes.GlanceMs);
        Until(EventLoop.Now + AddressTimes.MarginMs);
        commands.Send(LeaseCommand.NeedsLease | LeaseCommand.NeedsTicket, LeaseCommands.StepOf(LongMs), key, ticket);
        Assert.InRange(commands.Left(key) ?? 0, 0, AddressTimes.TicketMs);
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Renewal_BeforeTheEnd_Prolongs() => Run(t =>
    {
        var lease = t.Take(Address, 1000);
        Assert.True(lease.Renew(LongMs, long.MaxValue));
        Until(EventLoop.Now + 1100);
        Assert.True(Answers(LongMs));
    });

    [Fact]
    public void Grant_WithoutOrAfterTheTicket_IsRefused() => Run(t =>
    {
        var lease = t.Open(Address);
        Assert.False(lease.Activate(LongMs));
        lease.PlaceTicket(20);
        Until(EventLoop.Now + 60);
        Assert.False(lease.Activate(LongMs));
        Assert.False(Answers());
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void LastNode_WithoutItsLease_AnswersUntilAnotherProbesOrAnnounces(bool probes) => Run(t =>
    {
        t.IsAlone = true;
        _ = t.Take(Address).Renew(20, long.MaxValue);
        Until(EventLoop.Now + 60);
        using var asker = new AddressAsker(Address);
        var client = IPAddress.Parse("10.9.0.77");
        Assert.True(asker.Answers(LongMs, client));
        Assert.False(asker.Answers(from: probes ? null : Address));
        Assert.False(asker.Answers(from: client));
    });

    [Fact]
    public void ManyAddresses_NeedNoMoreChains_AndNoTransactionForATakeover() => Run(t =>
    {
        t.Drain(t.Open(Address));
        int chains = Regex.Count(NetNamespace.Nft("list ruleset"), "chain ");
        var leases = Enumerable.Range(30, 200).Select(n => t.Add(IPAddress.Parse($"10.9.0.{n}"))).ToList();
        t.Drain([.. leases]);
        Assert.Equal(chains, Regex.Count(NetNamespace.Nft("list ruleset"), "chain "));
        uint generation = t.Rules.Reader.Generation;
        Assert.All(leases, lease =>
        {
            lease.Open(drains: false, 0);
            lease.Set(LeaseState.Held, true);
            lease.PlaceTicket(LongMs);
            Assert.True(lease.Activate(LongMs) && lease.Renew(LongMs, EventLoop.Now + LongMs));
            lease.Drop(drains: true);
            lease.Close();
        });
        t.Settle();
        Assert.Equal(generation, t.Rules.Reader.Generation);
    });

    [Theory]
    [InlineData("flush ruleset")]
    [InlineData("flush table arp buoy")]
    [InlineData("flush set ip buoy guarded")]
    [InlineData("insert rule arp buoy in drop")]
    public void Rules_ThatAnotherProgramChanges_AreRestoredWithTheirLease(string change) => Run(t =>
    {
        var lease = t.Take(Address);
        NetNamespace.Nft(change);
        Assert.True(lease.Renew(LongMs, long.MaxValue));
        t.Loop.Until(() => t.Rules.IsSettled && t.Rules.Commands.AreWhole(true) && t.Rules.Commands.IsGuarded(Address));
        Assert.True(lease.Renew(LongMs, long.MaxValue));
        Assert.True(Answers(LongMs));
        lease.Drop(drains: false);
        Assert.False(Answers());
    });

    [Theory]
    [InlineData(false, "flush ruleset\n")]
    [InlineData(false, "")]
    [InlineData(true, "flush ruleset\n")]
    public void SavedRuleset_Loads_AndGivesNoLease(bool drains, string start) => Run(t =>
    {
        KernelLease[] leases = [t.Take(Address), t.Take(Six)];
        t.Drain(drains ? leases : []);
        string file = Path.GetTempFileName(), tables = NetNamespace.Nft("list tables");
        File.WriteAllText(file, start + NetNamespace.Nft("list ruleset"));
        leases[0].Drop(drains);

        // At a boot the interface may not exist yet.
        NetNamespace.Run(() =>
        {
            NetNamespace.Ip(drains ? "link show" : "link del v0");
            NetNamespace.Nft($"-f {file}");
        });
        NetNamespace.Nft($"-f {file}");
        t.Loop.Until(() => t.Restored == 2 && t.Rules.IsSettled);
        Assert.False(Answers());
        Assert.Equal(tables.Split('\n').Order(), NetNamespace.Nft("list tables").Split('\n').Order());
        File.Delete(file);
    });

    [Fact]
    public void SavedRuleset_WithoutADaemon_DoesNotSilenceAnAddressThatServes() => Run(t =>
    {
        var lease = t.Take(Address);
        lease.Drop(drains: false);
        string saved = NetNamespace.Nft("list ruleset"), file = Path.GetTempFileName();
        Assert.False(Answers());
        lease.Close();
        File.WriteAllText(file, "flush ruleset\n" + saved);
        NetNamespace.Nft($"-f {file}");
        File.Delete(file);
        Assert.True(Answers(LongMs));
        Assert.False(t.Rules.HasLeft(Address));
    });

    [Fact]
    public void Commands_ThatAFilterDrops_LeaveTheAddressToItsInterface() => Run(t =>
    {
        var lease = t.Open(Address);
        NetNamespace.Nft("table netdev x { chain c { type filter hook ingress device lo priority 0; drop; }; }");
        lease.PlaceTicket(LongMs);
        Assert.True(lease.HasFailed);
        Assert.True(lease.Activate(LongMs));
        t.Settle();
        Assert.True(Answers(LongMs));
        lease.Drop(drains: false);
        Assert.False(t.HasAddress);
    });

    [Fact]
    public void PreviousDaemonsRules_StayUntilTheirAddressIsKnown() => Run(t =>
    {
        using (var killed = new Daemon())
        {
            killed.Drain(killed.Open(Address));
        }

        using var next = new Daemon();
        var lease = next.Add(Six);
        next.Settle();
        Assert.False(Answers());
        Assert.True(next.Rules.HasLeft(Address));
        next.Rules.RemoveLeft("vip", Address);
        lease.Leave();
        next.Settle();
        Assert.Empty(NetNamespace.Nft("list ruleset"));
    });

    private static void Run(Action<Daemon> body) => NetNamespace.Run(() =>
    {
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        using var daemon = new Daemon();
        body(daemon);
    });

    /// <summary>The kernel's timeouts are nothing that a loop could wait for.</summary>
    private static void Until(long time) => SpinWait.SpinUntil(() => EventLoop.Now > time);

    private static bool Answers(int patienceMs = 50)
    {
        using var asker = new AddressAsker(Address);
        return asker.Answers(patienceMs);
    }

    private sealed class Daemon : IDisposable, ILeaseOwner, IForwardingOwner
    {
        public Daemon()
        {
            using var stack = new NetworkStack();
            (Rules, Link) = (new(Loop), stack.Link("v0")!);
            Assert.Null(Rules.Problem(Address));
        }

        public EventLoop Loop { get; } = new();

        public Ruleset Rules { get; }

        public LinkInfo Link { get; }

        public IEnumerable<MacAddress> Peers => [new(2)];

        public IEnumerable<int> Entrances => [LocalRules.LoopbackIndex];

        public (int First, int Last)? OwnPorts => Environment.OSVersion.Version < new Version(6, 11) ? (1, 2) : null;

        public bool IsAlone { get; set; }

        public bool HasAddress { get; private set; }

        public int Restored { get; private set; }

        /// <summary>With every kind of rule.</summary>
        public KernelLease Add(IPAddress address)
        {
            var own = IPAddress.Parse(address.IsIPv4() ? "10.9.0.2" : "fd09::2");
            return new(Rules, new(address, 1)
            {
                Own = own,
                Local = new(own, Link.Index, "v0", 1500)
                {
                    DropsSpoofed = own.IsIPv4(), Masquerades = true, Router = own,
                },
                Tunnel = new(1500, new HashSet<IPAddress> { own }),
                PortMaps = [new(6443, 6442)],
            }, this);
        }

        public KernelLease Open(IPAddress address, int leaseMs = 0)
        {
            var lease = Add(address);
            Settle();
            lease.Open(drains: false, leaseMs);
            return lease;
        }

        public KernelLease Take(IPAddress address, int ms = LongMs)
        {
            var lease = Open(address);
            lease.PlaceTicket(LongMs);
            Assert.True(lease.Activate(ms));
            return lease;
        }

        public void Drain(params KernelLease[] leases)
        {
            Array.ForEach(leases, l => new KernelForwarding(Rules, "vip", l.Rules.Address, this)
                .Apply(new ForwardPlan(new(2), 2, IsActive: true, [])));
            Settle();
        }

        public void Settle() => Loop.Until(() => Rules.IsSettled);

        public void ReadFlows(Action<IReadOnlyList<FlowKey>> read) => read([new(1, 2, 3)]);

        public void OnForwarding(string? error) => Assert.Null(error);

        public void SetAddress(bool isThere) => HasAddress = isThere;

        public void OnRulesRestored() => Restored++;

        public void OnRulesFailed(string why) => Assert.Contains("a filter on lo", why);

        public void Dispose()
        {
            Rules.Dispose();
            Loop.Dispose();
        }
    }
}
