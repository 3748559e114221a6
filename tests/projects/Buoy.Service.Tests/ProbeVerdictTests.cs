using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Metrics;
using static Buoy.Service.Tests.OverviewTests;
using static Buoy.Tests.Memberships;

namespace Buoy.Service.Tests;

/// <summary>Node a is active. A node's result is + or -, ! for its own fault, ? for none yet, 7 for release 0.7.0.
/// </summary>
public sealed class ProbeVerdictTests
{
    private static readonly Probe Site = new("https://site.test/?token", "192.0.2.9") { Status = 200 };

    [Theory]
    [InlineData("++", false, ServiceState.Ok, true)]
    [InlineData("+7", false, ServiceState.Ok, true)]
    [InlineData("+-", false, ServiceState.Warning, null)]
    [InlineData("-?", false, ServiceState.Warning, null)]
    [InlineData("7-", false, ServiceState.Warning, null)]
    [InlineData("!!", false, ServiceState.Warning, null)]
    [InlineData("--", false, ServiceState.Critical, false)]
    [InlineData("+-", true, ServiceState.Ok, true)]
    [InlineData("-?", true, ServiceState.Critical, false)]
    public void Results_DecideTheState(string results, bool isLocal, ServiceState state, bool? served)
    {
        var probe = Site with { IsLocal = isLocal };
        var verdict = Judge(With(probe), Ring(probe, results));
        Assert.Equal((state, served), (verdict.State, verdict.Served));
        Assert.Equal(served == true, verdict.Headline == "clients are served by a, and a failover would work");
        Assert.Equal(served == true ? true : null, verdict.FailoverReady);
    }

    [Theory]
    [InlineData("site.test", ServiceState.Ok)]
    [InlineData("*.test", ServiceState.Ok)]
    [InlineData("www.site.test", ServiceState.Critical)]
    public void Probe_OfAPausedSite_IsNoEvidence(string paused, ServiceState state)
    {
        var verdict = Judge(With(Site), Ring(Site, "--") with { Holds = new([new(paused, null, [])], 0, []) });
        Assert.Equal(state, verdict.State);
        Assert.Equal(state == ServiceState.Ok, verdict.Headline.Contains("not checked"));
    }

    [Theory]
    [InlineData("web/a web/b", "If their work is done: buoy server ready web/a web/b.")]
    [InlineData("web/a", "If the change was not intended: buoy apply --undo.")]
    [InlineData("old/a", "If the change was not intended: buoy apply --undo.")]
    public void Failure_AfterARevision_IsBlamedOnItUnlessAllServersWereTakenOut(string held, string advice)
    {
        Revision revision = new(1, DateTimeOffset.UnixEpoch, "a", "apply", "");
        var ring = Ring(Site, "--") with
        {
            Traffic = [new("ip", "", "a", [], new Dictionary<string, bool> { ["web"] = true })],
            Sharing = new([], 0, [], [])
            {
                HeldServers = held.Split(' ').ToDictionary(static name => name, static _ => "maint"),
                Revisions = [new("lb", [revision]) { Suspicion = new(revision, 0) { IsUndo = true } }],
            },
        };
        ServerRow[] rows =
            [new("web", "a", "MAINT", 0, ""), new("web", "b", "MAINT", 0, ""), new("old", "a", "MAINT", 0, "")];
        var problems = new Verdict(Of(With(Site), ring), rows).Problems;
        Assert.Equal([Reason.BackendDown, Reason.ProbeFails], problems.Select(static p => p.Reason));
        Assert.All(problems, problem => Assert.StartsWith(advice, problem.Advice));
    }

    [Theory]
    [InlineData("web", false, ServiceState.Ok)]
    [InlineData("web", true, ServiceState.Critical)]
    [InlineData("other", false, ServiceState.Warning)]
    public void Backend_OfAPausedSite_MayBeDownUntilAClientAsks(string down, bool isAsked, ServiceState state)
    {
        var ring = Ring(Site, "??") with
        {
            Traffic = [new("ip", "", "a", [], new Dictionary<string, bool> { [down] = isAsked })],
            Holds = new([new("site.test", null, ["web"])], 0, []),
        };
        Assert.Equal(state, Judge(With(Site), ring).State);
    }

