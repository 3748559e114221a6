using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Tests.StickTables;

internal static class TableCopies
{
    /// <summary>Copies of the entries that live.</summary>
    public static List<(byte[] Key, int Users, long[] Data, string? Server)> Snapshot(this StickTable table, long now)
    {
        var all = new List<(byte[], int, long[], string?)>();
        table.ForEach(now, e => all.Add((e.Key.ToArray(), e.Users, e.Data.ToArray(), e.ServerKey)));
        return all;
    }
}
