using System.Net;
using Buoy.Cluster.Controller;
using Buoy.Control;
using Buoy.Features.Protection;
using Buoy.Membership;
using Buoy.Splice;
using AddressCounts = Buoy.Features.Protection.ProtectedConnections.AddressCounts;

namespace Buoy.Features.Tests;

/// <summary>What follows from the members' reports: who is able, what balancers are told, and the reasons.</summary>
public sealed class ProtectionLedgerTests
{
    private const long Later = 60_000;
    private static readonly IPAddress s_vip = IPAddress.Parse("192.0.2.1"), s_other = IPAddress.Parse("2001:db8::1");
    private static readonly ProtectionStatusMessage s_ready = new(true, null, []), s_refused = new(true, "no BPF", []);
    private readonly ProtectionLedger _ledger = new();

    public ProtectionLedgerTests()
    {
        _ledger.OnView([new(1, null, 4), new(2, null, 4)], 0);
        Report(1, s_ready);
    }

    [Fact]
    public void Findings_OfAMember_AreKnownUntilItLeaves_AndAreNoRecord()
    {
        byte[] bytes = BackendFinding.Write([new("api", "192.0.2.1", UnprotectedReason.NoAnswer, "192.0.2.9")]);
        Assert.Empty(RecordBatch.Read(bytes));
        _ledger.SetFindings(1, BackendFinding.Read(BackendFinding.Write(null)));
        Assert.Null(_ledger.Findings(static id => $"n{id}"));
        _ledger.SetFindings(2, BackendFinding.Read(bytes));
        Assert.Equal([("api", "n2", "no_answer", "192.0.2.9")],
            _ledger.Findings(static id => $"n{id}")!.Select(static f => (f.Section, f.Node, f.Reason, f.Subject)));
        _ledger.OnView([new(1, null, 4)], Later);
        Assert.Null(_ledger.Findings(static id => $"n{id}"));
    }

    [Fact]
    public void Note_WrittenAndRead_IsTheSame_AndNoRecord()
    {
        var note = new ProtectionStatusMessage(true, "kein Zugriff für BPF",
            [new(s_vip, UnprotectedReason.NoAnswer, 70_000), new(s_other, UnprotectedReason.Young, 1)]);
        byte[] bytes = note.Write();
        var read = ProtectionStatusMessage.Read(bytes)!;
        Assert.Equal((true, note.Impairment), (read.Wants, read.Impairment));
        Assert.Equal(note.Reasons, read.Reasons);
        Assert.Equal(0, bytes[0]);
        Assert.Null(ProtectionStatusMessage.Read(bytes.AsSpan(0, 10)));
        Assert.Equal((false, null),
            ProtectionStatusMessage.Read(new ProtectionStatusMessage(false, null, []).Write()) is { } idle
            ? (idle.Wants, idle.Impairment) : (true, "unreadable"));
    }

    [Fact]
    public void KeptRecords_BeyondTheActiveNodesConnections_AreFound()
    {
        _ledger.Set(1, [new AddressCounts(s_vip, false, 3, 0), new AddressCounts(s_other, false, 9, 0)]);
        _ledger.Set(2, [new AddressCounts(s_vip, true, 3, 0)]);
        Assert.Equal(0, _ledger.KeptWithSurplus(1));
        _ledger.Set(2, [new AddressCounts(s_vip, true, 2, 5)]);
        Assert.Equal((3, 0), (_ledger.KeptWithSurplus(1), _ledger.KeptWithSurplus(2)));
    }

    [Fact]
    public void Member_ThatSendsNothing_PausesAtOnce_AndIsNamedLater()
    {
        Assert.True(Fronts(Plan()).Paused);
        Assert.Empty(_ledger.Impairments(Name, 1000));
        var lack = Assert.Single(_ledger.Impairments(Name, Later));
        Assert.Equal("n2", lack.Node);
        Assert.Contains("has not reported", lack.Lack, StringComparison.Ordinal);
    }

    [Fact]
    public void Member_WithALack_PausesUntilItIsGone()
    {
        Report(2, s_refused);
        Assert.True(Fronts(Plan()).Paused);
        Assert.Equal([new ProtectionGapReport("n2", "no BPF")], _ledger.Impairments(Name, 0));
        Assert.False(Plan().IsQuiet(_ledger));
        Report(2, s_ready);
        Assert.False(Fronts(Plan()).Paused);
    }

    [Fact]
    public void Member_StaysAbleInANewView_ButNotAfterARestart()
    {
        Report(2, s_ready);
        _ledger.OnView([new(1, null, 4), new(2, null, 4)], 0);
        Assert.True(_ledger.AllAble);
        _ledger.OnView([new(1, null, 4), new(2, null, 12)], 0);
        Assert.False(_ledger.AllAble);
        _ledger.OnView([new ViewMember(1, null, 4)], 0);
        Assert.True(_ledger.AllAble);
    }

    [Fact]
    public void NoNodeAble_IsQuietAndUsesTheNodesAddress_UnlessTheParameterIsGiven()
    {
        Report(1, s_refused);
        Report(2, s_refused);
        Assert.True(Plan().IsQuiet(_ledger));
        Assert.Empty(Fronts(Plan()).Addresses);
        Assert.False(Plan(isGiven: true).IsQuiet(_ledger));
    }

