using System.Net;
using Buoy.Control;
using Buoy.Features.Traffic;
using Buoy.Network.Guard;
using Buoy.Replication;

namespace Buoy.Features.Tests;

/// <summary>Client 1 is the port's usual client, and client 2 a stranger.</summary>
public sealed class RefusalTests
{
    [Theory]
    [InlineData(1, false, true)]
    [InlineData(2, false, false)]
    [InlineData(1, true, false)]
    public void ClosedPort_CountsForUsualClients_UnlessAnotherProgramHasIt(uint client, bool isOpen, bool isFound)
    {
        var watch = new RefusalWatch(Assert.Fail);
        watch.Learn([new(443, PortState.Served, 1, 1, 1) { Regulars = [1] }], 0);
        Assert.Equal(isFound ? [new(443, RefusalKind.Closed)] : [],
            Arrive(watch, new(static _ => false, _ => isOpen, true, 0), client, [443]));
    }

    [Theory]
    [InlineData(new[] { 80 }, true, true)]
    [InlineData(new[] { 443 }, false, true)]
    [InlineData(new[] { 443 }, true, false)]
    [InlineData(new[] { 23 }, false, false)]
    [InlineData(new[] { 23, 80 }, false, false)]
    public void AddressWithoutClients_TellsThemFromScanners(int[] ports, bool hasHadClients, bool isFound) =>
        Assert.Equal(isFound ? [new(ports[0], RefusalKind.NeverOpen)] : [],
            Arrive(new(Assert.Fail), new(static port => port == 80, static _ => false, hasHadClients, 0), 2, ports));

    [Theory]
    [InlineData(1, 500, true)]
    [InlineData(2, 500, false)]
    [InlineData(1, -60_000, false)]
    public void Rejections_CountForUsualClients_AfterAChange(uint client, long changedAt, bool isFailing)
    {
        var watch = new RejectionWatch();
        watch.Poll([new(1, 1, 0, 0)], -60_000, 0);
        for (int second = 1; second <= 3; second++)
        {
            Assert.False(watch.IsFailing);
            watch.Poll([new(0, 1, 1, client)], changedAt, second * 1000);
        }

        Assert.Equal(isFailing, watch.IsFailing);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Rejections_LongAfterAChange_NeedSeveralUsualClients(uint clients, bool isFailing)
    {
        var watch = new RejectionWatch();
        watch.Poll([new(1, 1, 0, 0)], -60_000, 0);
        watch.Poll([new(1, clients, 0, 0)], -60_000, 1000);
        for (uint second = 600; second < 604; second++)
        {
            watch.Poll([new(0, 1, 1, 1 + (second % clients))], 2000, second * 1000);
        }

        Assert.Equal(isFailing, watch.IsFailing);
    }

    [Theory]
    [InlineData(false, PortState.NotAccepted)]
    [InlineData(true, PortState.Idle)]
    public void CountsThatAReloadLoses_AreNoFailure(bool isReloaded, PortState state)
    {
        var port = new PortTraffic(80, [1]);
        for (ushort second = 1; second < 9; second++)
        {
            port.Poll([(new(1, second, 80), false)], [], second * 1000, isReloaded && second % 2 == 0);
        }

        Assert.Equal(state, port.State);
    }

    [Fact]
    public void Counts_WrittenAndRead_AreTheSame()
    {
        ClientCounts counts = new(new(IPAddress.Loopback, 80), 1, 2, 3, 4, 5, 6) { Rejections = new(7, 8, 9, 10) };
        byte[] frame = new TrafficFrame([], [counts], []).Write();
        Assert.Equal([counts], TrafficFrame.Read(frame).Counts);
    }

    [Theory]
    [InlineData(PortState.Served, null, null)]
    [InlineData(PortState.NotAccepted, "the global maxconn 5", null)]
    [InlineData(PortState.NotAnswered, null, "slow")]
    public void Maxconn_IsReportedOnlyWhereClientsFail(PortState state, string? limit, string? queueing)
    {
        ReachedLimits reached = new([new(81, "another"), new(8080, "the global maxconn 5")], ["web"], ["slow"]);
        var limits = TrafficFrame.Read(new TrafficFrame([], [], []) { Limits = reached }.Write()).Limits;
        TrafficReport report = new("ip", "", "a", [new(80, state, 1, 1, 1)], new Dictionary<string, bool>());
        report = LimitCauses.AddTo(report, [limits], static port => port + 8000);
        Assert.Equal((limit, queueing), (report.Ports![0].Limit, report.Queueing?.Single()));
        Assert.Equal(["web"], report.WithoutPorts);
    }

    [Fact]
    public void Inventory_OfABalancerWithoutOffers_IsStillRead()
    {
        LoadedCertificate certificate = new("/a.pem", 1, 2, true, "");
    }

    private static List<PortRefusal> Arrive(RefusalWatch watch, ListenerFacts listener, uint client, int[] ports) =>
        Enumerable.Range(1, 10).ToList().ConvertAll(second => watch.Poll([], listener,
            ports.Select(port => (new FlowKey(client, (ushort)second, (ushort)port), false)), [], second * 1000))[^1];
}
