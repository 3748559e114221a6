using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Trials;
using Buoy.Control;

namespace Buoy.Features.Apply.Trials;

/// <summary>Sends the request of <c>buoy explain URL</c> to a candidate.</summary>
internal static class UrlTrial
{
    private const int RequestMs = 10_000;

    /// <summary>These addresses are reserved for documentation, so no allow list should have them.</summary>
    internal static readonly IPAddress Stranger = IPAddress.Parse("203.0.113.99"),
        Stranger6 = IPAddress.Parse("2001:db8:ffff::99");

    public static CandidateReport Run(CandidateJob job)
    {
        using var candidate = new Candidate(job.Arguments, job.Tree);
        return new() { Explanation = candidate.Run(client => Explain(client, job.Url!)).GetAwaiter().GetResult() };
    }

    private static UrlExplanation Explain(CandidateClient client, UrlRequest asked)
    {
        var url = new Uri(asked.Url);
        var to = new IPEndPoint(Destination(client, asked, url), url.Port);
        var stranger = to.AddressFamily == AddressFamily.InterNetwork ? Stranger : Stranger6;
        var from = asked.From is null ? stranger : IPAddress.Parse(asked.From);
        if (from.AddressFamily != to.AddressFamily)
        {
            throw new IOException($"a client at {from} cannot connect to {to.Address}, of another family");
        }

        bool isProxied = client.Listeners.Exists(l => l.ExpectsProxyHeader && Takes(l.Address, to));
        var request = Request(asked, url, from, to) with { Proxied = isProxied ? (from, to) : null };
        if (url.Scheme == "tcp" && client.Listeners.Exists(l => l.IsTls && Takes(l.Address, to)))
        {
            request = request with { Sni = url.HostNameType == UriHostNameType.Dns ? url.IdnHost : "" };
        }

        List<string> headers = [.. (asked.Headers ?? []).Select(BytesOf)];
        var result = client.Replay(request, RequestMs, headers);

        // Browsers use HTTP/2 where they can, and its URL is absolute, which some rules do not expect.
        var ofBrowser = url.Scheme == Uri.UriSchemeHttps
            ? client.Replay(request with { IsHttp2 = true }, RequestMs, headers) : null;
        bool differs = ofBrowser is { IsHttp2: true } && GistOf(ofBrowser) != GistOf(result);
        return ExplanationOf(request, result) with { Http2 = differs ? ExplanationOf(request, ofBrowser!) : null };
    }

    /// <summary>A rule's target may have a unique id, so the rules that have acted stand for it.</summary>
    private static (ReplayEnd, int?, string?, string) GistOf(ReplayResult result) => (result.End,
        result.End == ReplayEnd.Responded ? result.Status : null, result.Backend,
        string.Join(' ', result.Rules.Select(static rule => $"{rule.File}:{rule.Line}")));

    private static UrlExplanation ExplanationOf(SampledRequest request, ReplayResult result) => new(
        $"{request.Client}", $"{request.Listener}", result.Certificate, result.Steps.FirstOrDefault()?.Text,
        result.Steps, result.Backend, JsonNamingPolicy.SnakeCaseLower.ConvertName($"{result.End}"), result.Status,
        Printable(result.Request), Printable(result.Response), result.Caveats);

    private static SampledRequest Request(UrlRequest asked, Uri url, IPAddress from, IPEndPoint to)
    {
        if (url.Scheme == "tcp")
        {
            return new(from, to);
        }

        // The path is sent as it was typed, because a rule may be about its spelling.
        string rest = asked.Url.Split("://", 2)[1].Split('#')[0];
        int at = rest.IndexOfAny(['/', '?']);
        string path = at < 0 ? "" : rest[at..];
        string sni = url.HostNameType == UriHostNameType.Dns ? url.IdnHost : "";
        string host = sni == "" ? url.Host : sni;
        return new(from, to)
        {
            Sni = url.Scheme == Uri.UriSchemeHttps ? sni : null,
            Method = asked.Method ?? "GET",
            Host = url.IsDefaultPort ? host : $"{host}:{url.Port}",
            Path = BytesOf(path is ['/', ..] ? path : "/" + path),
        };
    }

    /// <summary>DNS is not asked, because a site's name may lead to a CDN or a router, or not exist yet.</summary>
    private static IPAddress Destination(CandidateClient client, UrlRequest asked, Uri url)
    {
        if (IPAddress.TryParse(asked.To ?? url.IdnHost, out var given))
        {
            return given;
        }

        var listeners = client.Listeners.ConvertAll(static l => l.Address).FindAll(l => l.Port == url.Port);
        var bound = listeners.Select(static l => l.Address).Where(static a => !FrontendChains.IsWildcard(a));
        IPAddress[] known =
        [
            .. (asked.FloatingIps ?? []).Select(IPAddress.Parse), .. bound.OrderBy(IPAddress.IsLoopback),
            IPAddress.Parse("192.0.2.1"), IPAddress.Parse("2001:db8::1"),
        ];
        var family = asked.From is null ? (AddressFamily?)null : IPAddress.Parse(asked.From).AddressFamily;
        var usable = Array.FindAll(known, address => address.AddressFamily == (family ?? address.AddressFamily));
        return Array.Find(usable, address => listeners.Exists(l => Takes(l, new(address, url.Port)))) ?? usable[0];
    }

    private static bool Takes(IPEndPoint listener, IPEndPoint to)
    {
        bool isAny = listener.Address.Equals(IPAddress.IPv6Any)
            || (listener.Address.Equals(IPAddress.Any) && to.AddressFamily == AddressFamily.InterNetwork);
        return listener.Port == to.Port && (isAny || listener.Address.Equals(to.Address));
    }

    private static string BytesOf(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    private static List<string>? Printable(IReadOnlyList<string>? lines) =>
        lines?.Select(static line => PrintableText.OfBytes(line)).ToList();
}
