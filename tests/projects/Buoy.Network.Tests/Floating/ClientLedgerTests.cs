using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.Tests.Floating;

/// <summary>What the next holder of an address knows of the clients of the one that is lost.</summary>
public sealed class ClientLedgerTests
{
    private readonly ClientLedger _holder = new();
    private readonly HashSet<FlowKey> _other = [];

    [Fact]
    public void ConnectionsThatLast_AreKnownToTheNextHolder_EachToldOnce()
    {
        Tell([1, 2, 3]);
        Assert.Empty(_other);
        Tell([2, 3, 4]);
        Assert.Equal(2, _other.Count);
        Tell([3, 4]);
        Assert.Empty(Tell([3, 4]));
        Assert.Equal([3, 4], _other.Select(static f => (int)f.ClientPort).Order());
    }

    [Fact]
    public void ManyConnections_AreToldInPiecesAndBounded()
    {
        int[] many = [.. Enumerable.Range(0, ClientLedger.MaxCount + 1000)];
        for (int looks = 0; looks < 2; looks++)
        {
            Assert.All(Tell(many), static w => Assert.InRange(w.Flows.Count, 0, ClientLedger.AtOnce));
        }

        Assert.Equal(ClientLedger.MaxCount, _other.Count);
        Assert.Empty(Tell(many));
    }

    [Fact]
    public void SomebodyCame_AllIsToldAnew_AndWhatIsOverIsForgotten()
    {
        Tell([1, 2]);
        Tell([1, 2]);
        _holder.Restart();
        Tell([2]);
        Assert.Equal([2], _other.Select(static f => (int)f.ClientPort));
    }

    [Fact]
    public void Look_ThatEndsAfterARestart_DoesNotUndoIt()
    {
        Tell([1]);
        Tell([1]);
        var slow = _holder.Begin(youngToo: true);
        _holder.Restart();
        _other.Clear();
        Assert.Empty(_holder.End(slow([Flow(1), Flow(2)])));
        Tell([1]);
        Assert.Equal([Flow(1)], _other);
    }

    [Fact]
    public void Message_HasItsFormatOnTheRing()
    {
        var flow = FlowKey.Of([10, 9, 0, 2], 5000, 80);
        byte[] bytes = [11, 9, .. new byte[24], 0, 3, .. "vip"u8, 0, 0, 0, 0, 0, 1, .. flow.ToBytes(true)];
        Assert.Equal(bytes, new ClientListMessage(ClientListKind.Open, [flow], IsFullList: true).Write("vip", true));

        // A peer may put anything into the unused bytes and flags.
        bytes[1] |= 2;
        bytes[9] = 7;
        var (resource, read) = ClientListMessage.Read(bytes)!.Value;
        Assert.Equal(
            ("vip", ClientListKind.Open, true, flow), (resource, read.Kind, read.IsFullList, read.Flows.Single()));
        Assert.All(Enumerable.Range(0, bytes.Length), n => Assert.Null(ClientListMessage.Read(bytes.AsSpan(0, n))));
    }

    private static FlowKey Flow(int number) => new(UInt128.One + (UInt128)(number >> 16), (ushort)number, 80);

    private IReadOnlyList<ClientListMessage> Tell(int[] open)
    {
        var words = _holder.End(_holder.Begin()([.. open.Select(Flow)]));
        foreach (var word in words)
        {
            ClientLedger.Receive(_other, word);
        }

        return words;
    }
}
