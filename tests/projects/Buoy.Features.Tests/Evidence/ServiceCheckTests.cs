using System.Xml.Linq;
using Buoy.Cluster.Controller;
using Buoy.Features.Evidence;
using Buoy.Service;
using Buoy.Service.Placing;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Tests;

/// <summary>
/// Where checks put a floating IP that runs on node a. Results are written as one character for each of a and b:
/// 1, 0, or - for none yet.
/// </summary>
public sealed class ServiceCheckTests
{
    private const string Known = "-INFINITY not_defined", Fault = "-INFINITY not_defined eq:0",
        Plus = Known + ",200 eq:1", Minus = Known + ",-20 eq:0", Reversed = "-INFINITY not_defined eq:1";

    private const string Moved = "<rsc_location id='cli-prefer-vip' rsc='vip' node='a' score='INFINITY'/>",
        Banned = "<rsc_location id='cli-ban-vip' rsc='vip' node='b' score='-INFINITY'/>",
        Notified = "<rsc_colocation id='c' rsc='told' with-rsc='vip' score='INFINITY'/>";

    [Theory]
    [InlineData(Plus, "01", "", "b")]
    [InlineData(Minus, "01", "", "b")]
    [InlineData(Plus, "01", Moved, "b")]
    [InlineData(Minus, "01", Moved + Notified, "b")]
    [InlineData(Fault, "01", Moved, "b")]
    [InlineData(Plus, "10", "", "a")]
    [InlineData(Plus, "00", "", "a")]
    [InlineData(Fault, "00", "", "a")]
    [InlineData(Fault, "00", Moved, "a")]
    [InlineData(Fault, "0-", "", "a")]
    [InlineData(Fault, "01", Banned, "a")]
    [InlineData(Plus, "01", Moved + Banned, "a")]
    public void ServiceCheck_MovesTheAddressToABetterNode_AndNeverStopsIt(
        string rules, string results, string more, string to) =>
        Assert.Equal(to, Place(Cib(more, new Check("alive", rules, results, "vip"))));

    [Theory]
    [InlineData(Minus, "01", "", "a")]
    [InlineData(Plus, "01", "", "b")]
    [InlineData(Plus, "01", Moved, "a")]
    [InlineData(Fault, "00", "", "")]
    public void OtherCheck_MovesOnlyAsItsRuleSays(string rules, string results, string more, string to) =>
        Assert.All(["", "none"], mark => Assert.Equal(to, Place(Cib(more, new Check("alive", rules, results, mark)))));

    [Fact]
    public void ServiceCheck_MovesNothing_IfThatIsTurnedOff()
    {
        var cib = Cib("", new Check("alive", Minus, "01", "vip"));
        cib.Descendants("primitive").First().Add(Pair("instance_attributes", "move_to_fittest", "false"));
        Assert.Equal("a", Place(cib));
    }

    [Fact]
    public void ServiceCheck_WithACommandForItsFault_StopsTheAddressAsItsRuleSays()
    {
        var cib = Cib("", new Check("alive", Fault, "00", "vip"));
        cib.Descendants("primitive").ElementAt(1)
            .Add(Pair("instance_attributes", "checks", "alive"), Pair("instance_attributes", "on_fault", "true"));
        Assert.Equal("", Place(cib));
    }

    [Fact]
    public void CheckThatFailsEverywhere_HidesNoOtherOne() => Assert.Equal("b",
        Place(Cib(Moved, new Check("broken", Minus, "00", "vip"), new Check("alive", Minus, "01", "vip"))));

    [Theory]
    [InlineData(Fault, "--")]
    [InlineData(Fault, "-1")]
    [InlineData(Plus, "-1")]
    [InlineData(Reversed, "-0")]
    public void CheckWithoutAResult_MovesNothing(string rules, string results) =>
        Assert.All(["", "vip"], mark => Assert.Equal("a", Place(Cib("", new Check("slow", rules, results, mark)))));

    [Fact]
    public void CheckWithoutAResult_DelaysNoFailover() => Assert.Equal("b",
        Place(Cib("", new Check("slow", Fault, "-1", ""), new Check("alive", Fault, "01", "vip"))));

