using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Verdicts;
using Buoy.Shell.Metrics;
using static Buoy.Service.Tests.OverviewTests;
using static Buoy.Tests.Memberships;

namespace Buoy.Service.Tests;

/// <summary>Each claim needs its evidence. Node a is active, and the time is 0.</summary>
public sealed class VerdictTests
{
    private const int Day = 86_400;
    private static readonly BalancerDiagnostics Healthy = new("lb", true) { Binds = [new("0.0.0.0", "f:1", false)] };

    [Theory]
    [InlineData("IPaddr")]
    [InlineData("IPv6addr")]
    public void OtherAddressAgent_IsAFloatingIp(string agent)
    {
        var cib = CibDocument.Parse(Plain().ToXml().Replace("IPaddr2", agent));
        var verdict = Judge(cib, With(Healthy));
        Assert.Equal((ServiceState.Ok, true), (verdict.State, verdict.Served));
    }

    [Theory]
    [InlineData(90, 23, true, null)]
    [InlineData(398, 29, true, null)]
    [InlineData(90, 22, true, Reason.CertificateExpiring)]
    [InlineData(6, 2, true, null)]
    [InlineData(6, 0.9, true, Reason.CertificateExpiring)]
    [InlineData(90, -1, true, Reason.CertificateInvalid)]
    [InlineData(90, 91, true, Reason.CertificateInvalid)]
    [InlineData(90, -1, false, null)]
    public void Certificate_CountsByItsLifetimeAndUse(int days, double left, bool isUsed, Reason? reason)
    {
        long end = (long)(left * Day);
        var ring = With(Healthy with
        {
            Certificates = [new("/a.pem", end - (days * Day), end, isUsed), new("/b.pem", 0, 90 * Day, false)],
        });
        var verdict = Judge(Plain(), ring);
        Assert.Equal(reason, verdict.Problems.SingleOrDefault()?.Reason);
        Assert.Equal(reason == Reason.CertificateInvalid ? null : true, verdict.Served);
        Assert.Contains($"node=\"a\",file=\"/a.pem\"}} {end}\n", MetricsOf(Plain(), ring));
    }

    [Theory]
    [InlineData(true, Reason.CertificateInvalid)]
    [InlineData(false, null)]
    public void RefusedCertificate_CountsOnceItIsUsed(bool isUsed, Reason? reason)
    {
        CertificateDiagnostics refused = new("/a.pem", 0, 90 * Day, isUsed) { Refusal = "its chain lacks /CN=ca" };
        var ring = With(Healthy with { Certificates = [refused, new("/b.pem", 0, 90 * Day, false)] });
        Assert.Equal(reason, Judge(Plain(), ring).Problems.SingleOrDefault()?.Reason);
    }

    [Fact]
    public void ExpiredRevocationList_CountsBesideAGoodCertificate()
    {
        CertificateDiagnostics list = new("/a.crl", -Day, -1, false) { Part = CertificateDiagnostics.RevocationList };
        var verdict = Judge(Plain(), With(Healthy with { Certificates = [new("/a.pem", 0, 90 * Day, false), list] }));
        Assert.StartsWith("The revocation list /a.crl expired", Assert.Single(verdict.Problems).Title);
        Assert.Null(verdict.Served);
    }

    [Fact]
    public void PortWithoutResponses_IsNotChecked()
    {
        TrafficReport logs = new("ip", "", "a", [new(514, PortState.Served, 9, 9, 0)], new Dictionary<string, bool>());
        var ring = With(Healthy) with { Traffic = [logs] };
        var summary = ServiceSummary.Of(Of(Plain(), ring), []);
        Assert.Equal((ServiceState.Ok, "not-checked"), (summary.State, summary.Clients[0].State));
        Assert.Contains("not checked", summary.Summary);
        Assert.Matches("\nbuoy_clients_served.* 0\n", MetricsOf(Plain(), ring));
    }

    [Fact]
    public void LimitOfTheBalancer_IsNamedInPlaceOfOtherCauses()
    {
        PortReport silent = new(80, PortState.NotAnswered, 9, 9, 1);
        TrafficReport report = new("ip", "", "a", [silent], new Dictionary<string, bool>());
        string Text(TrafficReport traffic) =>
            string.Join('\n', new ClientFindings([traffic]).Problems.Select(static p => $"{p.Sentence} {p.Advice}"));

        Assert.Contains("Check the servers", Text(report));
        Assert.Matches("^(?!.*Check).*queue of backend web", Text(report with { Queueing = ["web"] }));
        Assert.Matches("(?s)^(?!.*Check).*no free local port", Text(report with { WithoutPorts = ["web"] }));
        var full = silent with { State = PortState.NotAccepted, Limit = "the global maxconn 5" };
        Assert.Matches("^(?!.*(firewall|standby)).*reached the global maxconn 5", Text(report with { Ports = [full] }));
    }

