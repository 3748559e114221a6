using Buoy.Service.Verdicts;

namespace Buoy.Features.Web;

/// <summary>A problem, and the other problems that it explains.</summary>
internal sealed record ShownProblem(ServiceProblem Problem, IReadOnlyList<ServiceProblem> Effects);

/// <summary>
/// Names the servers behind the status's problems, and makes one problem of one cause. It also reports backends that
/// have lost only some servers, at which the status stays OK.
/// </summary>
/// <param name="rows">The statistics of this node's balancer.</param>
/// <param name="reported">The backends without a server that the status has, and whether clients ask for each.</param>
internal sealed class ServerProblems(IReadOnlyList<ServerRow> rows, ILookup<string, bool> reported)
{
    private const int Named = 3;

    private static readonly string BackendDown = LabelOf(Reason.BackendDown);
    private static readonly string[] EffectReasons = [LabelOf(Reason.ClientsFail), LabelOf(Reason.ProbeFails)];

    public List<ShownProblem> With(IReadOnlyList<ServiceProblem> problems)
    {
        var losses = rows.Where(static row => row.IsServer).GroupBy(static row => row.Proxy)
            .Select(static backend => new Loss(backend.Key, ServerGroup.Of(backend), !backend.Any(static s => s.IsUp)))
            .Where(static loss => loss.HasNone || loss.Down.Count > 0).ToList();

        // A passive node's balancer may still reach servers that the active one has lost.
        bool seesTheSame = reported.All(backend => losses.Exists(loss => loss.HasNone && loss.Backend == backend.Key));
        var replaced = problems.Where(p => seesTheSame && p.Reason == BackendDown).ToList();
        bool explainsNodes = seesTheSame && losses.Exists(static loss => loss.HasNone);
        var ofNodes = problems.Where(p => explainsNodes && p.LacksServers).ToList();
        var ofStatus = replaced.Concat(ofNodes).MaxBy(static p => p.State);
        var own = losses.Where(loss => seesTheSame || !reported.Contains(loss.Backend))
            .GroupBy(static loss => loss.Cause).Select(same => Problem([.. same], ofStatus))
            .OrderByDescending(static p => p.State).ToList();
        if (own is not [{ State: ServiceState.Critical } outage, ..])
        {
            return [.. problems.Except(replaced).Concat(own).Select(Alone)];
        }

        var effects = ofNodes.Union(problems.Where(static p => EffectReasons.Contains(p.Reason))).ToList();
        var others = problems.Except(replaced).Except(effects).Concat(own.Skip(1));
        return [new(outage, effects), .. others.OrderByDescending(static p => p.State).Select(Alone)];
    }

    private static ShownProblem Alone(ServiceProblem problem) => new(problem, []);

    private static string LabelOf(Reason reason) => Finding.Warning(reason, "").Label;

    private static string List(IEnumerable<string> names)
    {
        var all = names.ToList();
        string rest = all.Count > Named ? $" and {all.Count - Named} more" : "";
        return string.Join(", ", all.Take(Named)) + rest;
    }

    private static string Text(List<Loss> losses)
    {
        var first = losses[0];
        string backends = List(losses.Select(static loss => loss.Backend));
        string where = losses.Count == 1 ? $"the backend {backends}" : $"the backends {backends}";
        if (first.Down.Count == 0 || first.TakenOut.Count > 0)
        {
            return $"No server gets clients in {where}.";
        }

        if (losses.Count == 1 && !first.HasNone)
        {
            return $"Backend {backends} has {ServerGroup.UpOf(first.Servers)} servers up.";
        }

        string names = List(first.Down.Select(static server => server.Name));
        string servers = first.Down.Count == 1 ? $"Server {names} is" : $"The servers {names} are";
        return $"{servers} down in {where}.{(first.HasNone ? " No other is up there." : "")}";
    }

    private static string CheckAdvice(List<ServerGroup> down) => down switch
    {
        [] => "Its servers have no address. Look at their states under Frontends.",
        [{ Worst: { Address: not "", CheckText: not "" } line } one] =>
            $"Check {one.Name} at {line.Address} ({line.CheckText}).",
        _ => $"Check {List(down.Select(static s => s.Name))}. The result of each check is under Frontends.",
    };

    /// <param name="losses">Backends that have lost the same servers.</param>
    /// <param name="ofStatus">The status's own problem, whose advice may name a commit or DNS.</param>
    private ServiceProblem Problem(List<Loss> losses, ServiceProblem? ofStatus)
    {
        var first = losses[0];
        bool isReported = ofStatus is not null && first.HasNone;
        bool isOutage = isReported && (ofStatus is { LacksServers: true, State: ServiceState.Critical }
            || losses.Exists(loss => reported[loss.Backend].Contains(true)));
        string advice = CheckAdvice(first.Down);
        if (first.TakenOut.Count > 0)
        {
            var lines = first.TakenOut.Select(static server => $"{server.Worst.Proxy}/{server.Worst.Name}");
            advice = $"To bring back what was taken out: buoy server ready {string.Join(' ', lines)}";
        }
        else if (isReported && ofStatus!.Advice is { } general)
        {
            advice = first.Down.Count == 0 ? general : $"{advice} {general}";
        }

        var state = isOutage ? ServiceState.Critical : ServiceState.Warning;
        return new(state, Text(losses), advice, isReported ? BackendDown : "");
    }

    /// <summary>A backend in which some servers are not up.</summary>
    private sealed record Loss(string Backend, List<ServerGroup> Servers, bool HasNone)
    {
        public List<ServerGroup> Down { get; } = Servers.FindAll(static server => server.IsDown);

        /// <summary>The servers that an operator has taken out. They matter only if no other is up.</summary>
        public List<ServerGroup> TakenOut { get; } =
            Servers.FindAll(server => HasNone && server.IsTakenOut);

        /// <summary>Backends with the same cause share one problem.</summary>
        public string Cause => $"{HasNone} {ServerGroup.KeyOf(Down)} / {ServerGroup.KeyOf(TakenOut)}";
    }
}
