using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Tests;

namespace Buoy.Network.Tests;

/// <summary>A guard in the real kernel, while others change what it stands on: the firewall, the link.</summary>
public sealed class AddressGuardHostTests
{
    private static readonly IPAddress Vip = IPAddress.Parse("10.9.0.20");

    [Fact]
    public void FirewallReloaded_HolderGoesOnAndSaysWhy() => Run(Vip, t =>
    {
        t.Take();
        NetNamespace.FlushRules();
        t.Loop.Until(() => t.Notices.Count > 0);
        Assert.Equal([GuardNotice.RulesRestored], t.Notices.Distinct());
        Assert.True(t.Guard.IsHolder);
        Assert.Equal(["vip"], t.Session.Resources());
        using var asker = new AddressAsker(Vip);
        Assert.True(asker.Answers(patienceMs: 60_000));
    });

    [Fact]
    public void FirewallReloaded_WhileOldConnectionsDrain_TheAddressStaysSilent() => Run(Vip, t =>
    {
        t.Take();
        t.Stack.KeepLocal(Vip, t.Stack.Link("v0")!.Index);
        t.Guard.Tell(new DrainAsked(60_000));
        using var asker = new AddressAsker(Vip);
        Assert.False(asker.Answers());
        NetNamespace.FlushRules();
        t.Loop.Until(() => t.Notices.Count > 0);
        Assert.False(asker.Answers());
    });

    [Fact]
    public void LinkAddressChanged_IsAnnouncedWithTheNewOne() => Run(Vip, t =>
    {
        t.Take();
        NetNamespace.Ip("link set v0 address 02:00:00:00:99:01");
        t.Guard.SetLink(t.Stack.Link("v0")!);
        Assert.Equal("02:00:00:00:99:01", AddressProbeHost.MacText(ArpPacket.Read(t.Announced[^1])!.SenderMac));
    });

    [Fact]
    public void IPv6_JoinsTheGroupOfTheAddressBeforeItAsks() => Run(IPAddress.Parse("fd09::77:20"), t =>
    {
        using var watch = t.Guard;
        Assert.Contains("ff0200000000000000000001ff770020", File.ReadAllText("/proc/thread-self/net/igmp6"));
    });

    [Fact]
    public void KernelWatch_TellsOfRemovedRulesAndRoutes_NotOfRenewals() => Run(Vip, t =>
    {
        int told = 0;
        using var loop = new EventLoop();
        var lease = new KernelLease(t.Session, "other", Vip, leaseMs: 60_000);
        using var watch = new KernelWatch(loop, () => told++);
        Assert.True(lease.Renew(60_000));
        loop.RunOnce(0);
        Assert.Equal(0, told);
        NetNamespace.FlushRules();
        loop.Until(() => told == 1);
        t.Stack.KeepLocal(Vip, t.Stack.Link("v0")!.Index);
        loop.RunOnce(0);
        Assert.Equal(1, told);
        NetNamespace.Ip("route del table local local 10.9.0.20 dev v0");
        loop.Until(() => told == 2);
    });

    private static void Run(IPAddress address, Action<Bench> body) => NetNamespace.Run(() =>
    {
        // The pair's other end is on this host too, and would answer for the address itself.
        File.WriteAllText("/proc/sys/net/ipv4/conf/v1/arp_ignore", "8");
        using var session = NftSession.Open(out string? why, own: false);
        Assert.SkipWhen(session is null, $"no nf_tables: {why}");
        using var bench = new Bench(session!, address);
        body(bench);
    });

    private sealed class Bench : IDisposable
    {
        private readonly KernelWatch _watch;

        public Bench(NftSession session, IPAddress address)
        {
            Session = session;
            var link = Stack.Link("v0")!;
            var info = new AddressInfo(link.Index, address, 24) { Flags = AddressFlags.NoDad };
            Guard = new AddressGuardHost(Loop, new GuardHostOptions
            {
                Resource = "vip",
                Link = link,
                Address = info,
                // No test shall fail because its machine is busy for a second.
                Parameters = new GuardParameters { LeaseMs = 60_000 },
                Session = session,
                Stack = Stack,
                Set = a => Stack.Add(a),
                Remove = () => Stack.Delete(info),
                Announce = (_, _, packet) =>
                {
                    Announced.Add(packet);
                    return null;
                },
                Ask = static _ => { },
                Report = (notice, _) => Notices.Add(notice),
                Lost = static why => Assert.Fail(why),
            });
            _watch = new KernelWatch(Loop, Guard.LookAtRules);
        }

        public EventLoop Loop { get; } = new();

        public NetworkStack Stack { get; } = new();

        public NftSession Session { get; }

        public AddressGuardHost Guard { get; }

        public List<GuardNotice> Notices { get; } = [];

        public List<byte[]> Announced { get; } = [];

        public void Take()
        {
            bool taken = false;
            Guard.Take(1, released: false, refused => taken = refused is null);
            Loop.Until(() => taken);
            // A machine that is busy may have asked twice.
            Notices.Clear();
        }

        public void Dispose()
        {
            _watch.Dispose();
            Guard.Dispose();
            Stack.Dispose();
            Loop.Dispose();
        }
    }
}
