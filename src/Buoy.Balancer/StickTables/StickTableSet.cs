using Buoy.Linux;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// All tables of a configuration, named after their sections. The tables of peers sections come after those of proxies.
/// </summary>
internal sealed class StickTableSet
{
    private readonly StickTable?[] _tables;

    /// <param name="tables">The tables at the indexes that rules use. A section without a table has null.</param>
    /// <param name="sticky">The names of the tables that <c>stick</c> rules use.</param>
    /// <param name="shards">The number of shards of each peers section that has <c>shards</c>.</param>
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

    /// <summary>All tables in reverse order of declaration, as HAProxy lists them.</summary>
    public IEnumerable<StickTable> All => Enumerable.Reverse(_tables).OfType<StickTable>();

    /// <summary>
    /// The table at an index, or null if there is none. The tables of peers sections come after those of proxies.
    /// </summary>
    public StickTable? this[int index] => (uint)index < (uint)_tables.Length ? _tables[index] : null;

    public int IndexOf(string name) => Array.FindIndex(_tables, t => t?.Name == name);

    /// <summary>Returns the table of that name, or null if there is none.</summary>
    public StickTable? Find(string name) => Array.Find(_tables, t => t?.Name == name);

    /// <summary>
    /// Returns the tables that a peers section shares, with their names in the peers protocol. The name of a table that
    /// is declared in the section itself begins with a slash.
    /// </summary>
    public IEnumerable<(StickTable Table, string Name)> OfPeers(string section) =>
        _tables.OfType<StickTable>().Where(t => t.Config.Peers == section).Select(t => (
            t, t.Name.StartsWith(section + "/", StringComparison.Ordinal) ? t.Name[section.Length..] : t.Name));

    /// <summary>Starts to remove expired entries each second, in small batches, even if there is no traffic.</summary>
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
