using System.Net;
using System.Text.RegularExpressions;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Web;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;
using static Buoy.Tests.Memberships;

namespace Buoy.Features.Tests;

/// <summary>What the console makes of given facts. <see cref="ConsoleTests"/> has real clusters and a browser.
/// </summary>
public sealed class ConsolePageTests
{
    private const int Day = 86_400;

    private const string Cib = """
        <cib have-quorum="1"><configuration><crm_config/>
        <nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
        <resources><primitive id="lb" class="ocf" provider="heartbeat" type="haproxy"/></resources><constraints/>
        </configuration><status>
        <node_state id="1" uname="a" in_ccm="true" crmd="online" join="member" expected="member"/>
        <node_state id="2" uname="b" in_ccm="true" crmd="online" join="member" expected="member"/>
        </status></cib>
        """;

    private static readonly ServerRow Frontend = new("https", "FRONTEND", "OPEN", 0, "") { IsServer = false };

    [Theory]
    [InlineData("buoy node online lb2", "buoy node online lb2")]
    [InlineData("On lb2: systemctl start buoy. If it is gone: buoy node remove lb2 --force",
        "systemctl start buoy|buoy node remove lb2 --force")]
    [InlineData("Check the servers; buoy top has each check's result.", "buoy top")]
    [InlineData("On a: buoy report, then systemctl restart buoy", "buoy report|systemctl restart buoy")]
    [InlineData("Correct it with crm configure edit p.1, or delete it.", "crm configure edit p.1")]
    [InlineData(@"Then: buoy probe remove 'http://a/b. c'\''d' --address 192.0.2.1",
        @"buoy probe remove 'http://a/b. c'\''d' --address 192.0.2.1")]
    [InlineData("If this is intended: crm configure colocation c inf: a b", "crm configure colocation c inf: a b")]
    [InlineData("The unit buoy is not enabled.", "")]
    public void ToDo_OffersItsCommandsWithoutProse(string advice, string commands) => Assert.Equal(commands,
        string.Join('|', Regex.Matches(ProblemSection.WithCommands(advice).Text!, "<code>(.*?)</code><button")
            .Select(m => WebUtility.HtmlDecode(m.Groups[1].Value))));

    [Fact]
    public void Page_BeginsWithTheFirstLineOfTheStatus_AndHasItsAdvice()
    {
        var summary = ServiceSummary.Of(Overview(Pair), []);
        string text = WebUtility.HtmlDecode(Regex.Replace(Page(Pair, []), "<[^>]*>", ""));
        Assert.StartsWith(Features.Status.StatusCommand.Lines(summary).First() + "\n", text);
        Assert.Contains($"To do{summary.Problems.Single(p => p.Reason == "no_address").Advice}", text);
    }

    [Fact]
    public void LargeSite_HasAllServersAndCertificates_AndItsProblemsFirst()
    {
        var servers = Enumerable.Range(0, 500)
            .Select(i => new ServerRow("web", $"s{i}", i == 499 ? "DOWN" : "UP", 0, ""));
        var certificates = Enumerable.Range(0, 200)
            .Select(i => new CertificateDiagnostics($"/{i}.pem", 0, 90 * Day, false))
            .Append(new("/renewed.pem", 0, 99 * Day, false, "refused")).ToList();
        var ring = Pair with { Evidence = [new("a", [new("lb", true) { Certificates = certificates }], null)] };
        var site = SiteFacts.Parse("#\nhttps\tbind\t0.0.0.0:443 ssl\nhttps\tbackend\tweb\n",
            "#\nhttps/f:1\twww.example.com\t-\trsa\t/renewed.pem\t-\t-\n");
        string page = Page(ring, [Frontend, .. servers], site);

        Assert.Matches("(?s)0.0.0.0:443 ssl.*499 of 500 up</span></h4>\n<table><tr[^>]*><th scope=\"row\">s499<", page);
        Assert.Contains("Certificates</h2>\n<table><tr><th scope=\"row\">www.example.com<small>/renewed.pem", page);
        Assert.Equal((500, 200), (Regex.Count(page, @">s\d+<"), Regex.Count(page, @">/\d+\.pem<")));
        Assert.Contains("495 more servers", page);
    }

