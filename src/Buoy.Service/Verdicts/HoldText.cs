using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>How the status, the console and the commands word a pause or a block.</summary>
public static class HoldText
{
    /// <param name="end">Null for a pause without an end.</param>
    public static string Until(DateTimeOffset? end, DateTimeOffset now)
    {
        if (end?.ToOffset(now.Offset) is not { } local)
        {
            return "until buoy site resume";
        }

        return local.Date == now.Date ? $"until {local:HH:mm:ss}" : $"until {local:yyyy-MM-dd HH:mm}";
    }

    public static IEnumerable<string> Pauses(IEnumerable<PausedSite> paused, DateTimeOffset now) =>
        paused.Select(site => $"{site.Name}, {Until(site.Until, now)}");

    /// <param name="most">The number of lines.</param>
    public static IEnumerable<string> Blocks(
        int count, IReadOnlyList<BlockedNetwork> latest, int most, DateTimeOffset now)
    {
        var lines = latest.Select(block => $"{block.Network}, {Until(block.Until, now)}");
        if (count <= Math.Min(most, latest.Count))
        {
            return lines;
        }

        var shown = lines.Take(most - 1).ToList();
        return [.. shown, $"and {count - shown.Count} more: buoy block --list"];
    }
}
