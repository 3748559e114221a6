using Buoy.Balancer.Configuration;
using Buoy.Features.Sites;
using Buoy.Features.Sites.Editing;

namespace Buoy.Features.Tests;

public sealed class SiteEditTests
{
    private const string Shop = "shop.test.example";
    private const string Login = "http-request forward-auth wiki /oauth2/auth unless { path_beg /oauth2/ }";

    private static readonly string[] Kinds = ["plain", "cert", "acme"];

    /// <summary>The kinds of sites for which a style has no single right place. All others must be edited.</summary>
    private static readonly Dictionary<string, string> Ambiguous = new()
    {
        ["conditional-route"] = "plain cert acme", ["host-map"] = "plain", ["host-allow-list"] = "plain cert acme",
        ["two-addresses"] = "plain cert acme", ["tls-passes-through"] = "cert acme",
    };

    private static string[] StyleNames =>
        [.. Directory.GetFiles(EditedFile.Styles).Select(static f => Path.GetFileNameWithoutExtension(f)).Order()];

    [Fact]
    public void Styles_GetASiteAndComeBackWhole_OrAreRefusedWithTheLines() => Assert.All(StyleNames, static style =>
    {
        var refused = Kinds.Where(kind => RoundTrip(EditedFile.Style(style), kind) == "ambiguous");
        Assert.Equal(Ambiguous.GetValueOrDefault(style, ""), string.Join(' ', refused));
    });

    [Fact]
    public void Examples_GetASiteAndComeBackWhole_UnlessTheyHaveNoFrontendForIt()
    {
        string root = Buoy.Tests.SharedData.Repository;
        var results =
            from file in Directory.GetFiles(Path.Combine(root, "examples"), "haproxy.cfg", SearchOption.AllDirectories)
            let folder = Path.GetDirectoryName(file)!
            let lines = File.ReadAllLines(file).Where(static line => !line.Contains("errorfile"))
            let text = string.Concat(lines.Select(line => $"{line}\n")).Replace("/etc/haproxy/", $"{folder}/")
                .Replace("default-path config", $"default-path origin {folder}")
            orderby folder
            select $"{Path.GetFileName(folder)}: {string.Join(' ', Kinds.Select(kind => RoundTrip(text, kind)))}";
        string[] withWebPort =
        [
            "bgp: edited edited edited", "http3: needs-tls edited ambiguous", "web-acme: needs-tls edited edited",
        ];
        Assert.Equal(withWebPort, results.Where(static result => !result.EndsWith("ambiguous ambiguous ambiguous")));
    }

    [Fact]
    public void Sites_AddedAndRemovedInAnyOrder_GiveEachByteBack() => Assert.All(Enumerable.Range(1, 25), static seed =>
    {
        var random = new Random(seed);
        string[] styles = [.. StyleNames.Except(Ambiguous.Keys)];
        string text = AsSaved(EditedFile.Style(styles[random.Next(styles.Length)]), random);
        using var file = new EditedFile(text);
        string[] names = [.. Enumerable.Range(0, random.Next(1, 4)).Select(static n => $"site{n}.test.example")];
        foreach (string name in names)
        {
            string kind = Kinds[random.Next(text.Contains("redirect scheme") ? 1 : 0, Kinds.Length)];
            file.Add(EditedFile.Site(kind, random.Next(2) == 0 ? [name] : [name, $"www.{name}"]));
        }

        Assert.Equal(file.Text.ReplaceLineEndings(text.Contains('\r') ? "\r\n" : "\n"), file.Text);
        Assert.Subset(ListedSite.Of(file.Read()).SelectMany(static site => site.Names).ToHashSet(), names.ToHashSet());
        random.Shuffle(names);
        Array.ForEach(names, name => file.Remove(name));
        Assert.Equal(text, file.Text);
    });

    [Fact]
    public void SecondSite_InTheFileOfInit_SharesItsAccountAndItsChallenges()
    {
        string first = EditedFile.Site("acme", "www.example.com").HaproxyCfg();
        using var file = new EditedFile(first);
        file.Add(EditedFile.Site("acme", Shop));
        string certificate = Path.Combine(Path.GetDirectoryName(file.Path)!, $"{Shop}.pem");
        string expected = first
            .Replace("domains www.example.com\n",
                $"domains www.example.com\n  ssl-f-use crt {certificate} acme letsencrypt domains {Shop}\n")
            .Replace("  default_backend",
                $"  use_backend {Shop} if {{ req.hdr(host),host_only -i {Shop} }}\n  default_backend");
        Assert.StartsWith($"{expected}\nbackend {Shop}\n  balance roundrobin\n", file.Text);
        Assert.All(file.Read().Config.Proxies, static proxy => Assert.Equal(3_600_000, proxy.Timeouts.Tunnel));
    }

    [Fact]
    public void Route_ComesBeforeRulesOnThePath_AndTheChallengeBeforeTheRedirect()
    {
        using var paths = new EditedFile(EditedFile.Style("banners"));
        paths.Add(EditedFile.Site("plain", Shop));
        Assert.Contains($"-i {Shop} }}\n    # pictures\n    use_backend static", paths.Text);

        using var certbot = new EditedFile(EditedFile.Style("certbot"));
        certbot.Add(EditedFile.Site("acme", Shop));
        Assert.Contains($"-i {Shop} }}\n    http-request redirect scheme https code 301 unless", certbot.Text);
    }

