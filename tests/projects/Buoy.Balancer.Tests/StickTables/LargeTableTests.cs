using System.Text;
using Buoy.Balancer.Peers;
using Buoy.Balancer.StickTables;
using CsCheck;

namespace Buoy.Balancer.Tests.StickTables;

/// <summary>Tables that grow and turn over, and the work that goes over them in slices.</summary>
public sealed class LargeTableTests
{
    [Fact]
    public void Table_AnyOperations_AgreesWithAModel() =>
        Gen.Select(Gen.Int, Gen.Int[1, 300], Gen.Int[50, 3000], Gen.Bool).SampleFixed((seed, size, expire, noPurge) =>
        {
            var (random, table) = (new Random(seed), Table(size, expire, noPurge));
            var model = new Dictionary<int, (long Used, int Users, long Count, string? Server)>();
            var tracked = new Queue<(int Key, StickEntry Entry)>();
            table.Layout.RecordsEdits = seed % 2 == 0;
            for (long now = 1; now <= 2000; now++)
            {
                Untracked().Where(k => model[k].Used + expire <= now).ToList().ForEach(k => model.Remove(k));
                int key = random.Next(2 * size);
                var m = model.GetValueOrDefault(key) with { Used = now };
                switch (random.Next(5))
                {
                    case 0:
                        var entry = table.Track(Key(key), StickEvents.Connection, now);
                        Assert.Equal(Put(key, m with { Users = m.Users + 1, Count = m.Count + 1 }), entry.HasValue);
                        if (entry is { } e)
                        {
                            tracked.Enqueue((key, e));
                        }

                        break;
                    case 1 when tracked.TryDequeue(out var t):
                        table.Release(t.Entry, now);
                        model[t.Key] = model[t.Key] with { Used = now, Users = model[t.Key].Users - 1 };
                        break;
                    case 2:
                        Assert.Equal(m.Users > 0, table.Remove(Key(key)) == StickTable.Removal.InUse);
                        _ = m.Users == 0 && model.Remove(key);
                        break;
                    default:
                        m.Server = $"s{random.Next(50)}";
                        Assert.Equal(Put(key, m), table.StoreServer(Key(key), 1, m.Server, now));
                        break;
                }

                if (now % 250 == 0)
                {
                    Assert.Equal(
                        model.Select(x => (Text(Key(x.Key)), x.Value.Users, x.Value.Count, x.Value.Server)).Order(),
                        table.Snapshot(now).Select(x => (Text(x.Key), x.Users, x.Data[0], x.Server)).Order());
                    Assert.Equal(model.Count, table.Used);
                }
            }

            IEnumerable<int> Untracked() => model.Where(x => x.Value.Users == 0).Select(x => x.Key);

            bool Put(int key, (long, int, long, string?) value)
            {
                bool fits = model.ContainsKey(key) || model.Count < size
                    || (!noPurge && Untracked().Any() && model.Remove(Untracked().MinBy(k => model[k].Used)));
                if (fits)
                {
                    model[key] = value;
                }

                return fits;
            }
        }, iterations: 25);

    [Fact]
    public void NewKeys_InAFullTable_AllocateNothing()
    {
        var (table, counters) = (Table(64), new TrackedCounters());
        table.Layout.RecordsEdits = true;
        long Requests(int first)
        {
            Span<byte> key = stackalloc byte[4];
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int i = first; i < first + 5000; i++)
            {
                _ = BitConverter.TryWriteBytes(key, i);
                counters.Track(0, table, key, StickEvents.Connection, i);
                _ = table.StoreServer(key, 1, "s", i);
                counters.Release(i);
            }

            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        _ = Requests(0);
        Assert.Equal(0, Requests(5000));
    }

    [Fact]
    public void Entries_ThatExpireTogether_AreUnseenAtOnceAndFreedInSlices()
    {
        var table = Filled(20_000);
        Assert.Equal(0, table.FindServer(Key(19_999), 1000, out _));
        Assert.InRange(table.Used, 19_900, 19_999);
        Assert.InRange(Enumerable.Range(0, 100).Count(_ => table.Sweep(1000)), 5, 20);
        Assert.Equal(0, table.Used);
    }

    [Fact]
    public void Resync_OfALargeTable_GoesInSlicesAndEndsLast()
    {
        var copy = Table(20_000);
        var teacher = new PeerSession([(Filled(20_000), "t")], () => true);
        var pupil = new PeerSession([(copy, "t")], () => false);
        for (teacher.TeachAll(1, finish: true); teacher.Out.Count > 0; teacher.TeachMore(1))
        {
            Assert.False(pupil.Taught);
            Assert.InRange(teacher.Out.Count, 1, PeerSession.SliceBytes + 100);
            Assert.True(pupil.Take([.. teacher.Out], 1));
            teacher.Out.Clear();
        }

        Assert.Equal((true, 20_000), (pupil.Taught, copy.Used));
    }

    [Fact]
    public void SortedKeys_OfSeveralRuns_ComeInOrderAndOnce()
    {
        var keys = new SortedKeys();
        byte[][] all = [[], .. Enumerable.Range(0, 15_000).Select(i => Key(i * 7919 % 12_000))];
        foreach (byte[] key in all)
        {
            keys.Add(key);
            keys.SortSome();
        }

        Assert.Equal(all.Select(Text).Distinct().Order(StringComparer.Ordinal),
            keys.Drain().Select(k => Text(k.ToArray())).ToList());
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"{number}{new string('x', number % 40)}");

    private static string Text(byte[] key) => Encoding.ASCII.GetString(key);

    private static StickTable Table(int size, int expire = 1000, bool noPurge = false) =>
        new("t", new StickTableConfig(StickKeyType.String, 64, size, expire, noPurge, [new(StickData.ConnCnt)]), true);

    private static StickTable Filled(int count)
    {
        var table = Table(count);
        Assert.All(Enumerable.Range(0, count), i => Assert.True(table.StoreServer(Key(i), 1, "s", 0)));
        return table;
    }
}
