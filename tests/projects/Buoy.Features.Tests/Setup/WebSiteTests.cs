using Buoy.Balancer.Loading;
using Buoy.Features.Floor;
using Buoy.Features.Setup;

namespace Buoy.Features.Tests;

/// <summary>The file of <c>buoy init --site</c>. tests/cluster/e2e/manual/test_web_site.py runs the command.</summary>
public sealed class WebSiteTests
{
    private static readonly SiteOptions Plain =
        new(["www.example.com"], ["192.168.4.21:8080", "192.168.4.22:8080"], null, null, null);

    [Fact]
    public void File_OfTheTutorial_IsWhatInitWrites()
    {
        string written = WebSite.Parse(Plain with { Cert = "fullchain.pem" }).HaproxyCfg();
        string shown = string.Join('\n', written.Split('\n').Select(static l => l.Length > 0 ? "    " + l : l));
        string page = File.ReadAllText(Path.Combine(SharedData.Repository, "docs", "web-site.md"));
        Assert.Contains($":\n\n{shown}\nTo change it", page);
    }

    [Theory]
    [InlineData(null, false, false, 1)]
    [InlineData(null, true, true, 2)]
    [InlineData("admin@example.com", false, false, 2)]
    [InlineData("admin@example.com", true, false, 4)]
    public void File_OfEachKind_LoadsWithoutAWarning(string? acme, bool hasIpv6, bool isAllActive, int listeners)
    {
        var site = WebSite.Parse(Plain with { Acme = acme }) with { HasIpv6 = hasIpv6, IsAllActive = isAllActive };
        var loaded = Load(site.HaproxyCfg("/nonexistent/site.pem"));
        Assert.Empty(loaded.Diagnostics);
        Assert.Equal(listeners, loaded.Config!.Binds.Count);
    }

    /// <summary>Release 0.8.0 started with such a file, also under <c>zero-warning</c>.</summary>
    [Fact]
    public void Wildcard_InAcmeDomains_WarnsAndLoads()
    {
        string text = WebSite.Parse(Plain with { Acme = "admin@example.com" }).HaproxyCfg("/nonexistent/site.pem");
        var loaded = Load(text.Replace("domains www.example.com", "domains example.com,*.example.com"));
        Assert.NotNull(loaded.Config);
        var warning = Assert.Single(loaded.Diagnostics);
        Assert.True(warning.Advisory);
        Assert.Contains("the wildcard '*.example.com', which HTTP-01 cannot obtain", warning.Text);
    }

    [Fact]
    public void Names_AsTyped_AreThoseOfDns() => Assert.Equal(["www.example.com", "xn--bcher-kva.example"],
        WebSite.Parse(Plain with { Names = ["WWW.Example.com", "Bücher.example", "www.example.com"] }).Names);

    /// <summary>The expected names are those that Chromium's URL parser gives.</summary>
    [Theory]
    [InlineData("www.example.com.", "www.example.com")]
    [InlineData("Bu\u0308cher.example.", "xn--bcher-kva.example")]
    [InlineData("\uff33\uff48\uff4f\uff50\u3002example", "shop.example")]
    [InlineData("\u0130stanbul.example", "xn--istanbul-o0e.example")]
    [InlineData("stra\u00dfe.example", "xn--strae-oqa.example")]
    public void Name_IsTheSameForSitesPausesAndProbes(string typed, string name)
    {
        Assert.Equal([name], WebSite.Parse(Plain with { Names = [typed] }).Names);
        Assert.Equal(name, Features.Holds.HoldInput.SiteOf(typed));
        Assert.Equal($"https://{name}:8443/A.?b", SiteName.InUrl($"https://{typed}:8443/A.?b"));
    }

    [Fact]
    public void File_ThatLacksOnlyRules_IsThatOfTheSameOptions()
    {
        var site = WebSite.Parse(Plain with { Cert = "fullchain.pem" });
        string[] added = ["own_name", "site's names", "ciphers", "spellings", "bare address", "-m reg"];
        string earlier = string.Join('\n', site.HaproxyCfg().Split('\n').Where(line => !added.Any(line.Contains)));
        Assert.True(site.IsWrittenIn(site.HaproxyCfg()) && site.IsWrittenIn(earlier));
        Assert.False(site.IsWrittenIn(earlier.Replace(":8080", ":8081")));
        Assert.False(site.IsWrittenIn(earlier + "# mine\n"));
        Assert.False((site with { Names = [.. site.Names, "example.com"] }).IsWrittenIn(site.HaproxyCfg()));
    }