    [Fact]
    public void Backend_WhoseServersAreTakenOut_HasTheCommandThatBringsThemBack()
    {
        Dictionary<string, string> held = new() { ["web/a"] = "maint", ["web/b"] = "drain", ["api/c"] = "maint" };
        string page = Page(Pair with { Sharing = new([], 0, [], []) { HeldServers = held } },
        [
            new("web", "a", "MAINT", 0, ""), new("web", "b", "DRAIN", 0, ""),
            new("api", "c", "MAINT", 0, ""), new("api", "d", "UP", 0, ""),
        ]);
        Assert.Contains("<code>buoy server ready web/a web/b</code>", page);
        Assert.DoesNotContain("Backend api has", page);
        Assert.Equal(3, Regex.Count(page, "until buoy server ready"));
    }

    [Fact]
    public void ApiServers_WithoutAnonymousAccess_HaveOneRowEachAndAreUp()
    {
        string page = KubernetesPage([.. ApiServer(1, "NOLB", "UP"), .. ApiServer(2, "NOLB", "UP")]);
        Assert.Equal(2, Regex.Count(page, "<th scope=\"row\">cp"));
        Assert.Contains("2 of 2 up", page);
        Assert.DoesNotContain("NOLB", page);
        Assert.Contains("\"server/drain/kubernetes/cp1/kubernetes-etcd/cp1/kubernetes-any/cp1\"", page);
    }

    [Fact]
    public void ApiServer_ThatIsDead_IsOneWarning()
    {
        string page = KubernetesPage([.. ApiServer(1, "UP", "UP"), .. ApiServer(2, "DOWN", "DOWN")]);
        Assert.Contains("Server cp2 is down in the backends kubernetes, kubernetes-etcd, kubernetes-any.", page);
        Assert.Equal(1, Regex.Count(page, "Check cp2"));
        Assert.Contains("1 of 2 up", page);
    }

    [Fact]
    public void Servers_OfManyBackends_AreOneTableAndOneProblem()
    {
        var servers = from backend in Enumerable.Range(0, 40)
                      from server in Enumerable.Range(1, 2)
                      select new ServerRow($"b{backend}", $"s{server}", server == 2 ? "DOWN" : "UP", 0, "")
                      {
                          Address = $"192.0.2.{server}:80",
                      };
        var site = SiteFacts.Parse("#\nhttps\tbackend\tb0\nother\tbackend\tb1\n", "");
        string page = Page(Pair, [Frontend, Frontend with { Proxy = "other" }, .. servers], site);
        Assert.Equal(2, Regex.Count(page, "<th scope=\"row\">s"));
        Assert.Contains("Server s2 is down in the backends b0, b1, b2 and 37 more.", page);
    }

    [Theory]
    [InlineData("DOWN", "Server web1 is down in the backend web.", "Check web1")]
    [InlineData("DRAIN", "No server gets clients in the backend web.", "buoy server ready web/web1")]
    public void Outage_ThatServersExplain_IsOneProblem(string state, string text, string advice)
    {
        ServiceProblem[] status =
        [
            .. ((string[])["backend_down", "clients_fail", "probe_fails"])
                .Select(static reason => new ServiceProblem(ServiceState.Critical, reason, "Check the MTU.", reason)),
        ];
        var reported = ((string[])["web"]).ToLookup(static name => name, static _ => true);
        var shown = Assert.Single(new ServerProblems([new("web", "web1", state, 0, "")], reported).With(status));
        Assert.Equal((ServiceState.Critical, 2), (shown.Problem.State, shown.Effects.Count));
        Assert.StartsWith(text, shown.Problem.Text);
        Assert.Contains(advice, shown.Problem.Advice);
    }