    /// <summary>The bar stands for the place of the new route.</summary>
    [Theory]
    [InlineData(Login + ";use_backend wiki if { path_beg /oauth2/ };|use_backend app if { path_beg /static }")]
    [InlineData(Login + ";use_backend wiki if is_wiki || { path_beg /login/ };|")]
    [InlineData("use_backend app if is_wiki;use_backend wiki if { path_beg /.well-known/acme-challenge/ };|")]
    [InlineData("http-request deny if !{ src 10.0.0.0/8 } !{ path_beg /pub/ };use_backend wiki if { path_beg /pub };|")]
    [InlineData("use_backend banned unless { src 10.0.0.0/8 };|use_backend wiki if { hdr_end(host) .example }")]
    [InlineData("http-request deny unless { src 10.0.0.0/8 };|use_backend wiki if { src 10.0.0.0/8 }")]
    [InlineData("|use_backend banned unless is_wiki")]
    [InlineData("use_backend app if { path_beg /static };use_backend banned if { src 10.0.0.1 }")]
    [InlineData("http-request redirect prefix https://www.example.org code 301")]
    [InlineData("http-request return status 200")]
    [InlineData("use_backend app if { hdr_end(host) .example };use_backend banned if { src 10.0.0.1 }")]
    public void Route_ComesAfterThoseForAllSites_OrIsRefused(string rules)
    {
        using var file = new EditedFile(WithRules(rules.Replace("|use", "use").TrimEnd('|')));
        if (!rules.Contains('|'))
        {
            Assert.Throws<AmbiguousEditException>(() => file.Add(EditedFile.Site("plain", Shop)));
            return;
        }

        file.Add(EditedFile.Site("plain", Shop));
        string route = $"{new SiteLines([Shop]).Route};";
        Assert.StartsWith(WithRules(rules.Replace(";|", $";{route}").Replace("|use", $"{route}use")), file.Text);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData(" unless { ssl_fc }", true)]
    [InlineData(" if !{ ssl_fc } !{ path_beg /.well-known/acme-challenge/ }", true)]
    [InlineData(" if { path_beg /login }", false)]
    [InlineData(" unless { src 10.0.0.0/8 }", false)]
    public void RedirectToTls_NeedsACertificate_OnlyIfItTakesAllPages(string condition, bool takesAll)
    {
        using var file = new EditedFile(WithRules($"http-request redirect scheme https{condition}"));
        var refusal = Record.Exception(() => file.Add(EditedFile.Site("plain", Shop)));
        Assert.Equal(takesAll, refusal?.Message.Contains("only by HTTPS") ?? false);
    }

    [Theory]
    [InlineData(Login)]
    [InlineData("use_backend banned if { src 10.0.0.1 }")]
    public void FrontendForTls_IsNotMadeBesideAGuard(string rule)
    {
        using var file = new EditedFile(WithRules(rule));
        Assert.Throws<AmbiguousEditException>(() => file.Add(EditedFile.Site("cert", Shop)));
    }

    [Fact]
    public void HandWrittenSite_LosesItsAclItsRuleAndItsBackend_ButOnlyAsAWhole()
    {
        using var file = new EditedFile(EditedFile.Style("named-acls"));
        var refusal = Assert.Throws<AmbiguousEditException>(() => file.Remove("wiki.example.org"));
        Assert.Contains("docs.example.org", refusal.Message);
        file.Remove("wiki.example.org", "docs.example.org");
        Assert.DoesNotContain("wiki", file.Text);
        Assert.Equal(["blog", "app"], ListedSite.Of(file.Read()).Select(static site => site.Backend));
    }

    [Theory]
    [InlineData("use_backend blog if is_blog", "use_backend blog if is_blog { path /a }", null)]
    [InlineData("use_backend blog if is_blog", "use_backend blog if is_blog || { path /a }", null)]
    [InlineData("use_backend blog if is_blog", "use_backend blog unless is_blog", null)]
    [InlineData("default_backend app", "default_backend blog", "backend blog\n    server")]
    [InlineData("default_backend app", "http-response set-header A b if is_blog", "acl is_blog")]
    public void Removal_KeepsWhatOtherLinesNeed(string line, string replacement, string? kept)
    {
        using var file = new EditedFile(EditedFile.Style("named-acls").Replace(line, replacement));
        if (kept is null)
        {
            Assert.NotEmpty(Assert.Throws<AmbiguousEditException>(() => file.Remove("blog.example.org")).Lines);
            return;
        }

        file.Remove("blog.example.org");
        Assert.Contains(kept, file.Text);
        Assert.DoesNotContain("use_backend blog", file.Text);
    }