    [Theory]
    [InlineData("https://www.example.com/", "expected a host name")]
    [InlineData("a.example,b.example", "expected a host name")]
    [InlineData("a.example\n  bind :81", "expected a host name")]
    [InlineData("a.example\n", "expected a host name")]
    [InlineData("$(id).example", "expected a host name")]
    [InlineData("a..example", "expected a host name")]
    [InlineData("", "expected a host name")]
    [InlineData("*.example.com", "cannot obtain a wildcard")]
    [InlineData("192.168.4.20", "expected the host name that the certificate is for")]
    [InlineData("intranet", "needs a public name")]
    public void Name_ThatIsWrong_IsRefused(string name, string why) =>
        AssertRefused(Plain with { Names = [name], Acme = "admin@example.com" }, why);

    [Theory]
    [InlineData("192.168.4.21")]
    [InlineData("192.168.4:8080")]
    [InlineData("192.168.4.021:8080")]
    [InlineData("192.168.4.21:80800")]
    [InlineData("192.168.4.21:8080,192.168.4.22:8080")]
    [InlineData("2001:db8::21:8080")]
    [InlineData("web1:8080")]
    [InlineData("")]
    public void Server_ThatIsWrong_IsRefused(string server) =>
        AssertRefused(Plain with { Servers = [server] }, $"--server is '{server}', expected IP:PORT");

    [Fact]
    public void Options_ThatDoNotFit_AreRefused()
    {
        AssertRefused(Plain with { Names = [] }, "need --site");
        AssertRefused(Plain with { Servers = [] }, "needs --server");
        AssertRefused(Plain with { Key = "key" }, "--key needs --cert");
        AssertRefused(Plain with { Cert = "cert", Acme = "admin@example.com" }, "excludes --cert");
        AssertRefused(Plain with { Acme = "admin@example.com\n  map a" }, "expected a mail address");
    }

    [Theory]
    [InlineData("<html><TITLE lang=en>\n  Example shop\n</TITLE>", "Example shop")]
    [InlineData("<title>Tom &amp; Jerry's $(id) \u001b[2J`x` home page</title>", "home page")]
    [InlineData("<title>--help</title>", "help")]
    [InlineData("<title>店</title>", null)]
    [InlineData("{}", null)]
    public void Text_ForAProbe_IsPlainWordsOfTheTitle(string page, string? text) =>
        Assert.Equal(text, SiteServer.TextOf(page));

    [Theory]
    [InlineData("admin@example.com", null, "Shop", "Shop")]
    [InlineData(null, 401, "Other", null)]
    public void Probe_ExpectsWhatAllServersGive_AndTrustsAnyIssuer(
        string? acme, int? status, string secondTitle, string? text)
    {
        var site = WebSite.Parse(Plain with { Acme = acme });
        SiteServer first = new(site.Servers[0], null, "Shop") { Status = status };
        SiteServer[] servers = [first, first with { Text = secondTitle }, new(site.Servers[1], "is down", null)];
        var probe = new SitePlan(site, null, false, servers).ProbeFor("192.0.2.9", isRouted: true);
        Assert.Equal($"{(acme is null ? "http" : "https")}://www.example.com/", probe.Url);
        Assert.Equal((status, text, acme is not null), (probe.Status, probe.Text, probe.TrustsAnyIssuer));
        Assert.True(probe is { IsLocal: true, IsInsecure: false });
    }

    private static void AssertRefused(SiteOptions options, string why) =>
        Assert.Contains(why, Assert.Throws<FormatException>(() => WebSite.Parse(options)).Message);

    private static LoadResult Load(string text)
    {
        string path = Path.GetTempFileName();
        try
        {
            // The package makes the account, and this machine may not have it.
            File.WriteAllText(path, text);
            return ConfigurationLoader.Load([path], new() { FindUser = static _ => 99, FindGroup = static _ => 99 });
        }
        finally
        {
            File.Delete(path);
        }
    }
}
