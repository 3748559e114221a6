using Buoy.Linux;

namespace Buoy.Balancer.StickTables;

/// <summary>All tables of a configuration, by the name of their section; those of peers sections behind them.</summary>
internal sealed class StickTableSet
{
    private readonly StickTable?[] _tables;

    /// <param name="tables">By the index that rules know them by; null where a section has none.</param>
    /// <param name="sticky">Names of those that stick lines look into.</param>
    /// <param name="shards">Of each peers section that has some.</param>
    public StickTableSet(
        IEnumerable<(string Name, StickTableConfig? Table)> tables, IReadOnlySet<string> sticky,
        IEnumerable<(string Section, int Count)> shards)
    {
        _tables =
            [.. tables.Select(t => t.Table is null ? null : new StickTable(t.Name, t.Table, sticky.Contains(t.Name)))];
        foreach (var table in All)
        {
            table.Copy = table.Config.CopyName is { } name ? Find(name) : null;
        }

        foreach (var (section, count) in shards)
        {
            foreach (var (table, _) in OfPeers(section))
            {
                table.Shards = new(table.Name, count);
            }
        }
    }

    /// <summary>Tables, the one declared last first, as the original lists them.</summary>
    public IEnumerable<StickTable> All => Enumerable.Reverse(_tables).OfType<StickTable>();

    /// <summary>The table of a section, null = it has none; those of peers sections come behind the proxies.</summary>
    public StickTable? this[int index] => (uint)index < (uint)_tables.Length ? _tables[index] : null;

    public int IndexOf(string name) => Array.FindIndex(_tables, t => t?.Name == name);

    /// <summary>The table of a section by name, null = there is none.</summary>
    public StickTable? Find(string name) => Array.Find(_tables, t => t?.Name == name);

    /// <summary>
    /// Tables that a peers section shares, with their names among the peers: its own have a slash before them.
    /// </summary>
    public IEnumerable<(StickTable Table, string Name)> OfPeers(string section) =>
        _tables.OfType<StickTable>().Where(t => t.Config.Peers == section).Select(t => (
            t, t.Name.StartsWith(section + "/", StringComparison.Ordinal) ? t.Name[section.Length..] : t.Name));

    /// <summary>From now on expired entries are removed each second, in slices, also without traffic.</summary>
    public void KeepSwept(EventLoop loop)
    {
        const int everyMs = 1000;
        foreach (var table in All.Where(static t => t.Config.Expire > 0))
        {
            Sweep();
            void Sweep()
            {
                bool hasMore = false;
                try
                {
                    hasMore = table.Sweep(EventLoop.Now);
                }
                finally
                {
                    _ = hasMore ? loop.Schedule(1, Sweep) : loop.ScheduleAligned(everyMs, Sweep);
                }
            }
        }
    }
}
