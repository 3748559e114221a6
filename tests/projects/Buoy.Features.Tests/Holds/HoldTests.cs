using System.Net;
using Buoy.Balancer.Trials;
using Buoy.Features.Holds;
using Buoy.Metrics.Traffic;
using Buoy.Replication;

namespace Buoy.Features.Tests;

public sealed class HoldTests
{
    [Theory]
    [InlineData("30")]
    [InlineData("0s")]
    [InlineData("-1h")]
    [InlineData("366d")]
    [InlineData("4294967295w")]
    [InlineData("")]
    public void Time_ThatIsAGuessOrTooLong_IsRefused(string text) =>
        Assert.Contains($"'{text}'", Assert.Throws<FormatException>(() => HoldInput.SecondsOf(text)).Message);

    [Theory]
    [InlineData("https://shop.test")]
    [InlineData("shop.test:443")]
    [InlineData("shop.test\nheld")]
    [InlineData("a.*.test")]
    [InlineData("*")]
    [InlineData("")]
    public void Site_ThatNoHostHeaderNames_IsRefused(string text) =>
        Assert.Throws<FormatException>(() => HoldInput.SiteOf(text));

    [Fact]
    public void List_SkipsComments_AndNamesABadLine()
    {
        string[] lines = ["# bad hosts", "192.0.2.0/24 ; SBL1", "", " ::ffff:192.0.2.9", "2001:DB8::/32"];
        Assert.Equal("192.0.2.0/24 192.0.2.9 2001:db8::/32", string.Join(' ', HoldInput.NetworksOf(lines, "f")));
        var error = Assert.Throws<FormatException>(() => HoldInput.NetworksOf([.. lines, "10.1"], "f"));
        Assert.StartsWith("f:6: the line is '10.1'", error.Message);
    }

    /// <summary>Four clients come through two proxies of a CDN, and the first of them floods.</summary>
    [Theory]
    [InlineData("192.0.2.1", null)]
    [InlineData("192.0.2.0/30", "3 of 4")]
    [InlineData("2001:db8::/32", "2 of 2")]
    [InlineData("10.0.0.0/24", "10.0.0.11, which is an address of a node")]
    [InlineData("64.0.0.0/7", "large part")]
    [InlineData("64.0.0.0/8", null)]
    public void Guard_CountsAddressesAndNotRequests(string text, string? objection)
    {
        List<ClientNetwork> networks = [ClientNetwork.Parse(text)];
        var results = Enumerable.Range(1, 4)
            .Select(static n => Served("a.test", "web", 0xC0000200 + (uint)n, n == 1 ? 999 : 1));
        var sample = Enumerable.Range(1, 2)
            .Select(static n => new SampledRequest(IPAddress.Parse($"2001:db8::{n}"), new(IPAddress.Any, 80)));
        var reach = HoldSurvey.ReachOf(new(networks), [IPAddress.Parse("10.0.0.11")], results, [.. sample]);
        string? found = BlockGuard.Objection(networks, reach);
        Assert.Equal(objection is null, found is null);
        Assert.Contains(objection ?? "", found ?? "");
    }

    [Theory]
    [InlineData("a.test=web,a.test=files,b.test=files,b.test=blog", "web")]
    [InlineData("frontend f=web", "web")]
    [InlineData("frontend f=web,frontend g=db", "")]
    [InlineData("frontend f=web,b.test=blog", "")]
    public void Backends_OfASite_AreOnlyItsOwn(string served, string own)
    {
        var results = served.Split(',').Select(static pair => pair.Split('=')).Select(p => Served(p[0], p[1], 1, 1));
        Assert.Equal(own, string.Join(' ', HoldSurvey.BackendsOf("a.test", [.. results])));
    }

    [Fact]
    public void Name_IsKnownByARouteOrARequest_AndHasTheAliasesOfItsSite()
    {
        using var file = new EditedFile(EditedFile.Style("named-acls"));
        file.Add(EditedFile.Site("acme", "shop.test.example", "shop.test.other"));
        var known = new KnownSites();
        known.Add(file.Read());
        known.Add(["Example.com:80", "www.example.com.", "192.0.2.1", "[2001:db8::1]", "*.example.net"]);
        string[] right = ["wiki.example.org", "*.example.org", "example.com", "*.example.net"];
        string[] wrong = ["wiky.example.org", "192.0.2.1", "any.example.net", "*.example.info"];
        Assert.Equal(right, right.Concat(wrong).Where(known.Has));
        Assert.Contains("wiki.example.org", known.Suggestion("wiky.example.org"));
        Assert.Equal(["docs.example.org"], known.AliasesOf("wiki.example.org"));
        Assert.Equal(["shop.test.other"], known.AliasesOf("shop.test.example"));
        Assert.Equal(["www.example.com"], known.AliasesOf("example.com"));
        Assert.Equal(["example.com"], known.AliasesOf("*.example.com"));
        Assert.Empty(known.AliasesOf("blog.example.org"));
    }

    private static ClientResult Served(string site, string backend, uint client, int count) =>
        new(new(site, backend, "", RequestOutcome.Served, 0), client, 0, 0, count);
}