    [Fact]
    public void Server_ThatIsDownInOneBackend_NamesThat_AndFreeSlotsStayApart()
    {
        string page = KubernetesPage(
        [
            .. ApiServer(1, "DOWN", "UP"),
            new("dns", "slot1", "MAINT", 0, "") { Address = "0.0.0.0:80" },
            new("dns", "slot2", "MAINT", 0, "") { Address = "0.0.0.0:80" },
        ]);
        Assert.Contains(">DOWN in kubernetes<", page);
        Assert.Equal(2, Regex.Count(page, "<th scope=\"row\">slot"));
    }

    [Fact]
    public void ClientCard_GoesByTheProbesToo()
    {
        Finding idle = new(Health.Neutral, "Not checked", "");
        Finding served = new(Health.Good, "Served", "on port 80");
        Assert.Equal("Probes pass", OverviewPanel.ClientCard(idle, [], probesPass: true).Title);
        Assert.Equal(idle, OverviewPanel.ClientCard(idle, [], probesPass: false));
        Assert.Equal("Failing", OverviewPanel.ClientCard(served, [new(Health.Critical, "", "")], false).Title);
    }

    [Fact]
    public void Names_OfUsers_StayText()
    {
        const string Name = "\"><i>";
        BalancerDiagnostics balancer = new("lb", true) { Certificates = [new(Name, 0, Day, true, Name)] };
        var ring = Pair with { ClusterName = Name, Evidence = [new("a", [balancer], null) { Version = Name }] };
        var site = SiteFacts.Parse(
            $"#\n{Name}\tbind\t{Name}\n{Name}\tbackend\t{Name}\n", $"#\n-\t{Name}\t-\t-\t{Name}\n");
        string page = Page(ring, [Frontend with { Proxy = Name }, new(Name, Name, "DOWN", 0, Name)], site);
        Assert.Contains(WebUtility.HtmlEncode(Name), page);
        Assert.DoesNotContain("<i>", page);
    }

    [Fact]
    public void Node_HasItsVersion_AndItsServers()
    {
        var ring = Pair with { Evidence = [new("a", [], null), new("b", [], null) { Version = "0.9.1" }] };
        var site = SiteFacts.Parse("Unknown command, but maybe one of these:\n  show fd [num] : list\n", "");
        string page = Page(ring, [Frontend, new("web", "web1", "UP", 0, "")], site);
        Assert.Matches("(?s)>web1<.*version not reported.*Buoy 0.9.1", page);
    }

    /// <summary>The four lines that Buoy's listener has for one server.</summary>
    private static IEnumerable<ServerRow> ApiServer(int number, string firstState, string otherState)
    {
        ServerRow line = new("kubernetes", $"cp{number}", otherState, 0, "") { Address = $"192.0.2.{number}:6443" };
        yield return line with { State = firstState };
        yield return line with { Name = $"{line.Name}-unknown", Tracked = $"kubernetes-etcd/{line.Name}" };
        yield return line with { Proxy = "kubernetes-etcd" };
        yield return line with { Proxy = "kubernetes-any" };
    }

    private static string KubernetesPage(ServerRow[] servers) => Page(Pair, [Frontend, .. servers], SiteFacts.Parse(
        "#\nhttps\tbackend\tkubernetes\nhttps\tbackend\tkubernetes-etcd\nhttps\tbackend\tkubernetes-any\n", ""));

    private static ClusterOverview Overview(MembershipReport ring) =>
        new(new(ring, CibDocument.Parse(Cib), [], [], [], LocalFacts.Readers), DateTimeOffset.UnixEpoch);

    private static string Page(MembershipReport ring, ServerRow[] rows, SiteFacts? site = null) =>
        new ConsolePage(Overview(ring), rows, site ?? SiteFacts.Parse("", ""), actions: true).Main(new()).Text!;
}
