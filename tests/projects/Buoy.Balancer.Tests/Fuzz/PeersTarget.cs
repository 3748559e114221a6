using Buoy.Balancer.Peers;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>A peer's messages. Tables stay within their size, and what they have learnt can be passed on.</summary>
internal sealed class PeersTarget : IFuzzTarget
{
    private const int Size = 8;

    private static readonly long[] Numbers = [0, 1, 239, 240, int.MaxValue, 1L << 31, 1L << 32, long.MaxValue, -1];

    private readonly StickTable[] _tables =
    [
        Table(StickKeyType.Integer, 0, new(StickData.ConnCnt), new(StickData.HttpReqRate, Period: 1000)),
        Table(StickKeyType.String, 12, new(StickData.Gpc, 3), new(StickData.GpcRate, 2, 1000)),
        Table(StickKeyType.Ip, 0, new StickStore(StickData.Gpt, 2)), Table(StickKeyType.Binary, 4),
    ];

    public IEnumerable<byte[]> Examples() => _tables.Select(table =>
    {
        Assert.True(table.StoreServer("abcd"u8, 1, "s1", 0));
        return Lesson([table]);
    });

    public byte[] Grow(byte[] input, Random random)
    {
        var (number, at) = (new List<byte>(), random.Next(input.Length + 1));
        PeerNumbers.Write(number, Numbers[random.Next(Numbers.Length)]);
        return random.Next(2) == 0 ? [.. input[..at], .. number, .. input.Skip(at + number.Count)]
            : [.. input, 10, (byte)random.Next(128, 136), (byte)number.Count, .. number];
    }

    public void Check(byte[] input)
    {
        foreach (var table in _tables)
        {
            List<byte[]> keys = [];
            table.ForEach(0, e => keys.Add(e.Key.ToArray()));
            keys.ForEach(key => table.Remove(key));
        }

        var session = Session(_tables);
        _ = input.Chunk(1 + (input.Length / 3)).All(piece => session.Take(Guarded.Next(piece), 0));
        Assert.True(_tables.All(static t => t.Used <= Size), "a table exceeds its size");
        Assert.True(Session(_tables).Take(Lesson(_tables), 0), "a third peer refuses what was learnt");
    }

    private static PeerSession Session(StickTable[] tables) => new(tables.Select(static t => (t, t.Name)), () => true);

    private static byte[] Lesson(StickTable[] tables)
    {
        var session = Session(tables);
        for (session.TeachAll(0, finish: true); session.IsTeaching;)
        {
            session.TeachMore(0);
        }

        return [.. session.Out];
    }

    private static StickTable Table(StickKeyType type, int length, params StickStore[] stores) =>
        new($"{type}", new StickTableConfig(type, length, Size, 0, false, stores), servers: true);
}
