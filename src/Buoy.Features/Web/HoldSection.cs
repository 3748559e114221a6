using Buoy.Service.Verdicts;
using static Buoy.Features.Web.PageParts;

namespace Buoy.Features.Web;

/// <summary>The console's list of paused sites and blocked clients. It is left out while there are none.</summary>
internal static class HoldSection
{
    public static Html Of(ServiceSummary summary, DateTimeOffset now)
    {
        var pauses = summary.PausedSites.Select(site =>
            Row(site.Name, "site", Health.Neutral, "Paused", HoldText.Until(site.Until, now)));
        var blocks = summary.LatestBlocks.Select(block =>
            Row(block.Network, "clients", Health.Neutral, "Blocked", HoldText.Until(block.Until, now)));
        int more = summary.Blocks - summary.LatestBlocks.Count;
        return summary is { PausedSites: [], Blocks: 0 } ? default : Html.Of($"""
            <section id="holds"><h2>Pauses and blocks</h2>{Table(pauses.Concat(blocks))}
            {Note($"{more} more are blocked: buoy block --list", more > 0)}</section>
            """);
    }
}
