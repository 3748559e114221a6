using System.Net;
using Buoy.Balancer.Trials;
using Buoy.Control;

namespace Buoy.Features.Apply.Trials;

/// <summary>A request that both candidates get.</summary>
/// <param name="Count">How many entries of the sample it stands for.</param>
/// <param name="Probe">The probe's URL, if it is one.</param>
internal sealed record PlannedRequest(SampledRequest Request, int Count, string? Probe = null);

/// <summary>Chooses the requests of a trial. It is pure.</summary>
internal static class ReplayPlan
{
    /// <summary>So many TLS handshakes take about half a second.</summary>
    public const int MaxRequests = 300;

    /// <summary>
    /// Returns each distinct request once. If there are too many, each place gets its turn, so that a rare one is still
    /// tried. A place's chosen requests then stand for its other ones too.
    /// </summary>
    public static List<PlannedRequest> Of(IEnumerable<SampledRequest> sample)
    {
        var distinct = sample.GroupBy(static request => request with { Weight = 0, Time = 0 })
            .Select(static same =>
                new PlannedRequest(same.Key with { Weight = same.Sum(static r => r.Weight) }, same.Count()));
        var places = distinct.GroupBy(static planned => (planned.Request.Listener, PlaceOf(planned.Request)))
            .OrderByDescending(WeightOf).ToList();
        var chosen = places
            .SelectMany(static place => place.Select((planned, turn) => (Place: place, Planned: planned, Turn: turn)))
            .OrderBy(static entry => entry.Turn).Take(MaxRequests).ToList();
        var chosenWeights = chosen.GroupBy(static entry => entry.Place, static entry => entry.Planned)
            .ToDictionary(static place => place.Key, WeightOf);
        return chosen.ConvertAll(entry =>
        {
            var request = entry.Planned.Request;
            double weight = request.Weight * WeightOf(entry.Place) / chosenWeights[entry.Place];
            return entry.Planned with { Request = request with { Weight = weight } };
        });
    }

    public static IEnumerable<PlannedRequest> Of(ProbeOrigin origin) =>
        SourcesOf(origin).Select(source => new PlannedRequest(Request(origin.Probe, source), 0, origin.Probe.Url));

    public static IEnumerable<IPAddress> SourcesOf(ProbeOrigin origin) => origin.Sources.Select(IPAddress.Parse)
        .Where(source => source.AddressFamily == origin.Probe.Target.AddressFamily);

    /// <summary>It has only a path's first segment, because the rest often names a person or a token.</summary>
    public static string PlaceOf(SampledRequest request)
    {
        if (request.Method == "")
        {
            return request.Sni is [_, ..] name ? $"{name}:{request.Listener.Port}" : $"{request.Listener}";
        }

        string host = request.Host == "" ? $"{request.Listener}" : request.Host;
        return $"{host}/{request.Path.Split('/').ElementAtOrDefault(1)}";
    }

    private static SampledRequest Request(Probe probe, IPAddress source)
    {
        var url = new Uri(probe.Url);
        var request = new SampledRequest(source, probe.Target);
        if (probe.OnlyConnects)
        {
            return request;
        }

        string sni = url.HostNameType == UriHostNameType.Dns ? url.IdnHost : "";
        string host = sni == "" ? url.Host : sni;
        return request with
        {
            Sni = url.Scheme == Uri.UriSchemeHttps ? sni : null,
            Method = "GET",
            Host = url.IsDefaultPort ? host : $"{host}:{url.Port}",
            Path = url.PathAndQuery,
        };
    }

    private static double WeightOf(IEnumerable<PlannedRequest> requests) =>
        requests.Sum(static planned => planned.Request.Weight);
}
