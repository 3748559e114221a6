using System.Net;

namespace Buoy.Replication.Tests;

public sealed class BlockListTests
{
    [Fact]
    public void Set_HoldsWhatItsNetworksHold()
    {
        for (int seed = 0; seed < 40; seed++)
        {
            var random = new Random(seed);
            var networks = Enumerable.Range(0, random.Next(12)).Select(_ => Draw(random)).ToList();
            var set = new NetworkSet(networks.Select(ClientNetwork.Of));
            for (int i = 0; i < 300; i++)
            {
                var address = AddressOf(random);
                bool isHeld = networks.Exists(network => network.Contains(address));
                Assert.True(isHeld == set.Contains(ClientNetwork.NumberOf(address)), $"seed {seed}: {address}");
            }
        }
    }

    [Theory]
    [InlineData("0.0.0.0/0", "255.255.255.255", "::1")]
    [InlineData("::/0", "2001:db8::1", "192.0.2.1")]
    [InlineData("192.0.2.1", "::ffff:192.0.2.1", "::192.0.2.1")]
    public void Network_HoldsOnlyItsFamily(string text, string inside, string outside)
    {
        var network = ClientNetwork.Parse(text);
        var set = new NetworkSet([network]);
        Assert.Equal(text, $"{network}");
        Assert.True(set.Contains(ClientNetwork.NumberOf(IPAddress.Parse(inside))));
        Assert.False(set.Contains(ClientNetwork.NumberOf(IPAddress.Parse(outside))));
    }

    [Theory]
    [InlineData(7200)]
    [InlineData(-7200)]
    public void Shift_MovesOnlyTheNodesOwnLaterBlocksThatStillCount(long seconds)
    {
        const uint Until = 100_000;
        var list = new BlockList();
        long stamp = 0;
        void Put(uint node, string network, uint until) =>
            list.Change(node, [ClientNetwork.Parse(network)], until, 0, () => ++stamp).ForEach(list.Take);
        Put(1, "192.0.2.1", Until);
        long from = stamp + 1;
        Put(1, "192.0.2.2", Until);
        Put(2, "192.0.2.3", Until);
        Put(1, "192.0.2.4", Until);
        Put(2, "192.0.2.4", 0);
        list.Shift(1, from, seconds, () => ++stamp).ForEach(list.Take);
        Assert.Equal([$"192.0.2.1 {Until}", $"192.0.2.2 {Until + seconds}", $"192.0.2.3 {Until}"],
            list.Active(1).Select(static block => $"{block.Network} {block.Until}").Order(StringComparer.Ordinal));
    }

    /// <summary>A record that is dropped too early lets an older block of another node come back.</summary>
    [Fact]
    public void LastCommand_DecidesOnEveryNode_WhileOldRecordsAreDropped()
    {
        var networks = Enumerable.Range(0, 4000).Select(static n => ClientNetwork.Parse($"10.0.{n / 256}.{n % 256}"))
            .Where(static network => BlockList.BucketOf(network) < 2).Take(8).ToArray();
        for (int seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            var list = new BlockList();
            Dictionary<ClientNetwork, uint> ends = [];
            long stamp = 0;
            for (uint now = 1; now < 200; now += (uint)random.Next(5))
            {
                var chosen = random.GetItems(networks, random.Next(1, 3));
                uint until = random.Next(3) == 0 ? 0 : now + (uint)random.Next(1, 40);
                list.Change((uint)random.Next(3), chosen, until, now, () => ++stamp).ForEach(list.Take);
                Array.ForEach(chosen, network => ends[network] = until);
                var expected = ends.Where(end => end.Value > now).Select(static end => (end.Key, end.Value));
                Assert.Equal(expected.Order(), list.Active(now).Select(static b => (b.Network, b.Until)).Order());
            }

            var last = list.Change(0, networks, 0, 1000, () => ++stamp);
            Assert.All(last, static entry => Assert.Equal(1, entry.Body.Length));
        }
    }

    [Fact]
    public void BlocksOfTwoPartitions_AreBothKept()
    {
        var network = ClientNetwork.Parse("192.0.2.1");
        var neighbour = Enumerable.Range(0, 4000).Select(static n => ClientNetwork.Parse($"10.0.{n / 256}.{n % 256}"))
            .First(other => BlockList.BucketOf(other) == BlockList.BucketOf(network));
        var journal = new Journal(0);
        journal.Take(new BlockList().Change(1, [network], 9, 1, static () => 1).Single());
        journal.Take(new BlockList().Change(2, [neighbour], 9, 1, static () => 2).Single());
        var merged = new BlockList();
        journal.Entries.ToList().ForEach(merged.Take);
        Assert.Equal((2, 0), (merged.Count(8), merged.Count(9)));
    }

    [Fact]
    public void StoredEntries_KeepTheirFormat()
    {
        var entry = new BlockList().Change(2, [ClientNetwork.Parse("192.0.2.0/24")], 9, 1, static () => 7).Single();
        Assert.Equal("blocked\n34\n2\n", entry.Key);
        Assert.Equal("01" + "00000000000000000000FFFFC0000200" + "78" + "0000000000000007" + "00000009" + "00000009",
            Convert.ToHexString(entry.Body.Span));
        var pause = SitePause.Read(new(FrameKind.Entry, "paused\na.test\n", 1, "1 9 web api\n<p>\n"u8.ToArray()))!;
        Assert.Equal(("a.test", 9, "web api"), (pause.Name, pause.Until, string.Join(' ', pause.Backends)));
        Assert.Equal("1 9 web api\n<p>\n"u8, pause.ToBytes());
    }

    /// <summary>A few values of each byte make networks nest and touch.</summary>
    private static IPAddress AddressOf(Random random)
    {
        byte[] bytes = new byte[random.Next(2) == 0 ? 4 : 16];
        random.GetItems<byte>([0, 1, 127, 255], bytes.AsSpan(0, 3));
        bytes[^1] = (byte)random.Next(4);
        return new(bytes);
    }

    private static IPNetwork Draw(Random random)
    {
        var address = AddressOf(random);
        int bits = 8 * address.GetAddressBytes().Length;
        return new(address, random.Next(3) == 0 ? bits - random.Next(3) : random.Next(1, 25));
    }
}