    [Fact]
    public void Service_IsNeeded_OnlyWhereSomeMemberProtects()
    {
        var idle = new ProtectionStatusMessage(false, null, []);
        _ledger.Set(1, idle);
        Assert.True(Plan().NeedsService(_ledger));
        Assert.False(Plan(isNodeOff: true).NeedsService(_ledger));
        Assert.False(Plan(ProtectionMode.Off).NeedsService(_ledger));
        _ledger.Set(2, s_ready);
        Assert.True(Plan(ProtectionMode.Off).NeedsService(_ledger));
        _ledger.Set(2, idle);
        Assert.False(Plan(ProtectionMode.Off).NeedsService(_ledger));
    }

    [Fact]
    public void Fronts_HaveTheHeldAddressesWithProtection_AndTheNodesOwn()
    {
        var auto = Fronts(Plan());
        Assert.Equal([s_vip], auto.Addresses);
        Assert.Equal([s_vip], auto.Auto);
        Assert.Equal([s_other], SpliceMessage.Of(auto).ReadFronts().Elsewhere);
        Assert.Empty(Fronts(Plan(ProtectionMode.Off)).Elsewhere);
        Assert.False(ProtectionPlan.Same(auto, auto with { Elsewhere = [] }));
        Assert.Equal([IPAddress.Parse("192.0.2.7")], auto.Nodes);
        var on = Fronts(Plan(ProtectionMode.On));
        Assert.Equal([s_vip], on.Addresses);
        Assert.Empty(on.Auto);
        Assert.Empty(Fronts(Plan(ProtectionMode.Off)).Addresses);
        Assert.Empty(Fronts(Plan(ProtectionMode.On, isNodeOff: true)).Addresses);
        Assert.True(ProtectionPlan.Same(auto, Fronts(Plan())));
        Assert.All([on, auto with { Paused = false }, auto with { LastPort = 3 }, auto with { Nodes = [] }],
            other => Assert.False(ProtectionPlan.Same(auto, other)));
    }

    [Fact]
    public void Reasons_AddUpToTheUnprotected()
    {
        Report(1, s_ready with { Reasons = [new(s_vip, UnprotectedReason.NoAnswer, 7),
            new(s_other, UnprotectedReason.Full, 9)] },
            new AddressCounts(s_vip, true, 100, 10));
        Report(2, s_ready, new AddressCounts(s_vip, false, 95, 0));
        Assert.Equal([new ProtectionReport("192.0.2.1", "n1", 95, 110)], _ledger.Shares(Name));
        Assert.Equal("no_answer=7 unconfirmed=5 terminated=3", Reasons());
        Assert.Equal("no_answer=7 unconfirmed=5 off=3", Reasons(isOff: true));
    }

    [Fact]
    public void Reasons_CountedBeforeConnectionsEnded_DoNotExceedTheOpenOnes()
    {
        Report(1, s_ready with { Reasons = [new(s_vip, UnprotectedReason.Young, 7),
            new(s_vip, UnprotectedReason.Full, 9)] },
            new AddressCounts(s_vip, true, 0, 4));
        Assert.Equal("young=4", Reasons());
    }

    [Fact]
    public void Reasons_OfSplicedConnections_NameTheMissingSuccessor()
    {
        Report(1, s_ready, new AddressCounts(s_vip, true, 6, 0));
        Report(2, s_refused, new AddressCounts(s_vip, false, 6, 0));
        Assert.Equal("successor=6", Reasons());
        _ledger.OnView([new ViewMember(1, null, 4)], 0);
        Assert.Equal("no_other_node=6", Reasons());
    }

    [Fact]
    public void EveryReason_HasALabelOfItsOwn() => Assert.Distinct(
        Enum.GetValues<UnprotectedReason>().Select(static r => UnprotectedReasons.Of(r).Label));

    [Theory]
    [InlineData(false, true, false, false)]
    [InlineData(true, true, false, true)]
    [InlineData(false, false, false, true)]
    [InlineData(false, true, true, true)]
    public void Address_ThatIsStopped_ClosesItsConnections_OnlyIfNoOtherNodeMayGoOn(
        bool moves, bool decides, bool otherHolds, bool goesOn)
    {
        _ledger.Set(2, s_ready);
        _ledger.Set(2, [new AddressCounts(s_vip, otherHolds, 1, 0)]);
        Assert.Equal(goesOn, ProtectionPlan.GoesOn(_ledger, s_vip, 1, moves, decides));
    }

    private static string Name(uint node) => $"n{node}";

    private static ProtectionPlan Plan(
        ProtectionMode mode = ProtectionMode.Auto, bool isGiven = false, bool isNodeOff = false) =>
        new([new("vip", s_vip, mode, isGiven), new("other", s_other, mode, isGiven)], isNodeOff);

    private ProtectionScope Fronts(ProtectionPlan plan) => plan.Fronts(_ledger, new HashSet<IPAddress> { s_vip },
        [s_vip, s_other, .. ((string[])["192.0.2.7", "fe80::1", "192.0.2.7"]).Select(IPAddress.Parse)], (1, 2));

    private void Report(uint node, ProtectionStatusMessage note, params AddressCounts[] figures)
    {
        _ledger.Set(node, note);
        _ledger.Set(node, figures);
    }

    private string Reasons(bool isOff = false) =>
        string.Join(' ', _ledger.Reasons(Name, _ => isOff).Select(static r => $"{r.Reason}={r.Connections}"));
}