    [Theory]
    [InlineData("vip", "pgrep nginx", "01", true)]
    [InlineData("vip", "pgrep nginx", "00", false)]
    [InlineData("vip", "pgrep nginx", "10", false)]
    [InlineData("none", "pgrep nginx", "01", false)]
    [InlineData("", "pgrep nginx", "01", true)]
    [InlineData("", "/usr/bin/test ! -e /run/maintenance", "01", false)]
    [InlineData("", "[[ -f /etc/nginx/down ]] && exit 1 || exit 0", "01", false)]
    [InlineData("", "/bin/bash -c 'if [ -f /run/down ]; then exit 1; fi'", "01", false)]
    [InlineData("", "! grep -Eqs '^[[:space:]]*[-+]?0*[1-9]' /run/offline", "01", false)]
    [InlineData("", "grep -q ok /run/health", "01", true)]
    [InlineData("", "test -e /run/healthy", "01", true)]
    [InlineData("", "[ ! -e /run/healthy ] && exit 1 || exit 0", "01", true)]
    [InlineData("", "test ! -e /run/down && grep -q ok /run/health", "01", true)]
    [InlineData("", "ping -c 1 192.0.2.1", "01", true)]
    [InlineData("", "/opt/unknown", "01", true)]
    [InlineData("none", "ping -c 1 192.0.2.1", "01", false)]
    public void Move_EndsConnections_OnlyToLeaveASickService(string mark, string script, string results, bool ends) =>
        Assert.Equal(ends,
            HealthScores.LeavesSickService(Cib("", new Check("alive", Fault, results, mark, script)), "vip", "a", "b"));

    [Theory]
    [InlineData(Fault, "killall -0 haproxy", true)]
    [InlineData(Plus, "/nowhere/check_nginx.sh", true)]
    [InlineData(Plus, "/nowhere/nginx/check.sh", false)]
    [InlineData(Minus, "test -e /run/nginx.pid", true)]
    [InlineData(Minus, "redis-cli ping", true)]
    [InlineData(Minus, "test ! -e /run/down && curl -s localhost", true)]
    [InlineData(Minus, "</dev/tcp/127.0.0.1/80", true)]
    [InlineData(Reversed, "pgrep backup", false)]
    [InlineData(Minus, "[[ -f /etc/nginx/down ]] && exit 1 || exit 0", false)]
    [InlineData(Minus, "/bin/bash -c 'if [ -f /run/down ]; then exit 1; fi'", false)]
    [InlineData(Minus, "! grep -Eqs '^[[:space:]]*[-+]?0*[1-9]' /run/offline", false)]
    [InlineData(Minus, "grep -qx 1 /sys/class/net/eth1/carrier", false)]
    [InlineData(Minus, "ping -c 1 192.0.2.1 >/dev/null 2>&1", false)]
    public void UnmarkedCheck_IsPresumedToWatchTheService_IfItShowsThat(string rules, string script, bool isLack) =>
        Assert.Equal(isLack ? [("b", "vip", true)] : [], LacksOf(Cib("", new Check("c", rules, "10", "", script)))
            .Select(static l => (l.Node, l.Resource, l.IsPresumed)));