    [Fact]
    public void ErrorThatAStartHasSurvived_IsAWarning_AndAClosedProxyAnOutage()
    {
        var skipped = Healthy with { Mistakes = ["/a.cfg:7"] };
        var problem = Assert.Single(Judge(Plain(), With(skipped, skipped)).Problems);
        Assert.Equal((Reason.ConfigurationError, Health.Warning), (problem.Reason, problem.Health));
        Assert.Contains("/a.cfg:7", problem.Title, StringComparison.Ordinal);

        var closed = skipped with { Closed = ["web"] };
        Assert.Equal(ServiceState.Critical, Judge(Plain(), With(closed, closed)).State);
        var standby = Judge(Plain(), With(Healthy, closed));
        Assert.Equal((ServiceState.Warning, false), (standby.State, standby.FailoverReady));
    }

    [Fact]
    public void Name_ThatDoesNotResolve_IsAWarning()
    {
        var lacking = Healthy with { Unresolved = ["old.test (server web/old)"] };
        var problem = Assert.Single(Judge(Plain(), With(lacking, lacking)).Problems);
        Assert.Equal((Reason.NameUnresolved, Health.Warning), (problem.Reason, problem.Health));
        Assert.EndsWith("cannot resolve old.test (server web/old)", problem.Title, StringComparison.Ordinal);
    }

    [Fact]
    public void DamagedPemFile_IsNamedOnce()
    {
        var damaged = Healthy with { Damage = ["'/a.pem' is damaged at line 7"] };
        var problem = Assert.Single(Judge(Plain(), With(damaged, damaged)).Problems);
        Assert.Equal((Reason.DamagedPem, damaged.Damage[0]), (problem.Reason, problem.Quote));
    }

    [Theory]
    [InlineData("192.0.2.9", true, new Reason[0])]
    [InlineData("::", false, new Reason[0])]
    [InlineData("127.0.0.1", false, new[] { Reason.NoListener })]
    [InlineData("192.0.2.25", true, new[] { Reason.NoListener, Reason.BindFails })]
    public void OnlyBind_MustCoverTheFloatingIp(string address, bool isMissing, Reason[] reasons) => Assert.Equal(
        reasons, Judge(Plain(), With(Healthy with { Binds = [new(address, "f:1", isMissing)] })).Problems
            .Select(static p => p.Reason));

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public void Standby_WhoseStartFails_IsReadyOnlyWithItsPreviousProcess(bool listens, int isReady)
    {
        string metrics = MetricsOf(Plain(), With(Healthy, new("lb", listens, "cannot bind")));
        Assert.Contains("\nbuoy_status 1\n", metrics);
        Assert.Contains($"\nbuoy_failover_ready {isReady}\n", metrics);
        Assert.Contains($"buoy_node_can_take_over{{node=\"b\"}} {isReady}\n", metrics);
        Assert.Contains("buoy_node_can_take_over{node=\"a\"} 1\n", metrics);
    }

    [Theory]
    [InlineData("service", "b", ServiceState.Warning, true, false)]
    [InlineData("service", "a", ServiceState.Critical, false, false)]
    [InlineData("role", "b", ServiceState.Ok, true, true)]
    [InlineData("role", "a", ServiceState.Critical, false, false)]
    [InlineData("preference", "b", ServiceState.Ok, true, true)]
    [InlineData("preference", "a", ServiceState.Warning, true, true)]
    [InlineData("", "b", ServiceState.Warning, true, null)]
    [InlineData("", "a", ServiceState.Warning, null, true)]
    public void FailedCheck_GoesByItsKind(string kind, string node, ServiceState state, bool? served, bool? ready)
    {
        var verdict = Judge(WithCheck(kind, node));
        Assert.Equal((state, served, ready), (verdict.State, verdict.Served, verdict.FailoverReady));
        Assert.Equal(kind == "", verdict.Headline.Contains($"; the check well fails on {node}; cause: "));
    }

    [Fact]
    public void Replica_ThatItsRoleKeepsOut_IsNeitherAlarmNorPromise()
    {
        var cib = WithCheck("role", "b");
        cib.Root.Descendants("rule").Single().SetAttributeValue("score", "-INFINITY");
        cib.Root.Descendants("expression").Single().SetAttributeValue("value", "0");
        var verdict = Judge(cib, Pair with { Takeovers = [new("ip", "b", 3000, TakeoverReport.NoTarget, false)] });
        Assert.Equal((ServiceState.Ok, null), (verdict.State, verdict.FailoverReady));
        Assert.StartsWith("clients are served by a, and the floating IP follows the primary", Judge(cib).Headline);
    }

