using System.Net;
using Buoy.Balancer.Trials;
using Buoy.Control;
using Buoy.Features.Apply.Trials;

namespace Buoy.Features.Tests;

public sealed class TrialTests
{
    private static readonly SampledRequest Start = new(IPAddress.Parse("192.0.2.7"), IPEndPoint.Parse("192.0.2.1:443"))
    {
        Method = "GET", Host = "site", Path = "/", Weight = 1,
    };

    public static TheoryData<string, string, DifferenceKind?> Pairs => new()
    {
        { "web a /", "web b /", null },
        { "web a /", "www a /", null },
        { "web a /?t=1", "web a /?t=2", null },
        { "web a /", "api b /", DifferenceKind.Backend },
        { "web a /", "web a /x", DifferenceKind.Path },
        { "web a /", "403", DifferenceKind.Denial },
        { "web a /", "301 /x", DifferenceKind.Redirect },
        { "web a /", "NoServer", DifferenceKind.Denial },
        { "web a /", "Loop", DifferenceKind.Denial },
        { "web a /", "NoListener", DifferenceKind.LostPort },
        { "web a /", "NoHandshake", DifferenceKind.Handshake },
        { "web a /", "Unknown", null },
        { "301 /x?t=1", "301 /x?t=2", null },
        { "301 /x", "301 /y", DifferenceKind.Redirect },
        { "403", "web a /", DifferenceKind.LostDenial },
        { "Closed", "web a /", DifferenceKind.LostDenial },
        { "Closed", "NoHandshake", null },
        { "NoServer", "web a /", null },
        { "NoServer", "NoServer", null },
        { "NoListener", "403", null },
    };

    [Theory]
    [MemberData(nameof(Pairs))]
    public void Results_OfOneRequest_DifferOnlyWhereAClientIsTreatedOtherwise(
        string before, string after, DifferenceKind? expected) =>
        Assert.Equal(expected, ResultComparison.Of(Result(before), Result(after))?.Kind);

    [Fact]
    public void Plan_OfALargeSample_KeepsEachPlaceAndItsShare()
    {
        var busy = Enumerable.Range(0, 900).Select(i => Start with { Path = $"/items/{i}", Weight = 10 });
        var plan = ReplayPlan.Of([.. busy, Start with { Path = "/rare/1" }, Start, Start]);
        var shares = plan.GroupBy(static p => ReplayPlan.PlaceOf(p.Request))
            .ToDictionary(static place => place.Key, static place => Math.Round(place.Sum(p => p.Request.Weight)));
        Assert.Equal(ReplayPlan.MaxRequests, plan.Count);
        Assert.Equal([9000, 2, 1], new[] { shares["site/items"], shares["site/"], shares["site/rare"] });
    }

    [Fact]
    public void Sample_WithAnyBytes_IsReadBackAndPrintedAsText()
    {
        string bytes = string.Concat(Enumerable.Range(0, 256).Select(static i => (char)i));
        List<SampledRequest> sample =
        [
            Start with { Host = bytes, Path = bytes, Sni = "" },
            Start with { Proxied = (Start.Client, Start.Listener) },
        ];
        Assert.Equal(sample, SampledRequest.ReadAll(SampledRequest.WriteAll(sample)));
        Assert.Null(SampledRequest.ReadAll("Unknown command\n\n"));
        Assert.Matches("^[ -~]+$", PrintableText.OfBytes(bytes));
    }

    private static ReplayResult Result(string text) => text.Split(' ') switch
    {
        [var backend, var servers, var path] =>
            new(ReplayEnd.Forwarded) { Backend = backend, Servers = servers, Request = [$"GET {path}"] },
        [var status, var to] => new(ReplayEnd.Responded) { Response = [$"HTTP/1.1 {status} -", $"location: {to}"] },
        ["403"] => new(ReplayEnd.Responded) { Response = ["HTTP/1.1 403 -"] },
        _ => new(Enum.Parse<ReplayEnd>(text)) { Backend = "web" },
    };
}
