using System.Net;
using Buoy.Features.Quic;
using Buoy.Replication;

namespace Buoy.Features.Tests;

public sealed class QuicLedgerTests
{
    private readonly QuicLedger _ledger;
    private uint? _lost;
    private long _now;

    public QuicLedgerTests() => _ledger = new((node, _) => node == _lost ? 0 : null);

    [Fact]
    public void OnlyOpenClientsOfALostNode_AreReset_AndThenForgotten()
    {
        _ledger.Receive(1, [Open(9)]);
        _ledger.Receive(1, [Open(1), Open(2), Open(2) with { IsOpen = false }], replaces: true);
        _ledger.Receive(2, [Open(3)]);
        Assert.Empty(Run(10_000));
        _lost = 1;
        Assert.Equal([1], Run(20));
        Assert.Equal([1, 1, 1, 1], Run(60_000));
        _ledger.Receive(2, [Open(3) with { IsOpen = false }]);
        Assert.Empty(Run(20));
        Assert.True(_ledger.IsEmpty);
    }

    /// <summary>The first resets of a node that was cut off have reached nobody, and later ones would.</summary>
    [Fact]
    public void NodeThatIsBack_KeepsItsClients()
    {
        _ledger.Receive(1, [Open(1)]);
        _lost = 1;
        Assert.Equal([1], Run(20));
        _lost = null;
        Assert.Empty(Run(60_000));
        _lost = 1;
        Assert.Equal([1], Run(20));
    }

    [Fact]
    public void ManyClientsOfADeadBalancer_AreResetInSlices()
    {
        _ledger.Receive(null, Enumerable.Range(1, 1200).Select(Open));
        Assert.Equal(Enumerable.Range(1, QuicLedger.AtOnce), Run(20));
        Assert.Equal(Enumerable.Range(QuicLedger.AtOnce + 1, 1200 - QuicLedger.AtOnce), Run(40));
    }

    [Fact]
    public void Changes_PassTheWire()
    {
        QuicChange[] changes =
            [Open(1), new(new(IPEndPoint.Parse("[fd00::1]:443"), IPEndPoint.Parse("[fd00::2]:65535"), 7), false)];
        Assert.Equal(changes, QuicChange.Read(QuicChange.Write(changes)));
    }

    private static QuicChange Open(int port) =>
        new(new(IPEndPoint.Parse("192.0.2.20:443"), IPEndPoint.Parse($"192.0.2.1:{port}"), (UInt128)port), true);

    private List<int> Run(int ms) =>
        [.. Enumerable.Range(0, ms / 20).SelectMany(_ => _ledger.Due(_now += 20)).Select(static c => c.Remote.Port)];
}