    [Theory]
    [InlineData("role", "start", true)]
    [InlineData("role", "stop", false)]
    [InlineData("service", "start", false)]
    public void Role_ThatKeepsPassingOnTwoNodes_IsAWarning(string kind, string lastOnStandby, bool warns)
    {
        var (cib, roles) = (WithCheck(kind, "b"), new RoleChecks());
        cib.SetTransientAttribute("2", "b", "well", "1");
        foreach (var (state, operation) in cib.Root.Descendants("node_state").Zip(["start", lastOnStandby]).ToList())
        {
            var history = state.Descendants("lrm_resources").FirstOrDefault() ?? new XElement("lrm_resources");
            state.Add(history.Parent is null ? new XElement("lrm", history) : null);
            history.Add(XElement.Parse($"""
                <lrm_resource id="well" class="ocf" provider="buoy" type="Check"><lrm_rsc_op id="well_last_0"
                operation="{operation}" call-id="2" rc-code="0" op-status="0" interval="0"/></lrm_resource>
                """));
        }

        IEnumerable<Reason> ReasonsAt(long ms) => Judge(cib, Pair with
        {
            Evidence = [new(Pair.NodeName, [], null) { SharedRoles = roles.Shared(cib.Root, ms) }],
        }).Problems.Select(static p => p.Reason);
        Assert.Empty(ReasonsAt(0));
        Assert.Empty(ReasonsAt(9000));
        Assert.Equal(warns ? [Reason.TwoPrimaries] : [], ReasonsAt(30_000));
        cib.SetTransientAttribute("2", "b", "well", "0");
        Assert.DoesNotContain(Reason.TwoPrimaries, ReasonsAt(31_000));
    }

    [Theory]
    [InlineData("a", "ip", ServiceState.Warning, null)]
    [InlineData("a", "none", ServiceState.Critical, false)]
    [InlineData("b", "ip", ServiceState.Warning, true)]
    [InlineData("b", "none", ServiceState.Warning, true)]
    public void StoppedUnit_CountsBesideACheckThatPasses(string node, string mark, ServiceState state, bool? served)
    {
        var cib = WithOwnService(mark);
        cib.SetTransientAttribute("2", "b", "well", "1");
        var verdict = Judge(cib, Pair with { Evidence = [new(node, [], new() { StoppedServices = ["x.service"] })] });
        Assert.Equal((state, served), (verdict.State, verdict.Served));
        Assert.Equal(node == "b", verdict.FailoverReady == false);
        Assert.Single(verdict.Problems);
    }

    [Fact]
    public void StoppedUnit_OnAStandby_IsNormalIfAScriptMayStartIt()
    {
        var cib = WithOwnService("none");
        cib.Root.Descendants("resources").Single().Add(XElement.Parse(
            """<clone id="scripts"><primitive id="notify" class="ocf" provider="buoy" type="Notify"/></clone>"""));
        Assert.Empty(Judge(cib, Pair with { Evidence = [new("b", [], new() { StoppedServices = ["x"] })] }).Problems);
    }

    [Fact]
    public void MaskedUnit_IsUnmaskedFirst()
    {
        MachineDiagnostics machine = new()
        {
            IsUnitDisabled = true, DisabledServices = ["x.service", "y.service"], StoppedServices = ["x.service"],
            MaskedUnits = ["x.service", "buoy.service"],
        };
        var problems = Judge(WithOwnService("ip"), Pair with { Evidence = [new("a", [], machine)] }).Problems;
        Assert.Equal(
            [
                "On a: systemctl unmask buoy && systemctl enable buoy",
                "On a: systemctl unmask x.service && systemctl enable x.service",
                "On a: systemctl enable y.service",
                "On a: systemctl unmask x.service && systemctl start x.service",
            ],
            problems.Select(static p => p.Advice!.Split(". ")[0]));
    }

    [Theory]
    [InlineData("1", "a", "segment", "inner", true)]
    [InlineData("2", "b", "segment", "inner", false)]
    [InlineData("2", "b", "servers", "lb", true)]
    [InlineData("1", "a", "servers", "lb", false)]
    public void Lack_IsAnOutage_OnlyOnTheNodeThatHasItsFloatingIp(
        string id, string node, string kind, string resource, bool isServed)
    {
        var cib = WithSecondAddress();
        cib.SetTransientAttribute(id, node, NodeImpairment.NameOf(resource, kind), "no host responds");
        var verdict = Judge(cib);
        Assert.Equal(isServed, verdict.Served);
        Assert.Equal(isServed ? ServiceState.Warning : ServiceState.Critical, verdict.State);
    }

