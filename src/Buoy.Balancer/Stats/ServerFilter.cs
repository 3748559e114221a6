namespace Buoy.Balancer.Stats;

/// <summary>The options <c>up</c> and <c>no-maint</c> of the statistics, which hide servers' rows.</summary>
internal readonly record struct ServerFilter(bool OnlyUp, bool NoMaintenance)
{
    public bool HidesAny => OnlyUp || NoMaintenance;

    public bool Shows(StatRow row)
    {
        if (!HidesAny || row.Type != StatObject.Server)
        {
            return true;
        }

        string status = row[Column.Status] ?? "";
        bool isHiddenAsDown = OnlyUp && status.StartsWith("DOWN", StringComparison.Ordinal);
        return !isHiddenAsDown && !status.StartsWith("MAINT", StringComparison.Ordinal);
    }
}
