using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>
/// <c>server-template PREFIX N|RANGE ADDRESS …</c>: servers that differ in their number only (configuration manual
/// 4.2).
/// </summary>
internal static class ServerTemplateParser
{
    /// <summary>The maximum number of servers of one template.</summary>
    private const int MaxServers = 65_536;

    public static void Parse(LoadingContext context, ProxyBuilder proxy, ProxySettings settings)
    {
        string place = $"config : [{context.Place}] : ";
        string prefix = context[1];
        if (prefix.Length == 0 || context[2].Length == 0 || context[3].Length == 0)
        {
            context.Add(Severity.Alert,
                $"{place}'server-template' expects a prefix, a number or a range of servers, and then an address.");
            return;
        }

        if (Units.BadNameCharacter(prefix) is { } bad)
        {
            context.Add(Severity.Alert,
                $"{place}character '{bad}' is not permitted in server-template prefix '{prefix}'.");
            return;
        }

        int dash = context[2].IndexOf('-');
        int low = dash > 0 ? context.Number(context[2][..dash]) : 1;
        int high = context.Number(dash > 0 ? context[2][(dash + 1)..] : context[2]);
        if (dash == 0 || low < 0 || high < low || high - low >= MaxServers)
        {
            context.Add(Severity.Alert, $"{place}Wrong server-template number or range arg '{context[2]}'.");
            return;
        }

        context.TemplateServers.Take(high - low + 1);
        var words = context.Words;
        int before = proxy.Servers.Count;
        context.Words = ["server", $"{prefix}{low}", .. words.Skip(3)];
        ServerParser.Parse(context, proxy, settings);
        context.Words = words;
        if (proxy.Servers.Count == before)
        {
            return;
        }

        var first = proxy.Servers[^1];
        for (long i = low + 1L; i <= high; i++)
        {
            proxy.Servers.Add(
                first with { Name = FormattableString.Invariant($"{prefix}{i}"), Id = 0, ForcedId = false });
        }
    }
}