    [Fact]
    public void FailoverToALinkWithoutCarrier_NamesThatLink()
    {
        var cib = WithSecondAddress();
        var history = History("start", 1, "interface eth1 has no carrier");
        history.Add(History("stop", 0).Elements());
        cib.Root.Descendants("lrm_resources").First().Add(history);
        cib.SetTransientAttribute("1", "a", "fail-count-inner#start_0", "INFINITY");
        Assert.Equal("inner would not start on a: interface eth1 has no carrier.", Of(cib).Forecasts["b"].Text);
    }

    [Theory]
    [InlineData("DOWN", true, PortState.Idle, null)]
    [InlineData("DOWN", false, PortState.Idle, null)]
    [InlineData("DOWN", true, PortState.Served, true)]
    [InlineData("UP", true, PortState.Idle, true)]
    public void NoServerUp_WithoutClients_IsNotCalledServed(string other, bool isReported, PortState port, bool? served)
    {
        var verdict = WithServers(isReported, port, Server("web", "DOWN"), Server("api", other));
        Assert.Equal((ServiceState.Warning, served), (verdict.State, verdict.Served));
        Assert.EndsWith("cause: Backend web has no server up", verdict.Headline);
    }

    [Theory]
    [InlineData("MAINT (resolution)", "web", "DNS gives no address for the servers of web.")]
    [InlineData("DOWN", "web", "Check the servers and the way to them; buoy top has each check's result.")]
    [InlineData("DOWN", "api", "Check the servers and the way to them; buoy top has each check's result. DNS gives no")]
    public void ServersThatDnsHasLost_GetTheirOwnAdvice(string state, string lost, string advice)
    {
        var verdict = WithServers(true, PortState.Idle, Server("web", state), Server(lost, "MAINT (resolution)"));
        var problem = verdict.Problems[0];
        Assert.StartsWith(advice, problem.Advice);
        Assert.Equal(
            problem.Advice!.Replace("buoy top", "the table SERVER"), problem.AdviceBesideServers ?? problem.Advice);
    }

    [Fact]
    public void Standby_WithoutARoute_IsNotToldAboutSnat()
    {
        var cib = Plain();
        cib.SetTransientAttribute("2", "b", NodeImpairment.NameOf("lb", "servers"), "no server of backend web passes");
        cib.SetTransientAttribute("2", "b", NodeImpairment.HealthierName("lb"), "1");
        cib.SetTransientAttribute("2", "b", NodeImpairment.NameOf("ip", "route"), "there is no default route");
        Assert.Equal(
            [
                "This may follow from another problem of b: there is no default route",
                "Correct that on b; it checks again by itself.",
            ],
            Judge(cib).Problems.Select(static p => p.Advice));
    }

    [Theory]
    [InlineData("route", "A failover is in doubt")]
    [InlineData("gateway", "b is ready")]
    public void Standby_WithAnotherFaultThanTheActiveNode_IsNotPromised(string kind, string forecast)
    {
        var cib = Plain();
        cib.SetTransientAttribute("1", "a", NodeImpairment.NameOf("ip", "gateway"), "it does not respond");
        cib.SetTransientAttribute("2", "b", NodeImpairment.NameOf("ip", kind), "there is none");
        Assert.Equal(forecast, Of(cib).Forecasts["a"].Title);
    }

    [Fact]
    public void StoppedUnit_ThatTheBalancerHasReplaced_IsNoProblem() => Assert.Empty(Judge(Plain(),
        Pair with { Evidence = [new("a", [Healthy], new() { StoppedServices = ["haproxy.service"] })] }).Problems);

    [Theory]
    [InlineData("1", true)]
    [InlineData(NodeImpairment.Nobody, false)]
    public void Standby_ThatAloneReachesNoServer_IsToldAboutSnat(string reachedBy, bool isTold)
    {
        var cib = Plain();
        cib.SetTransientAttribute("2", "b", NodeImpairment.NameOf("lb", "servers"), "no server of backend web passes");
        cib.SetTransientAttribute("2", "b", NodeImpairment.HealthierName("lb"), reachedBy);
        Assert.Equal(isTold, Judge(cib).Problems[0].Advice!.EndsWith("line: source 192.0.2.9"));
    }

