using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Loading;
using Buoy.Balancer.StickTables;
using Buoy.Cib;
using Buoy.Service;

namespace Buoy.Features.Check;

/// <summary>
/// Finds the limits and settings of a haproxy.cfg that behave differently when several nodes are active.
/// </summary>
/// <param name="SumsCounters">Whether stick tables add up the counters of all nodes.</param>
internal sealed record NodeLimits(BalancerConfig Config, bool SumsCounters)
{
    public const string Variable = "BUOY_COUNTERS", SumLine = $"setenv {Variable} cluster";

    private IEnumerable<ProxyConfig> Proxies => Config.Proxies.Where(static p => !p.Disabled);

    /// <summary>Returns null if the files are missing or invalid. That error is reported elsewhere.</summary>
    public static NodeLimits? Load(IReadOnlyList<string> files)
    {
        var options = LoadOptions.OfThisNode();
        string? counters = options.Variable(Variable);
        if (ConfigurationLoader.Load(files, options with { Export = Note }).Config is not { } config)
        {
            return null;
        }

        return new(config, counters == "cluster");

        void Note(string name, string? value)
        {
            if (name == Variable)
            {
                counters = value;
            }
        }
    }

    public void Print(TextWriter output)
    {
        var lines = Proxies.Select(p => (Place: $"{p.Place}, {p.Name}", Limits: Of(p)))
            .Prepend((Place: "global", Limits: OfGlobal())).Where(static s => s.Limits.Any()).ToList();
        if (lines.Count > 0)
        {
            output.WriteLine("\nLimits that count on each active node, so the cluster allows a multiple");
            lines.ForEach(s => output.WriteLine($"  {s.Place}: {string.Join(", ", s.Limits)}"));
        }
    }

    /// <summary>
    /// Returns a section that uses one of these floating IPs as its source address, which only one node can do.
    /// </summary>
    public ProxyConfig? ConnectingFrom(IEnumerable<CibPrimitive> floating) => Proxies.FirstOrDefault(p =>
        p.Servers.Select(static s => s.Source?.Address).Append(p.Source?.Address).Intersect(Parse(floating)).Any());

    public IEnumerable<ConfigWarning> Warnings(AllActive layout)
    {
        foreach (var p in Proxies.Where(p => !SumsCounters && p.StickTable?.Stores.Any(IsSummed) == true))
        {
            yield return new ConfigWarning($"{p.StickTable!.Place}",
                $"each active node counts for itself in the stick table of {p.Name}, so its limits multiply",
                $"put '{SumLine}' into the global section");
        }

        foreach (var (place, table, peers) in TableSharing.Unshared(Config))
        {
            yield return new ConfigWarning(place,
                $"the stick table {table} is not shared, because the peers section {peers} reaches no other node",
                "declare the table without peers, so that the cluster shares it, or list all nodes in that section");
        }

        foreach (var p in Proxies.Where(TableSharing.Sticks))
        {
            yield return new ConfigWarning($"{p.Place}",
                $"'stick on' or 'stick match' in {p.Name} can give a client another server on each active node",
                "use a cookie, or 'balance source' with 'hash-type consistent'");
        }

        // With a shared floating IP, the single ones are only return addresses, to which no client connects.
        List<IPAddress> fronts = layout.Shared.Count > 0 ? [] : [.. Parse(layout.Single)];
        var named = Proxies.SelectMany(static p => p.Binds).Where(b => fronts.Contains(b.EndPoint?.Address!)).ToList();
        var portsOf = named.ToLookup(static b => b.EndPoint!.Address, static b => b.EndPoint!.Port);
        var ports = named.GroupBy(static b => (b.EndPoint!.Port, b.EndPoint.AddressFamily))
            .DistinctBy(static g => g.First().Text);
        foreach (var port in ports)
        {
            var ownPorts = portsOf[port.First().EndPoint!.Address];
            bool IsOfAnotherService(IPAddress a) => portsOf.Contains(a) && !portsOf[a].Intersect(ownPorts).Any();
            var unbound = fronts.Where(a => a.AddressFamily == port.Key.AddressFamily && !IsOfAnotherService(a))
                .Except(port.Select(static b => b.EndPoint!.Address)).ToList();
            if (unbound.Count > 0)
            {
                yield return new ConfigWarning(
                    $"{port.First().Place}", $"'bind {port.First().Text}' names one floating IP, and "
                    + $"no line has that port for {string.Join(" or ", unbound)}",
                    "if DNS is to send the same clients there, first add a bind line for each and run 'buoy apply'");
            }
        }
    }

    private static IEnumerable<IPAddress> Parse(IEnumerable<CibPrimitive> floating) =>
        floating.SelectMany(static p => p.Addresses).Where(static a => IPAddress.IsValid(a)).Select(IPAddress.Parse);

    private static bool IsSummed(StickStore store) => store.Type is not (
        StickData.ServerId or StickData.ServerKey or StickData.Gpt0 or StickData.Gpt or StickData.ConnCur);

    private static IEnumerable<string> Given(IEnumerable<(string Keyword, int? Value)> limits) =>
        limits.Where(static l => l.Value > 0).Select(static l => $"{l.Keyword} {l.Value}").Distinct();

    private IEnumerable<string> OfGlobal() => Given(
    [
        ("maxconn", Config.Global.MaxConn), ("maxconnrate", Config.Global.ConnectionRate),
        ("maxsessrate", Config.Global.SessionRate),
    ]);

    private static IEnumerable<string> Of(ProxyConfig p) =>
    [
        .. Given(p.HasFrontend ? [("maxconn", p.MaxConn), ("rate-limit sessions", p.SessionRate)] : []),
        .. Given(p.Binds.Select(static b => ("bind maxconn", b.MaxConn))),
        .. Given(p.HasBackend ? [("fullconn", p.FullConn)] : []),
        .. Given(p.Servers.Select(static s => ("server maxconn", s.MaxConn))),
        .. Given(p.Servers.Select(static s => ("server maxqueue", (int?)s.MaxQueue))),
        .. (p.StickTable?.Stores ?? []).Where(static s => s.Type == StickData.ConnCur).Select(static _ => "conn_cur"),
    ];
}
