using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Daily;

/// <param name="Names">Each is BACKEND/SERVER, or SERVER.</param>
internal sealed record ServerStateRequest(
    string[] Names, string State, bool IsExact = false, bool Waits = false, bool IsForced = false, int Seconds = 0)
{
    public bool IsReady => State == "ready";

    public bool Has(string line) => Array.Exists(Names, name => ServerLines.IsNamed(line, name));
}

/// <summary>What <c>buoy server</c> and the console's buttons change, and what they refuse. It does no I/O.</summary>
/// <param name="Lines">The lines that lead to the named servers.</param>
/// <param name="Changed">The lines whose state is set.</param>
internal sealed record ServerPlan(List<ListedServer> Lines, string[] Changed, List<string> Warnings)
{
    /// <summary>Throws the refusal.</summary>
    /// <param name="held">The states of the lines that were taken out and have not been brought back.</param>
    public static ServerPlan Of(
        ServerStateRequest order, List<ListedServer> all, IReadOnlyDictionary<string, string> held)
    {
        // A server may have been removed from haproxy.cfg while it was taken out.
        List<string> known = [.. all.Select(static s => s.Name).Union(order.IsReady ? held.Keys : [])];
        if (Array.Find(order.Names, name => !known.Exists(line => ServerLines.IsNamed(line, name))) is { } unknown)
        {
            throw Refusal(Unknown("server", unknown, known));
        }

        List<string> warnings = [];
        var named = all.FindAll(s => order.Has(s.Name));
        var lines = order.IsExact ? named : ServerLines.LeadingTo(named, all);
        if (!order.IsReady && !order.IsForced)
        {
            lines = WithoutLastServers(lines, named, all, warnings);
        }

        bool isInMaintenance = named.Exists(s => s.State == "MAINT" || held.GetValueOrDefault(s.Name) == "maint");
        bool Changes(ListedServer line)
        {
            // A line that was not named stays in a maintenance that was set separately: in haproxy.cfg, on the socket
            // or by an operator.
            bool mayBeOurs = held.ContainsKey(line.Name) || line.IsDnsSlot;
            bool hasOwnMaintenance = line.State == "MAINT" && !(mayBeOurs && isInMaintenance);

            // A tracking line gets no state of its own. Otherwise it would stay out when the tracked server is made
            // ready through the socket.
            bool follows = !order.IsReady && lines.Exists(other => other.Name == line.Tracked);
            return order.Has(line.Name) || (!follows && !hasOwnMaintenance && (mayBeOurs || !order.IsReady));
        }

        var changed = lines.Where(Changes).Select(static s => s.Name).Union(held.Keys.Where(order.Has));
        return new(lines, [.. changed], warnings);
    }

    public static bool IsUp(ListedServer server) => server.State is ['U', 'P', ..] or "no check";

    /// <summary>Returns the backends that have a server up, but would have none without these lines.</summary>
    public static List<string> EmptiedBackends(IEnumerable<string> lines, List<ListedServer> all)
    {
        var up = all.Where(IsUp).ToLookup(s => lines.Contains(s.Name), static s => s.Backend);
        return [.. up[true].Except(up[false])];
    }

    /// <summary>
    /// Leaves out the lines that are the last server of their backend. Throws if the operator named a line of such a
    /// backend.
    /// </summary>
    private static List<ListedServer> WithoutLastServers(
        List<ListedServer> lines, List<ListedServer> named, List<ListedServer> all, List<string> warnings)
    {
        var emptied = EmptiedBackends(lines.Select(static s => s.Name), all);
        if (named.Find(s => emptied.Contains(s.Backend)) is { } last)
        {
            throw Refusal(
                $"the backend {last.Backend} would have no server for new clients. If you want that: --force");
        }

        var areLast = lines.ToLookup(s => emptied.Contains(s.Backend));
        var tracking = areLast[true].Where(s => areLast[false].Any(other => other.Name == s.Tracked)).ToList();
        warnings.AddRange(
            tracking.Select(static s => $"{s.Name} tracks {s.Tracked}, so its backend has no server meanwhile"));
        var kept = areLast[true].Except(tracking).ToList();
        warnings.AddRange(kept.Select(static s => $"{s.Name} is the same server, and is left as it is, because its "
            + "backend has no other. To take it out too: --force"));
        return [.. lines.Except(kept)];
    }
}