    [Theory]
    [InlineData("curl -fs http://localhost/", "true", true)]
    [InlineData("[ $(ps -C shop --no-header | wc -l) != 0 ]", "true", true)]
    [InlineData("mysqladmin ping", "true", true)]
    [InlineData("# for nginx\ntest ! -e /run/nginx-off", "true", false)]
    [InlineData("mountpoint -q /fast", "true", false)]
    [InlineData("psql -tc 'select pg_is_in_recovery()' | grep -q f", "true", false)]
    [InlineData("pidof nginx", "systemctl stop nginx", false)]
    [InlineData("pidof shop", "systemctl stop shop", false)]
    [InlineData("pidof nginx", "systemctl stop cron", true)]
    [InlineData("pidof nginx", "systemctl stop $S", false)]
    [InlineData("pidof nginx", "kill $(cat /run/nginx.pid)", false)]
    [InlineData("pidof nginx", "kill -HUP $(cat /run/nginx.pid)", true)]
    [InlineData("pidof nginx", "docker compose down", false)]
    [InlineData("mysqladmin ping || echo 'the master is down'", "mysql -e ' stop slave '", true)]
    [InlineData("mysql -Nse 'select @@read_only' | grep -q 0", "true", false)]
    [InlineData("echo 'select @@read_only;' | mysql | grep -q 0", "true", false)]
    [InlineData("redis-cli role | grep -q master", "true", false)]
    [InlineData("curl -f http://127.0.0.1:8200/v1/sys/health", "true", false)]
    [InlineData("fuser 80/tcp", "true", true)]
    [InlineData("echo >/dev/tcp/127.0.0.1/80", "true", true)]
    [InlineData("if [ -f /run/down ]; then echo \"$(date) nginx rests\" >>log; exit 1; fi", "true", false)]
    [InlineData("curl -f -o /run/c.log http://127.0.0.1:$PORT/read-write", "true", false)]
    [InlineData("echo nginx rests | tee -a log; date >>/run/nginx-check.log; test ! -e /run/down", "true", false)]
    [InlineData("mongo --eval 'db.isMaster()' | grep -q true", "true", false)]
    [InlineData("curl -f 127.0.0.1:8200/v1/sys/health?perfstandbyok=true", "true", false)]
    [InlineData("curl -f 127.0.0.1:8200/v1/sys/health?standbyok=true", "true", true)]
    public void UnmarkedCheck_InAFile_IsJudgedByItsLines(string lines, string onPassive, bool isLack)
    {
        string path = Path.Join(Path.GetTempPath(), $"{Guid.NewGuid():N}.sh");
        File.WriteAllText(path, $"#!/bin/sh\n{lines}\n");
        try
        {
            var cib = Cib("", new Check("c", Plus, "10", "", path));
            cib.Descendants("primitive").ElementAt(1).Add(Pair("instance_attributes", "on_passive", onPassive));
            cib.Descendants("primitive").First().Add(Pair("instance_attributes", "early_takeover", "false"));
            Assert.Equal(isLack, LacksOf(cib).Any());
            Assert.Empty(NodeImpairment.Certain(cib));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Theory]
    [InlineData("redis-cli role | grep -q master", CheckKind.Role)]
    [InlineData("pidof nginx", CheckKind.Service)]
    public void UserWhoCannotReadAScript_GetsTheDaemonsGuess(string script, CheckKind kind)
    {
        var cib = Cib("", new Check("c", Plus, "10", "", "/root/c.sh"));
        cib.SetAttributeValue("epoch", 1);
        cib.Descendants("primitive").First().Add(Pair("instance_attributes", "early_takeover", "false"));
        var guesses = new CheckSurvey(_ => script).Prepare(cib, 0)();
        Assert.Equal(kind, new ServiceModel(cib, static _ => null) { Guesses = guesses }.Checks[0].Kind);
    }

    [Fact]
    public void Service_ThatIsStoppedOnTheStandby_IsStillNeededOnTheActiveNode()
    {
        var cib = Cib("", new Check("c", Plus, "00", ""));
        cib.Descendants("primitive").ElementAt(1).Add(Pair("instance_attributes", "on_passive", "nginx -s stop"));
        Assert.Equal(["a"], LacksOf(cib).Select(static l => l.Node));
    }

    /// <summary>The directory of a bare "keepalived.conf" is empty. The status has none.</summary>
    [Fact]
    public void CopyOfAScript_InTheWorkingDirectory_CountsOnlyForAConversion()
    {
        using var copy = File.Create($"{Guid.NewGuid():N}.sh", 1, FileOptions.DeleteOnClose);
        string name = Path.GetFileName(copy.Name);
        Assert.Equal(name, ScriptFiles.Locate($"/nowhere/{name}", ""));
        Assert.Null(ScriptFiles.Locate($"/nowhere/{name}", null));
    }

    [Fact]
    public void UnmarkedCheck_BesideAMarkedOne_IsAPreference() =>
        Assert.Empty(LacksOf(Cib("", new Check("alive", Plus, "11", "vip"), new Check("other", Plus, "00", ""))));

    [Fact]
    public void CheckForADatabasesPrimary_MayFailOnTheStandby()
    {
        var cib = Cib("", new Check("c", Plus, "10", "", "curl -f localhost:8008/primary"));
        cib.Descendants("primitive").First().Add(Pair("instance_attributes", "early_takeover", "false"));
        Assert.Empty(LacksOf(cib));
    }

    [Theory]
    [InlineData("", "curl -f localhost:8008/primary", "01", true)]
    [InlineData("", "grep -qx master /run/role", "01", true)]
    [InlineData("", "curl -f localhost:8008/primary", "10", false)]
    [InlineData("none", "/etc/keepalived/pg.sh", "01", true)]
    [InlineData("", "test ! -e /run/maintenance", "01", false)]
    public void Move_FromADemotedPrimary_EndsConnections(string mark, string script, string results, bool ends)
    {
        var cib = Cib("", new Check("c", Plus, results, mark, script));
        cib.Descendants("primitive").First().Add(Pair("instance_attributes", "early_takeover", "false"));
        Assert.Equal(ends, HealthScores.LeavesSickService(cib, "vip", "a", "b"));
    }

    private static IReadOnlyList<NodeImpairment> LacksOf(XElement cib) =>
        new ServiceModel(cib, ScriptFiles.TryText).Impairments;

    /// <summary>The node of the floating IP after the transition; empty: none.</summary>
    private static string Place(XElement cib)
    {
        var tasks = new PlacingScheduler(new ClusterScheduler(), static _ => null)
            .Compute(cib, DateTimeOffset.UnixEpoch.AddDays(20_000)).Synapses.Select(static s => s.Action)
            .Where(static a => a.Resource?.Id == "vip").ToList();
        return tasks.Find(static a => a.Task == "start")?.Node
            ?? (tasks.Exists(static a => a.Task == "stop") ? "" : "a");
    }

    private static XElement Pair(string kind, string name, string value) => new(kind,
        new XElement("nvpair", new XAttribute("name", name), new XAttribute("value", value)));

    private static XElement Cib(string constraints, params Check[] checks) => XElement.Parse($"""
        <cib have-quorum="1" dc-uuid="1"><configuration><crm_config><cluster_property_set id="o">
          <nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
          <nodes><node id="1" uname="a"/><node id="2" uname="b"/></nodes>
          <resources><primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"/>
            <primitive id="told" class="ocf" provider="buoy" type="Notify"/>
            {string.Concat(checks.Select(static c => c.Resource))}</resources>
          <constraints>{constraints}<rsc_location id="priority" rsc="vip" node="a" score="100"/>
            {string.Concat(checks.SelectMany(static c => c.Locations))}</constraints></configuration>
          <status>{State(0, checks)}{State(1, checks)}</status></cib>
        """);

    private static string State(int node, Check[] checks)
    {
        var (task, rc) = node == 0 ? ("start", 0) : ("monitor", 7);
        var results = checks.Where(c => c.Results[node] != '-')
            .Select(c => $"<nvpair id='{c.Id}{node}' name='{c.Id}' value='{c.Results[node]}'/>");
        return $"""
            <node_state id="{node + 1}" uname="{"ab"[node]}" in_ccm="true" crmd="online" join="member"
              expected="member"><transient_attributes id="t{node}"><instance_attributes id="s{node}">
              {string.Concat(results)}</instance_attributes></transient_attributes><lrm id="{node + 1}"><lrm_resources>
              <lrm_resource id="vip" class="ocf" provider="heartbeat" type="IPaddr2"><lrm_rsc_op id="vip_last_0"
                operation_key="vip_{task}_0" operation="{task}" rc-code="{rc}" op-status="0" interval="0" call-id="1"
                transition-key="1:1:{rc}:x" transition-magic="0:{rc};1:1:{rc}:x"/></lrm_resource>
            </lrm_resources></lrm></node_state>
            """;
    }

    /// <param name="Rules">Separated by commas. Each has a score, and tests of which one must hold.</param>
    private sealed record Check(string Id, string Rules, string Results, string Mark, string Script = "pgrep nginx")
    {
        public string Resource => $"<clone id='{Id}-clone'>{Pair("meta_attributes", ServiceChecks.MetaAttribute, Mark)}"
            + $"<primitive id='{Id}' class='ocf' provider='buoy' type='Check'>"
            + $"{Pair("instance_attributes", "script", Script)}</primitive></clone>";

        public IEnumerable<string> Locations => Rules.Split(',').Select(static rule => rule.Split(' '))
            .Select((words, i) => $"<rsc_location id='{Id}-{i}' rsc='vip'>"
                + $"<rule id='{Id}-rule-{i}' score='{words[0]}' boolean-op='or'>"
                + $"{string.Concat(words.Skip(1).Select(Expression))}</rule></rsc_location>");

        private string Expression(string test) =>
            $"<expression attribute='{Id}' operation='{test.Replace(":", "' value='", StringComparison.Ordinal)}'/>";
    }
}
