using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.GuardHost;
using Buoy.Tests;

namespace Buoy.Network.Tests;

/// <summary>
/// The lease in the real kernel: what it lets through, when it ends, and what cannot be done after that.
/// These tests run alone: a child that another test forks holds a closed socket, and so its tables, until its exec.
/// </summary>
[CollectionDefinition(nameof(KernelLeaseTests), DisableParallelization = true)]
[Collection(nameof(KernelLeaseTests))]
public sealed class KernelLeaseTests
{
    private static readonly IPAddress Address = IPAddress.Parse("10.9.0.20");

    [Fact]
    public void Rules_WithoutLease_KernelAnswersNobody() => InNamespace(session =>
    {
        var lease = new KernelLease(session, "vip", Address);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        Assert.False(Answers());
        lease.PlaceTicket(60_000);
        Assert.False(Answers());
        Assert.True(lease.Grant(60_000));
        Assert.True(Answers(60_000));
        lease.Drop();
        Assert.False(Answers());
        lease.Lift();
        Assert.True(Answers(60_000));
        Assert.Empty(session.Resources());
    });

    [Fact]
    public void Rules_OfAnAddressThatServes_LetItSpeakForALease() => InNamespace(session =>
    {
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        var lease = new KernelLease(session, "vip", Address, leaseMs: 60_000);
        Assert.True(Answers(60_000));
        lease.Drop();
        Assert.False(Answers());
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Lease_NotRenewed_EndsByItself() => InNamespace(session =>
    {
        var lease = new KernelLease(session, "vip", Address);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        lease.PlaceTicket(60_000);
        Assert.True(lease.Grant(2000));
        Assert.True(Answers(60_000));
        using var asker = new AddressAsker(Address);
        Until(() => !asker.Answers());
        Assert.False(lease.Renew(60_000));
        Assert.False(Answers());
    });

    [Fact]
    [Long(Tier.RealTime)]
    public void Renewal_BeforeTheEnd_Prolongs() => InNamespace(session =>
    {
        var lease = new KernelLease(session, "vip", Address);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        lease.PlaceTicket(2000);
        Assert.True(lease.Grant(2000));
        long end = EventLoop.Now + 2000;
        Assert.True(lease.Renew(60_000));
        Until(() => EventLoop.Now > end + 100);
        Assert.True(Answers(60_000));
    });

    [Fact]
    public void Grant_WithoutOrAfterTheTicket_IsRefused() => InNamespace(session =>
    {
        var lease = new KernelLease(session, "vip", Address);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        Assert.False(lease.Grant(60_000));
        lease.PlaceTicket(20);
        long end = EventLoop.Now + 60;
        Until(() => EventLoop.Now > end);
        Assert.False(lease.Grant(60_000));
        Assert.False(Answers());
    });

    [Fact]
    public void Rules_OfTwoResources_LiveSideBySideAndAreFoundAgain() => InNamespace(session =>
    {
        var one = new KernelLease(session, "one", Address);
        var two = new KernelLease(session, "two", IPAddress.Parse("fd09::20"));
        Assert.Equal(["one", "two"], session.Resources().Order());
        one.Lift();
        two.PlaceTicket(60_000);
        Assert.True(two.Grant(1000));
        Assert.Equal(["two"], session.Resources());
        session.Lift("two");
        Assert.Empty(session.Resources());
    });

    [Fact]
    public void Rules_LaidAnew_HaveNoLease() => InNamespace(session =>
    {
        var lease = new KernelLease(session, "vip", Address);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        lease.PlaceTicket(60_000);
        Assert.True(lease.Grant(60_000));
        _ = new KernelLease(session, "vip", Address);
        Assert.False(Answers());
    });

    [Fact]
    public void FirewallReloaded_RulesOfThisSessionStay() => InNamespace(session =>
    {
        Assert.SkipUnless(session.KeepsRules, "tables that outlive their owner need Linux 6.9");
        var lease = new KernelLease(session, "vip", Address);
        NetNamespace.Ip("addr add 10.9.0.20/24 dev v0");
        NetNamespace.FlushRules();
        Assert.True(lease.IsThere);
        Assert.False(Answers());
        lease.Lift();
        Assert.Empty(session.Resources());
    });

    [Fact]
    public void FormerDaemonsRules_AreReplacedAndLifted() => InNamespace(session =>
    {
        using (var former = NftSession.Open(out _)!)
        {
            _ = new KernelLease(former, "vip", Address);
            _ = new KernelLease(former, "other", Address);
        }

        var lease = new KernelLease(session, "vip", Address);
        Assert.True(lease.IsThere);
        session.Lift("vip");
        session.Lift("other");
        Assert.Empty(session.Resources());
    });

    private static void InNamespace(Action<NftSession> body) => NetNamespace.Run(() =>
    {
        using var session = NftSession.Open(out string? why);
        Assert.SkipWhen(session is null, $"no nf_tables: {why}");
        body(session!);
    });

    /// <summary>The kernel's timeouts are nothing that a loop could wait for.</summary>
    private static void Until(Func<bool> condition)
    {
        long deadline = EventLoop.Now + 60_000;
        while (!condition())
        {
            Assert.True(EventLoop.Now < deadline, "what was waited for did not happen within 60 s");
        }
    }

    private static bool Answers(int patienceMs = 50)
    {
        using var asker = new AddressAsker(Address);
        return asker.Answers(patienceMs);
    }
}