    [Fact]
    public void Result_ForOtherSettings_IsNoEvidence() =>
        Assert.Contains("not checked", Judge(With(Site with { Text = "new" }), Ring(Site, "++")).Headline);

    [Fact]
    public void Failure_IsDescribedAndMeasured()
    {
        var verdict = Judge(With(Site), Ring(Site, "+-"));
        Assert.EndsWith("; cause: The probe https://site.test/ fails on b", verdict.Headline);
        Assert.Equal("It expected status 200 from 192.0.2.9:443, and got status 403, since 1970-01-01 00:01:00.",
            Assert.Single(verdict.Problems).Text);
        var text = new Buoy.Metrics.MetricText();
        new ClusterMetrics(Of(With(Site), Ring(Site, "+-")).Facts, DateTimeOffset.UnixEpoch).Write(text);
        Assert.Contains(
            "buoy_probe_success{url=\"https://site.test/\",address=\"192.0.2.9\",node=\"b\"} 0\n", $"{text}");
        Assert.DoesNotContain("token", Site.DescribeFailure("b", "status 403"));
    }

    [Fact]
    public void Probe_ThatNoNodeCanRun_IsNamed() => Assert.All(
        [Site with { Address = "192.0.2.77" }, Site with { Timeout = 0 }, Site with { Url = "site.test" }],
        probe => Assert.Equal(Reason.ProbeUnusable, Assert.Single(Judge(With(probe)).Problems).Reason));

    [Fact]
    public void Probe_ThatHasLostItsAddress_KeepsItsQueryOutOfTheAdvice() => Assert.DoesNotContain(
        "token", Assert.Single(Judge(With(Site with { Address = "192.0.2.77" })).Problems).Advice);

    [Fact]
    public void Settings_AreStoredWhole_AndReplaceTheEarlierOnes()
    {
        var probe = Site with { Text = " <a href=\"x\">'&", Ca = "/a b", Cert = "/c", Timeout = 9, IsLocal = true };
        var cib = With(Site with { IsInsecure = true });
        cib.Edit(root => ProbeSettings.Put(root, probe));
        Assert.Equal([probe], new ProbeSettings(System.Xml.Linq.XElement.Parse($"{cib.Root}")).Valid.Values);
    }

    [Theory]
    [InlineData("tcp://:5432", "tcp://[2001:db8::9]:5432")]
    [InlineData("http://:8404/health", "http://[2001:db8::9]:8404/health")]
    [InlineData("HTTPS://Site.Test:443#top", "https://site.test/")]
    public void Url_HasOneSpelling(string typed, string stored)
    {
        Assert.Equal(stored, ProbeSettings.NormalUrl(typed, "2001:db8::9"));
        Assert.Equal(stored, ProbeSettings.NormalUrl(stored, "2001:db8::9"));
    }

    [Fact]
    public void Url_OfAnotherForm_IsRefused() => Assert.All(
        ["", "/health", "site.test:443", "tcp://site.test", "tcp://:1/a", "udp://:53", "http://:0", "http://a:b@c/"],
        url => Assert.Throws<FormatException>(() => ProbeSettings.NormalUrl(url, Site.Address)));

    private static CibDocument With(Probe probe)
    {
        var cib = OverviewTests.Cluster();
        cib.Edit(root => ProbeSettings.Put(root, probe));
        return cib;
    }

    private static MembershipReport Ring(Probe probe, string results) => Pair with
    {
        Probes =
        [
            .. from node in "ab".Zip(results)
               where node.Second != '7'
               let result = new ProbeResult(node.Second == '+', "status 403") { IsOwnFault = node.Second == '!' }
               select new NodeProbes($"{node.First}", node.Second == '?' ? [] : [new(probe, result, 60)], []),
        ],
    };
}