    [Fact]
    public void KnownName_IsNotAddedAgain()
    {
        using var file = new EditedFile(EditedFile.Style("named-acls"));
        Assert.Throws<AmbiguousEditException>(() => file.Add(EditedFile.Site("plain", "BLOG.example.org")));
        file.Add(EditedFile.Site("plain", Shop));
        Assert.Throws<FormatException>(() => file.Add(EditedFile.Site("acme", Shop)));
    }

    /// <summary>The backend intra has the new site's first server.</summary>
    [Theory]
    [InlineData("", "", false)]
    [InlineData("", "http-request deny unless { src 10.0.0.0/8 }", true)]
    [InlineData("", "http-request forward-auth wiki /check", true)]
    [InlineData("", "http-request auth if { path_reaches(/admin) }", true)]
    [InlineData("", "http-request deny deny_status 421 unless { hdr(host) intra.test }", false)]
    [InlineData("", "http-request redirect location /a if { path / }", false)]
    [InlineData("http-request deny unless { src 10.0.0.0/8 }", "", false)]
    [InlineData("http-request deny if { hdr(host) intra.test } !{ src 10.0.0.0/8 }", "", true)]
    [InlineData("http-request deny if is_wiki !{ src 10.0.0.0/8 }", "", false)]
    [InlineData("use_backend intra if { hdr(host) staff.test } { src 10.0.0.0/8 }", "", true)]
    public void GuardedServers_GetNoOpenNameUnasked(string inFrontend, string inBackend, bool isRefused)
    {
        const string Routes = "use_backend wiki if is_wiki;use_backend intra if { hdr(host) intra.test }";
        using var file = new EditedFile(WithRules($"{inFrontend};{Routes}")
            + $"backend intra\n    {inBackend}\n    server intra1 10.9.0.1:80\n");
        var site = EditedFile.Site("plain", Shop);
        var ofServer = Record.Exception(() => new ServerEdits(file.Read(), "wiki").RequireNoWayAround(site.Servers[0]));
        var ofSite = Record.Exception(() => new SiteAddition(file.Read(), site).Make());
        Assert.All([ofServer, ofSite],
            refusal => Assert.Equal(isRefused, refusal?.Message.Contains("a server of backend intra") ?? false));
        file.Edit(draft => new SiteAddition(draft, site) { IsForced = true }.Make());
        Assert.Contains($"backend {Shop}", file.Text);
    }

    [Fact]
    public void FirstSite_IsListedWithItsNames_AndHasTheAddresses()
    {
        using var file = new EditedFile(EditedFile.Site("plain", "a.example", "b.example").HaproxyCfg());
        Assert.Equal(["a.example", "b.example"], Assert.Single(ListedSite.Of(file.Read())).Names);
        Assert.Throws<AmbiguousEditException>(() => file.Add(EditedFile.Site("plain", "192.0.2.9")));
    }

    private static string WithRules(string rules) => EditedFile.Style("named-acls").Replace(
        "    use_backend blog if is_blog\n    use_backend wiki if is_wiki\n",
        string.Concat(rules.Split(';', StringSplitOptions.RemoveEmptyEntries).Select(static rule => $"    {rule}\n")))
        + "backend banned\n    http-request deny\n";

    /// <summary>Gives a file other blank lines, comments, trailing blanks, line ends, and a byte order mark.</summary>
    private static string AsSaved(string text, Random random)
    {
        string[] between = ["", "", "", "", "", "", "\n", "# backend x\n", "\t# naïve\n", " \n"];
        string[] behind = ["", "", "", " ", "\t# why"];
        string saved = string.Concat(text.TrimEnd('\n').Split('\n').Select(
            line => $"{line}{behind[random.Next(behind.Length)]}\n{between[random.Next(between.Length)]}"));
        string mark = random.Next(4) == 0 ? "\ufeff" : "";
        return mark + (random.Next(3) == 0 ? saved.ReplaceLineEndings("\r\n") : saved);
    }

    private static string RoundTrip(string text, string kind)
    {
        using var file = new EditedFile(text);
        var before = file.Read().Config.Proxies;
        var site = EditedFile.Site(kind, Shop);
        try
        {
            file.Add(site);
        }
        catch (AmbiguousEditException e)
        {
            Assert.Contains($"backend {Shop}", e.Lines);
            return "ambiguous";
        }
        catch (FormatException e) when (kind == "plain" && e.Message.Contains("only by HTTPS"))
        {
            return "needs-tls";
        }

        var after = file.Read();
        var added = after.Config.Proxies.Single(static proxy => proxy.Name == Shop);
        Assert.True(added is { Mode: ProxyMode.Http, Servers.Count: 2, Timeouts: { Connect: > 0, Server: > 0 } });
        Assert.Empty(before.Select(Gist).Except(after.Config.Proxies.Select(Gist)));
        Assert.Equal(kind != "plain", after.Config.Certificates.Certificates.Keys.Any(static f => f.Contains(Shop)));

        new SiteAddition(after, site).Make();
        Assert.Empty(after.Edits());
        file.Remove(Shop);
        Assert.Equal(text, file.Text);
        return "edited";

        static object Gist(ProxyConfig proxy) => (proxy.Name, proxy.Mode, proxy.Timeouts, proxy.Servers.Count);
    }
}