    [Fact]
    public void Script_ThatTheCallerMayNotRead_RaisesNoAlarmOnAStandby()
    {
        var facts = Of(WithCheck("", "b")).Facts;
        facts = facts with { Readers = facts.Readers with { Scripts = static _ => null } };
        Assert.Equal(ServiceState.Ok, FaultFindings.Summarize(facts, DateTimeOffset.UnixEpoch, []).State);
    }

    [Fact]
    public void LostQuorum_ComesBeforeItsConsequences()
    {
        var cib = Plain();
        cib.Root.Descendants("lrm").Single().Remove();
        Assert.Equal([Reason.NoQuorum, Reason.AddressDown, Reason.ResourceStopped],
            Judge(cib, Pair with { Quorate = false }).Problems.Select(static p => p.Reason));
    }

    [Fact]
    public void OnlyCertificate_ThatTheClientsDoNotGet_MayExpire()
    {
        var ring = With(Healthy with { Certificates = [new("/stats.pem", -9, -1, false)] });
        TrafficReport http = new("ip", "", "a", [new(80, PortState.Idle, 1, 1, 1)], new Dictionary<string, bool>());
        Assert.Equal(ServiceState.Warning, Judge(Plain(), ring).State);
        Assert.Equal(ServiceState.Ok, Judge(Plain(), ring with { Traffic = [http] }).State);
    }

    [Fact]
    public void PausedFrontend_IsNamed() => Assert.Equal("Frontend web is paused",
        Assert.Single(Judge(Plain(), With(Healthy with { Paused = ["web"] })).Problems).Title);

    [Theory]
    [InlineData("192.0.2.9", ServiceState.Warning)]
    [InlineData("192.0.2.77", ServiceState.Ok)]
    public void Keepalived_MattersOnlyForTheSameAddress(string address, ServiceState state) => Assert.Equal(state,
        Judge(Plain(), Pair with { Evidence = [new("b", [], new() { Keepalived = new(true, [address]) })] }).State);

    private static CibDocument Plain() => OverviewTests.Cluster();

    private static ServerRow Server(string backend, string state) => new(backend, "s", state, 0, "");

    private static Verdict WithServers(bool isReported, PortState port, params ServerRow[] rows)
    {
        Dictionary<string, bool> down = isReported ? new() { ["web"] = false } : [];
        TrafficReport traffic = new("ip", "", "a", [new(80, port, 1, 1, 1)], down);
        return new(Of(Plain(), With(Healthy) with { Traffic = [traffic] }), rows);
    }

    /// <summary>Node b has the floating IP "inner", which is tied to nothing.</summary>
    private static CibDocument WithSecondAddress()
    {
        var cib = Plain();
        cib.Root.Descendants("resources").Single().Add(XElement.Parse(
            """<primitive id="inner" class="ocf" provider="heartbeat" type="IPaddr2"/>"""));
        cib.Root.Descendants("constraints").Single().Add(XElement.Parse(
            """<rsc_location id="inner-on-b" rsc="inner" node="b" score="100"/>"""));
        cib.Root.Descendants("node_state").Last()
            .Add(new XElement("lrm", new XElement("lrm_resources", History("start", 0))));
        return cib;
    }

    private static XElement History(string task, int code, string reason = "") => XElement.Parse($"""
        <lrm_resource id="inner" class="ocf" provider="heartbeat" type="IPaddr2"><lrm_rsc_op id="inner_{task}_{code}"
        operation_key="inner_{task}_0" operation="{task}" call-id="{(task == "stop" ? 3 : 2)}" rc-code="{code}"
        op-status="0" interval="0" exit-reason="{reason}" transition-key="1:1:0:x"
        transition-magic="0:{code};1:1:0:x"/></lrm_resource>
        """);

    private static CibDocument WithCheck(string kind, string failsOn)
    {
        var cib = WithOwnService("", failsOn);
        cib.Root.Descendants("primitive").Last().Add(XElement.Parse(
            """<instance_attributes id="x"><nvpair id="y" name="script" value="mta well"/></instance_attributes>"""));
        cib.Root.Descendants("meta_attributes").Single()
            .Add(XElement.Parse($"""<nvpair id="k" name="check-kind" value="{kind}"/>"""));
        return cib;
    }

    private static MembershipReport With(BalancerDiagnostics active, BalancerDiagnostics? standby = null) =>
        Pair with { Evidence = [new("a", [active], null), new("b", [standby ?? Healthy], null)] };

    private static string MetricsOf(CibDocument cib, MembershipReport ring)
    {
        var text = new Buoy.Metrics.MetricText();
        new ClusterMetrics(Of(cib, ring).Facts, DateTimeOffset.UnixEpoch).Write(text);
        return $"{text}";
    }
}
