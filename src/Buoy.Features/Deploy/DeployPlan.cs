using Buoy.Features.Daily;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Deploy;

/// <summary>Which servers a deployment takes, and in which order. It does no I/O.</summary>
/// <param name="Skipped">The servers of the named backends that are left alone, each with the reason.</param>
internal sealed record DeployPlan(List<ListedServer> Order, List<(string Name, string Why)> Skipped)
{
    /// <summary>Throws the refusal.</summary>
    /// <param name="names">Each is BACKEND or BACKEND/SERVER.</param>
    /// <param name="held">The servers that are taken out. One that drains and fails its checks shows as DOWN.</param>
    /// <param name="leftOut">The servers that earlier deployments have taken out, and not brought back.</param>
    public static DeployPlan Of(
        string[] names, List<ListedServer> all, IReadOnlyCollection<string> held, IEnumerable<string> leftOut)
    {
        List<string> known = [.. all.Select(static s => s.Backend).Distinct(), .. all.Select(static s => s.Name)];
        if (names.Except(known).FirstOrDefault() is { } unknown)
        {
            throw Refusal(Unknown(unknown.Contains('/') ? "server" : "backend", unknown, known));
        }

        List<ListedServer> taken = [];
        List<(string, string)> skipped = [];
        foreach (var server in all.Where(s => names.Contains(s.Name) || names.Contains(s.Backend)))
        {
            bool isHeld = held.Contains(server.Name);
            bool isAskedFor = names.Contains(server.Name) || (isHeld && leftOut.Contains(server.Name));
            if (!isAskedFor && WhySkipped(server, isHeld) is { } why)
            {
                skipped.Add((server.Name, why));
            }
            else if (!ServerLines.LeadingTo(taken, all).Contains(server))
            {
                taken.Add(server);
            }
        }

        if (taken.Find(static s => s.State == "no check" || s is { Check: "", Tracked: "", IsOut: false }) is { } blind)
        {
            throw Refusal(LacksCheck(blind.Name));
        }

        // Those that get no clients come first, because they cost nothing, and the others need them back.
        return new([.. taken.OrderBy(ServerPlan.IsUp)], skipped);
    }

    private static string LacksCheck(string server) => $"{server} has no health check, so nothing would show that it "
        + "is back. Add 'check' to its line in haproxy.cfg, and run buoy apply";

    /// <summary>
    /// Returns a backend that would have no server for its clients without this one, or null. A backup server does not
    /// count, because it often has only an error page.
    /// </summary>
    public static string? BackendThatNeeds(string server, List<ListedServer> all)
    {
        var lines = ServerLines.LeadingTo(all.FindAll(s => s.Name == server), all);
        var serving = all.Where(static s => s is { TakesClients: true, IsBackup: false }).ToList();
        var others = serving.Except(lines).Select(static s => s.Backend);
        var needing = lines.Where(static s => s.TakesClients).Select(static s => s.Backend);
        return needing.Except(others).FirstOrDefault();
    }

    private static string? WhySkipped(ListedServer server, bool isHeld) => server switch
    {
        _ when isHeld || server.IsOut => "it is taken out",
        { IsBackup: true } => "it is a backup server",
        _ => null,
    };
}
