using Buoy.Features.Migrate;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;

namespace Buoy.Features.Tests;

/// <summary>What <c>buoy migrate</c> makes of keepalived.conf.</summary>
public sealed class MigrateTests
{
    private const string File = """
        ! a comment
        global_defs { router_id lb1 }
        vrrp_script chk { script "killall -0 haproxy" interval 2 }
        vrrp_instance VI_1 {
            state MASTER
            interface eth0
            virtual_router_id 51
            priority 101
            unicast_src_ip 192.0.2.11
            unicast_peer {
                192.0.2.12
            }
            authentication {
                auth_type PASS
                auth_pass "a } b"
            }
            virtual_ipaddress {
                192.0.2.20/24
                192.0.2.21 dev eth1
            }
            track_script { chk }
            use_vmac
        }
        virtual_server 192.0.2.20 443 {
            delay_loop 6
            lb_algo wlc
            lb_kind DR
            persistence_timeout 50
            protocol TCP
            real_server 10.0.0.1 443 {
                weight 3
                TCP_CHECK { connect_timeout 3 }
            }
            real_server 10.0.0.2 443 {
                TCP_CHECK { connect_port 8443 }
            }
            sorry_server 10.0.0.9 80
        }
        """;

    private static readonly IMigrationPlan Plan = Of(File);

    [Fact]
    public void Addresses_BecomeResourcesBesideTheBalancer() => Assert.Equal("""
        property stonith-enabled=no serve-alone=true
        primitive VI_1 ocf:heartbeat:IPaddr2 params ip=192.0.2.20 cidr_netmask=24 nic=eth0 reset_delay=3s meta resource-stickiness=1 preempt-delay=3600ms op monitor interval=20s timeout=20s
        primitive VI_1-2 ocf:heartbeat:IPaddr2 params ip=192.0.2.21 cidr_netmask=32 nic=eth1 reset_delay=3s op monitor interval=20s timeout=20s
        group VI_1-addresses VI_1 VI_1-2
        location VI_1-addresses-on-node1 VI_1-addresses 10100: node1
        location VI_1-addresses-on-node2 VI_1-addresses 10000: node2
        primitive haproxy ocf:heartbeat:haproxy op monitor interval=20s timeout=60s
        colocation VI_1-addresses-with-haproxy inf: VI_1-addresses haproxy
        order VI_1-addresses-then-haproxy inf: VI_1-addresses haproxy

        """, Plan.ClusterCrm);

    [Fact]
    public void VirtualServers_BecomeListeners() => Assert.EndsWith("""
        listen 192-0-2-20-443
          bind 192.0.2.20:443
          balance leastconn
          stick-table type ip size 200k expire 50s
          stick on src
          timeout check 3s
          server s1 10.0.0.1:443 weight 3 check inter 6s rise 1 fall 2 fastinter 1s
          server s2 10.0.0.2:443 check inter 6s port 8443 rise 1 fall 2 fastinter 1s
          server s3 10.0.0.9:80 backup


        """, Plan.HaproxyCfg);

    [Fact]
    public void Peers_BecomeNodes()
    {
        var config = CorosyncConfig.Parse(Plan.CorosyncConf, "corosync.conf");
        Assert.Equal(["192.0.2.11", "192.0.2.12"], config.Nodes.Select(static n => n.Addresses[0]));
        Assert.True(config.Quorum.TwoNode);
    }

    [Fact]
    public void WhatIsLeft_IsNamedWithItsLine() => Assert.Equal(
        [(8, "priority"), (22, "use_vmac"), (27, "lb_kind")],
        Plan.Left.Select(static l => (l.Line, l.Text.Split(':')[0])));

    [Theory]
    [InlineData("a {\n b {\n }\n", "line 1: the '{' of a has no '}'")]
    [InlineData("a\n}\n", "line 2: '}' without a '{'")]
    public void Brace_WithoutItsOther_IsNamed(string text, string message) =>
        Assert.Equal(message, Assert.Throws<FormatException>(() => KeepalivedFile.Parse(text)).Message);

    [Theory]
    [InlineData("", false, null)]
    [InlineData("", true, "inf: web haproxy\n")]
    [InlineData("/usr/bin/systemctl is-active --quiet haproxy", false, "inf: web haproxy\n")]
    [InlineData("/etc/keepalived/check_haproxy.sh", true, null)]
    public void Balancer_IsAResource_OnlyWhereTheClusterKnowsWhatNeedsIt(string script, bool hasCfg, string? tie)
    {
        string text = script == "" ? Instance() : Script($"script \"{script}\"") + Instance("track_script { c }");
        string crm = MigrateCommand.Plan([("a", text)], [], new(hasCfg)).ClusterCrm;
        Assert.Equal(tie is not null, crm.Contains("ocf:heartbeat:haproxy", StringComparison.Ordinal));
        Assert.Contains(tie ?? "", crm);
    }

    [Theory]
    [InlineData(null, "-S /run/master.sock", "")]
    [InlineData("/srv/a.cfg", null, "conffile=/srv/a.cfg")]
    [InlineData(null, "-f /srv/more -S /run/master.sock -L one", "extraconf=-f /srv/more -L one")]
    public void Balancer_ReadsTheFilesOfHaproxysService(string? config, string? options, string parameters) =>
        Assert.Equal(parameters, string.Join(' ',
            ConversionValidator.Read(MigrateCommand.Plan([("a", Instance())], [], new(true, config, options))).Root
                .Descendants("primitive").Last().Descendants("nvpair")
                .Select(static p => $"{p.Attribute("name")!.Value}={p.Attribute("value")!.Value}")));

    [Theory]
    [InlineData("haproxy")]
    [InlineData("51")]
    [InlineData("meta")]
    [InlineData("\"a b/\u00e4\"")]
    public void Instance_OfAnyName_GivesAnAddressAndABalancer(string name) => Assert.Equal(["IPaddr2", "haproxy"],
        ConversionValidator.Read(MigrateCommand.Plan([("a", Instance(name: name))], [], new(true))).Root
            .Descendants("primitive").Select(static p => p.Attribute("type")!.Value));

    [Theory]
    [InlineData("/bin/test \"a b\" = $HOME # ; op")]
    [InlineData(@"/bin/grep -q a\\b\ /file\")]
    public void Script_ArrivesAsItWasWritten(string script)
    {
        var cib = ConversionValidator.Read(Of(Script($"script '{script}'") + Instance("track_script { c }")));
        Assert.Equal(script, cib.Root.Descendants("nvpair").Single(static p => p.Attribute("name")!.Value == "script")
            .Attribute("value")!.Value);
    }

    [Theory]
    [InlineData("", "c", "not_defined c or c eq 0")]
    [InlineData("weight 2", "c", "not_defined c\nlocation web-c-weight web rule 200: c eq 1")]
    [InlineData("weight 2", "c weight -20", "not_defined c\nlocation web-c-weight web rule -2000: c eq 0")]
    [InlineData("weight 0 reverse", "c", "not_defined c or c eq 1")]
    public void Weight_BecomesARule(string defined, string tracked, string rule)
    {
        var plan = Of(Script($"script /bin/true\ninterval 2\nfall 3\nuser daemon\n{defined}")
            + Instance($"track_script {{\n{tracked}\n}}"));
        string dampen = rule.Contains("-weight") ? " dampen=3s" : "";
        Assert.Contains(
            $"script=\"/bin/true\" timeout=2s fall=3 user=daemon{dampen} op monitor interval=2s\n", plan.ClusterCrm);
        Assert.Contains($"rule -inf: {rule}\n", plan.ClusterCrm);
        Assert.Empty(plan.Left);
    }

    [Fact]
    public void NotifyScripts_BecomeCommandsOfTheirRoles() => Assert.Contains(
        "on_active=\"/bin/up now & /bin/any INSTANCE web MASTER 100\" on_passive=\"/bin/any INSTANCE web BACKUP 100\"",
        Of(Instance("notify /bin/any root\nnotify_master \"/bin/up now\" root")).ClusterCrm);

    [Theory]
    [InlineData("192.0.2.20/24 brd 192.0.2.255 label eth0:1 noprefixroute", "dont_track_primary",
        "broadcast=192.0.2.255 iflabel=1 noprefixroute=true check_link_status=false")]
    [InlineData("192.0.2.20", "garp_master_refresh 60",
        "arp_count_refresh=1 early_takeover=false meta resource-stickiness=100000 op monitor interval=60s")]
    [InlineData("2001:db8::20", "", "preferred_lft=0 nodad=true")]
    [InlineData("2001:db8::20 preferred_lft 30", "", "preferred_lft=30 nodad=true")]
    public void Options_OfAnAddress_AreCarriedOver(string address, string more, string parameters)
    {
        var plan = Of(Instance(more, address));
        Assert.Contains($"nic=eth0 {parameters} ", plan.ClusterCrm);
        Assert.Empty(plan.Left);
    }

    [Fact]
    public void Statements_WithoutACounterpart_AreNamedAtAnyDepth() => Assert.Equal(
        ["notify_fifo", "smtp_server", "quorum_max", "smtp_alert", "missing", "192.0.2.20", "static_rules"],
        Of("global_defs {\nnotify_fifo /a\nsmtp_server a\n}\nvrrp_track_process p {\nprocess a\nquorum_max 2\n}\n"
            + Instance("smtp_alert\ntrack_process { p }\ntrack_script { missing }", "192.0.2.20 scope host")
            + "static_rules {\nfrom a\n}\n").Left.Select(static l => l.Text.Split(':')[0]));

    [Fact]
    public void NotificationEmail_GetsTheCommandsForItsAddresses() => Assert.Contains(
        Of("global_defs {\nnotification_email {\na@example.com\n\"Ops <b@example.com>\"\n$(id)@x\n}\nsmtp_server a\n}\n"
            + Instance("smtp_alert")).Left,
        static l => l.Text.EndsWith(
            ": buoy alert add mailto:a@example.com && buoy alert add mailto:b@example.com", StringComparison.Ordinal));

    [Fact]
    public void PreemptDelay_ThatIsNoNumber_IsNamed() => Assert.Contains(
        Of(Instance("preempt_delay 5m").Replace("nopreempt", "", StringComparison.Ordinal),
            Mirrored(Instance("priority 90"))).Left,
        static left => left.Text.Contains("number of seconds", StringComparison.Ordinal));

    [Theory]
    [InlineData("priority 150", "priority 100")]
    [InlineData("priority 100", "priority 150")]
    public void Nopreempt_InOneFile_HoldsOnlyForThatNode(string own, string other)
    {
        string Text(string priority) =>
            Script("script /bin/true\nweight -60") + Instance($"{priority}\ntrack_script {{ c }}");
        var plan = Of(Text(own), Mirrored(Text(other)).Replace("nopreempt", "", StringComparison.Ordinal));
        Assert.Contains("resource-stickiness=1 preempt-delay=3600ms,node1:never", plan.ClusterCrm);
    }

    [Theory]
    [InlineData("state BACKUP", "9600ms")]
    [InlineData("state MASTER", "3600ms")]
    public void PreemptDelay_IsEachNodesOwn(string state, string delay)
    {
        var cib = ConversionValidator.Read(Of(Instance("priority 90\npreempt_delay 60"),
            Mirrored(Instance("preempt_delay 6")).Replace("nopreempt", state, StringComparison.Ordinal))).Root;
        var preemption = Assert.Single(Buoy.Service.Preemption.Of(cib, new Buoy.Cib.CibResources(cib)));
        Assert.Equal(("63600ms", delay), (preemption.DelayOn("node1"), preemption.DelayOn("node2")));
    }

    [Theory]
    [InlineData("state BACKUP\nstate MASTER\npriority 150\npreempt_delay 9", "preempt-delay=3600ms op")]
    [InlineData("state MASTER\nstate BACKUP", "web 25500: node1")]
    [InlineData("priority 255", "resource-stickiness=1 ")]
    [InlineData("priority 150\npreempt\npreempt_delay 5\npreempt_delay 9", "node1:12600ms")]
    [InlineData("priority 150\npreempt\nnopreempt", "resource-stickiness=100000")]
    [InlineData("priority 150\npreempt\npreempt_delay 9\nstrict_mode", "preempt-delay=3600ms op")]
    public void Lines_ThatOverruleOthers_CountAsInKeepalived(string lines, string expected) =>
        Assert.Contains(expected, Of(Instance(lines), Mirrored(Instance())).ClusterCrm);

    [Theory]
    [InlineData("preempt", "", "preempt-delay=3600ms,b:never op")]
    [InlineData("", "preempt", "preempt-delay=3600ms,a:never op")]
    [InlineData("", "", "resource-stickiness=100000")]
    public void Nopreempt_OfThreeNodes_IsEachNodesOwn(string highest, string second, string expected)
    {
        string Text(string lines) => Instance(lines).Replace("unicast_", "# ", StringComparison.Ordinal);
        Assert.Contains(expected, MigrateCommand.Plan(
            [("a", Text($"priority 200\n{highest}")), ("b", Text($"priority 150\n{second}")), ("c", Text("preempt"))],
            ["a=192.0.2.11", "b=192.0.2.12", "c=192.0.2.13"]).ClusterCrm);
    }

    [Fact]
    public void AdvertInt_ThatDiffersBetweenTheFiles_IsNamed() => Assert.StartsWith("advert_int: 1 has another value",
        Assert.Single(Of(Instance("advert_int 1"), Mirrored(Instance("advert_int 5"))).Left).Text);

    [Theory]
    [InlineData("follow b", "follow a", "params 3: rule #uname eq node2 on_passive=\"follow a\" op")]
    [InlineData("notify_stop bye", "", "params 2: rule #uname ne node2 on_stop=bye op")]
    [InlineData("ping b", "ping a", "params 3: rule #uname eq node2 script=\"ping a\" op")]
    [InlineData("eth0", "ens3", "params 3: rule #uname eq node2 nic=ens3 meta")]
    public void Line_ThatDiffersBetweenTheFiles_GetsARule(string first, string second, string rule)
    {
        string text = Script("script \"ping b\"")
            + Instance("track_script { c }\nnotify_backup \"follow b\"\nnotify_stop bye");
        var plan = Of(text, Mirrored(text).Replace(first, second, StringComparison.Ordinal));
        Assert.Contains(rule, plan.ClusterCrm);
        Assert.Empty(plan.Left);
    }

    [Theory]
    [InlineData("pgrep gateway", true, 1, false)]
    [InlineData("pgrep gateway", false, 1, true)]
    [InlineData("pgrep redis", true, 0, true)]
    [InlineData("pgrep nginx", false, 0, false)]
    public void Service_ThatIsUnknown_IsAskedAbout(string check, bool answer, int questions, bool hasData)
    {
        string text = Script($"script \"{check}\"") + Instance("track_script { c }");
        int asked = 0;
        var plan = MigrateCommand.Plan([("0", text), ("1", Mirrored(text))], [], new() { AskStateless = Ask });
        Assert.Equal(questions, asked);
        Assert.Equal(hasData, plan.ClusterCrm.Contains("early_takeover=false", StringComparison.Ordinal));

        bool Ask(string instance)
        {
            Assert.Equal("web", instance);
            asked++;
            return answer;
        }
    }

    [Fact]
    public void Lines_ThatChangeNothing_AreNoLoss() => Assert.Empty(Of(
        "global_defs {\nnotification_email {\na@example.com\n}\nsmtp_server a\n}\nstatic_routes {\n}\n"
            + Instance("garp_master_delay 5\npreempt_delay 9"), Mirrored(Instance())).Left);

    [Theory]
    [InlineData("systemctl stop keepalived.service", true)]
    [InlineData("test -e /a || /etc/init.d/keepalived stop", true)]
    [InlineData("echo down; kill $(cat /run/keepalived.pid)", true)]
    [InlineData("# killall keepalived", false)]
    [InlineData("echo stop keepalived; systemctl restart nginx >>/etc/keepalived/keepalived.log", false)]
    public void Script_ThatNeedsKeepalived_IsNamedWithItsLine(string line, bool isNamed)
    {
        string path = Path.GetTempFileName();
        System.IO.File.WriteAllText(path, $"#!/bin/sh\n{line}\n");
        var plan = Of(Script($"script {path}") + Instance("track_script { c }"));
        System.IO.File.Delete(path);
        Assert.Equal(isNamed, plan.Left.Any(l => l.Text.Contains($"{path}:2 stops", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(-150, "5100: #uname eq node1 and c eq 0")]
    [InlineData(200, "-4600: #uname eq node1 and c eq 1")]
    public void Priority_WithItsWeights_StaysInKeepalivedsRange(int weight, string rule) => Assert.Contains(
        rule, Of(Script($"script /bin/true\nweight {weight}") + Instance("track_script { c }")).ClusterCrm);

    [Theory]
    [InlineData("/bin/curl http://a/?b&c", @"/bin/curl http://a/\?b\&c", false)]
    [InlineData(@"/bin/sh -c \""a | $b\""", "/bin/sh -c 'a | $b'", false)]
    [InlineData("/bin/a && exit 1", "/bin/a && exit 1", true)]
    public void Command_GetsKeepalivedsArguments_OrIsNamed(string written, string command, bool isNamed)
    {
        var line = KeepalivedFile.Parse($"script \"{written}\"").Inner[0];
        Assert.Equal((command, isNamed), (KeepalivedScripts.Command(line), line.Refusal is not null));
    }

    [Fact]
    public void Script_ThatIsDefinedAfterItsInstance_IsIgnoredAsByKeepalived() =>
        Assert.DoesNotContain("Check", Of(Instance("track_script { c }") + Script("script /bin/false")).ClusterCrm);

    [Theory]
    [InlineData("enable_script_security\nscript_user root", "", "anybody may change it")]
    [InlineData("", "user nobody-has-this-name", "has no user")]
    [InlineData("", "user root mail", "the group mail")]
    public void Script_ThatWouldRunWithOtherRights_IsNamed(string global, string more, string why)
    {
        string path = Path.GetTempFileName();
        System.IO.File.SetUnixFileMode(path, (UnixFileMode)0b111_000_010);
        var plan = Of(
            $"global_defs {{\n{global}\n}}\n" + Script($"script {path}\n{more}") + Instance("track_script { c }"));
        System.IO.File.Delete(path);
        Assert.Contains(why, Assert.Single(plan.Left).Text);
    }

    [Fact]
    public void TwoNetworks_AreTwoLinks_AndTheSameFromEachMachine()
    {
        string text = Instance()
            + Instance(name: "out").Replace("192.0.2.", "198.51.100.", StringComparison.Ordinal);
        Assert.Equal(["192.0.2.11 198.51.100.11", "192.0.2.12 198.51.100.12"],
            CorosyncConfig.Parse(Of(text).CorosyncConf, "c").Nodes.Select(static n => string.Join(' ', n.Addresses)));
        Assert.Equal(Of(text).CorosyncConf, Of(Mirrored(text)).CorosyncConf);
    }

    [Fact]
    public void MissingAddress_IsNamed_UntilNodeGivesIt()
    {
        string text = Instance().Replace("unicast_src_ip 192.0.2.11", "", StringComparison.Ordinal);
        Assert.StartsWith("the address of this machine", Assert.Single(Of(text).Left).Text);
        Assert.Empty(MigrateCommand.Plan([("a", text)], ["b=192.0.2.12", "a=192.0.2.11"]).Left);
    }

    [Fact]
    public void SecondFile_GivesItsPriorities_AndItsDifferencesAreNamed()
    {
        string text = (Instance("priority 150") + Instance("priority 90", "192.0.2.21", "mail"))
            .Replace("nopreempt", "", StringComparison.Ordinal);
        var plan = Of(text, Mirrored(text).Replace("priority 150", "priority 70\nuse_vmac", StringComparison.Ordinal)
            .Replace("priority 90", "priority 120", StringComparison.Ordinal));
        Assert.All(["web 15000: node1", "web 7000: node2", "mail 9000: node1", "mail 12000: node2"],
            line => Assert.Contains(line, plan.ClusterCrm));
        Assert.StartsWith("1:7: use_vmac", Assert.Single(plan.Left).Text);
    }

    [Fact]
    public void VirtualServer_KeepsItsServersAndTheirShares()
    {
        var plan = Of(Instance() + "virtual_server 192.0.2.20 53 {\nprotocol tcp\nreal_server 10.0.0.1 53 {\n"
            + "weight 1000\n}\nreal_server 10.0.0.2 {\nweight 500\n}\n}\n");
        Assert.Contains("server s1 10.0.0.1:53 weight 256\n  server s2 10.0.0.2:53 weight 128\n", plan.HaproxyCfg);
        Assert.Contains("timeout client 15m", plan.HaproxyCfg);
        Assert.Contains("not the client's address", Assert.Single(plan.Left).Text);
    }

    [Theory]
    [InlineData(53, "", "DNS_CHECK {\ntype A\nname a.bc\n}", "roundrobin\n  proxy-requests 1\n  proxy-responses 1\n"
        + "  timeout check 5s\n  option udp-check\n"
        + "  udp-check send-binary B0010100000100000000000001610262630000010001\n")]
    [InlineData(514, "ops", "TCP_CHECK {\n}", "roundrobin\n  proxy-requests 1\n  proxy-responses 0\n  timeout check")]
    [InlineData(1812, "persistence_timeout 60", "UDP_CHECK {\npayload 0c01\nrequire_reply 02XX\n}",
        "source\n  hash-type consistent\n  timeout client 5m\n  timeout check 5s\n  option udp-check\n"
        + "  udp-check send-binary 0C01\n  udp-check expect rbinary ^02..\n")]
    public void VirtualServer_ForUdp_BecomesASectionBesideThatForTcp(int port, string line, string check, string lines)
    {
        string start = $"virtual_server 192.0.2.20 {port} {{\nlb_algo rr\n", server = "real_server 10.0.0.1 {\n";
        var plan = Of($"{Instance()}{start}{server}}}\n}}\n{start}protocol UDP\n{line}\n{server}{check}\n}}\n}}\n");
        Assert.Contains($"-{port}-udp\n  dgram-bind 192.0.2.20:{port}\n  balance {lines}", plan.HaproxyCfg);
        Assert.Contains($"server s1 10.0.0.1:{port} check inter 60s rise 1 fall ", plan.HaproxyCfg);
        Assert.Equal([true, true], plan.Left.Select(static l => l.Text.Contains("not the client's address")));
        Assert.Contains("RADIUS", plan.Advice);
    }

    [Theory]
    [InlineData("notify_down \"pkill keepalived\"", "rule -inf: not_defined port-3306 or port-3306 eq 0", 0)]
    [InlineData("notify_down \"sh /nowhere/down\"", "rule -inf: not_defined port-3306 or port-3306 eq 0", 1)]
    [InlineData("notify_down \"logger down\"", "rule -25300: port-3306 eq 0", 1)]
    [InlineData("", "rule -25300: port-3306 eq 0", 0)]
    public void VirtualServer_WhoseOnlyServerIsTheNode_BecomesTheCheckOfTheService(string down, string rule, int named)
    {
        string text = Instance() + $$"""
            virtual_server 192.0.2.20 3306 {
                delay_loop 2
                lb_algo wrr
                lb_kind DR
                real_server 192.0.2.11 3306 {
                    weight 3
                    {{down}}
                    TCP_CHECK {
                        connect_timeout 10
                        retry 3
                        delay_before_retry 3
                    }
                }
            }
            """;
        var plan = Of(text, Mirrored(text));
        Assert.Equal(("", named), (plan.HaproxyCfg, plan.Left.Count()));
        Assert.All(
        [
            "params 1: script=\"bash -c ': </dev/tcp/192.0.2.11/3306'\" timeout=10s fall=6 ", rule,
            "rule #uname eq node2 script=\"bash -c ': </dev/tcp/192.0.2.12/3306'\" op monitor interval=2s",
            "port-3306 meta check-kind=service",
        ], part => Assert.Contains(part, plan.ClusterCrm));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("192.0.2.11")]
    public void VirtualServer_OfOnlyOneNode_BecomesNoCheck(string? otherServer)
    {
        string[] files = [Instance() + OwnServer("192.0.2.11"), Mirrored(Instance()) + OwnServer(otherServer)];
        var plan = Of(otherServer is null ? files[..1] : files);
        Assert.DoesNotContain("port-3306", plan.ClusterCrm);
        Assert.Contains(plan.Left, static l => l.Text.Contains("give each machine's file", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("192.0.2.20 0", "192.0.2.11 0")]
    [InlineData("fwmark 1", "db.example 3306")]
    public void VirtualServer_WithoutAPort_IsOnlyNamed(string service, string server)
    {
        string file = Instance()
            + $"virtual_server {service} {{\nreal_server {server} {{\nTCP_CHECK {{\nconnect_port 3306\n}}\n}}\n}}\n";
        Assert.Contains(Of(file, Mirrored(file)).Left,
            static l => l.Text.Contains("expected an address and a port", StringComparison.Ordinal));
    }

    [Fact]
    public void VirtualServer_OnLoopback_NeedsOnlyOneFile() => Assert.Contains("</dev/tcp/127.0.0.1/3306", Of(Instance()
        + OwnServer("127.0.0.1").Replace("real_", "lb_kind DR\nreal_", StringComparison.Ordinal)).ClusterCrm);

    [Fact]
    public void VirtualServer_BesideACheckOfOneNode_StillChecksEachNodesOwn() => Assert.Contains(
        "rule #uname eq node2 script=\"bash -c ': </dev/tcp/192.0.2.12/3306'\"",
        Of(Script("script /bin/true") + Instance("track_script { c }") + OwnServer("192.0.2.11"),
            Mirrored(Instance() + OwnServer("192.0.2.11"))).ClusterCrm);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void VirtualServer_BesideABalancer_StaysTheCheckThatItWas(bool wasCheck)
    {
        string text = Instance() + OwnServer("192.0.2.11");
        var plan = MigrateCommand.Plan([("a", text), ("b", Mirrored(text))], [],
            new(HasListener: true) { HasOwnServerCheck = wasCheck });
        Assert.Equal(wasCheck, plan.ClusterCrm.Contains("primitive port-3306", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("", "", "5s")]
    [InlineData("connect_timeout 7", "", "7s")]
    [InlineData("connect_timeout 7", "connect_timeout 2", "2s")]
    public void RealServer_HasKeepalivedsTimeLimit(string ofService, string ofCheck, string limit) => Assert.Contains(
        $"  timeout check {limit}\n", Of(Instance() + $"virtual_server 192.0.2.20 80 {{\n{ofService}\n"
            + $"real_server 10.0.0.1 80 {{ TCP_CHECK {{ {ofCheck} }} }}\n}}\n").HaproxyCfg);

    [Fact]
    public void VirtualServer_WhoseServersAreTheNodes_IsLeftOutAndNamed()
    {
        var plan = Of(Instance() + "virtual_server 192.0.2.20 53 {\nreal_server 192.0.2.11 53 {\n}\n}\n");
        Assert.Equal("", plan.HaproxyCfg);
        Assert.Contains("both need port 53", Assert.Single(plan.Left).Text);
    }

    [Theory]
    [InlineData("priority $P", "line 6: priority has '$P', expected a number from 1 to 255")]
    [InlineData("virtual_ipaddress { 192.0.2 }", "line 6: '192.0.2' is no address")]
    public void Value_ThatIsWrong_IsNamed(string line, string message) =>
        Assert.Equal(message, Assert.Throws<FormatException>(() => Of(Instance(line))).Message);

    [Fact]
    public void Output_ThatOurParsersRefuse_IsAnError()
    {
        const string service = "virtual_server 192.0.2.20 53 {\nreal_server 10.0.0.1 53 {\n}\n}\n";
        Assert.StartsWith("the haproxy.cfg made from it would be refused",
            Assert.Throws<FormatException>(() => Of(Instance() + service + service)).Message);
    }

    [Fact]
    public void Fault_OfASyncGroup_IsThatOfAnyOfItsInterfaces() => Assert.Contains("nic=\"eth0 eth1\" address=",
        Of("vrrp_sync_group g {\ngroup { web out }\n}\n" + Instance("notify /bin/any")
            + Instance("", "198.51.100.20", "out").Replace("eth0", "eth1", StringComparison.Ordinal)).ClusterCrm);

    [Theory]
    [InlineData("192.0.2.20", "track_interface { eth0 }", false)]
    [InlineData("192.0.2.20 dev eth1", "", true)]
    [InlineData("192.0.2.20 dev eth1", "track_interface { eth0 }", true)]
    [InlineData("192.0.2.20 dev eth1", "dont_track_primary", false)]
    public void Interface_WithoutAnAddress_IsStillTracked(string address, string more, bool hasCheck)
    {
        string crm = Of(Instance(more, address)).ClusterCrm;
        Assert.Equal(hasCheck, crm.Contains("-inf: not_defined link-eth0 or link-eth0 eq 0", StringComparison.Ordinal));
        Assert.DoesNotContain("check_link_status", crm);
    }

    [Theory]
    [InlineData("2001:db8::20/64", true)]
    [InlineData("2001:db8::20/64 preferred_lft forever", false)]
    [InlineData("2001:db8::20", false)]
    [InlineData("192.0.2.20/24", false)]
    public void Address_ThatIsNoLongerASource_GetsANote(string address, bool hasNote) => Assert.Equal(
        hasNote, Of(Instance("", address)).Advice.Contains("preferred_lft=forever", StringComparison.Ordinal));

    [Fact]
    public void VirtualServer_WithoutAScheduler_HasKeepalivedsDefault() => Assert.Contains("balance leastconn\n",
        Of(Instance() + "virtual_server 192.0.2.20 80 {\nreal_server 10.0.0.1 {\n}\n}\n").HaproxyCfg);

    [Theory]
    [InlineData("TCP")]
    [InlineData("UDP")]
    public void Persistence_OfZeroSeconds_IsNone(string protocol)
    {
        string service = $"virtual_server 192.0.2.20 80 {{\nprotocol {protocol}\nreal_server 10.0.0.1 {{\n}}\n";
        var plan = Of($"{Instance()}{service}persistence_timeout 0\n}}\n");
        Assert.Equal(Of($"{Instance()}{service}}}\n").HaproxyCfg, plan.HaproxyCfg);
        Assert.StartsWith("virtual_server:", Assert.Single(plan.Left).Text);
    }

    [Theory]
    [InlineData("track_file", "weight 0\ninit_file 0", "f", "not_defined f or f eq 0\n", null)]
    [InlineData("vrrp_track_file", "", "f weight -254", "weight=-254 ", null)]
    [InlineData("track_file", "weight 0 reverse", "f", "not_defined f or f eq 1\n", null)]
    [InlineData("track_file", "weight 0\ninit_file 1 overwrite", "f", "not_defined f or f eq 0\n", "init_file")]
    [InlineData("track_file", "weight -20", "f", "rule f-score: defined f-score\n", null)]
    [InlineData("track_file", "weight 3 reverse\ninit_file 7", "f", "weight=-3 initial=7 ", null)]
    [InlineData("track_file", "", "f", "not_defined f or f eq 0\n", null)]
    public void TrackedFile_BecomesACheck(string keyword, string defined, string tracked, string? rule, string? named)
    {
        var plan = Of($"{keyword} f {{\nfile /run/down\n{defined}\n}}\n" + Instance($"track_file {{ {tracked} }}"));
        Assert.Equal(rule is not null, plan.ClusterCrm.Contains("/run/down", StringComparison.Ordinal));
        Assert.Contains(rule ?? "", plan.ClusterCrm);
        Assert.Equal(named is null ? [] : [true], plan.Left.Select(l => l.Text.Contains(named!)));
    }

    [Fact]
    public void FileCheck_BecomesTheServersAgent()
    {
        var plan = Of("track_file f {\nfile /run/down\n}\n" + Instance("") + """

            virtual_server 192.0.2.20 80 {
              real_server 192.0.2.31 8080 { weight 10
                FILE_CHECK { track_file f
                  weight -2
                  dynamic } } }
            """);
        Assert.Contains("weight 10 agent-file /run/down -2 agent-inter 1s\n", plan.HaproxyCfg);
        Assert.DoesNotContain(plan.Left, static left => left.Text.Contains("FILE_CHECK"));
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData("0\n", 0)]
    [InlineData("", 0)]
    [InlineData("1\n", 1)]
    [InlineData(" -10", 1)]
    public void TrackedFile_Fails_WithANumberOtherThanZero(string? content, int status)
    {
        var directory = Directory.CreateTempSubdirectory("buoy migrate-");
        if (content is not null)
        {
            System.IO.File.WriteAllText($"{directory}/f", content);
        }

        string script = ConversionValidator
            .Read(Of($"track_file f {{\nfile \"{directory}/f\"\nweight 0\n}}\n" + Instance("track_file { f }"))).Root
            .Descendants("nvpair").Single(static p => p.Attribute("name")!.Value == "script").Attribute("value")!.Value;
        using var shell = System.Diagnostics.Process.Start("/bin/sh", ["-c", script]);
        shell.WaitForExit();
        directory.Delete(recursive: true);
        Assert.Equal(status, shell.ExitCode);
    }

    [Theory]
    [InlineData("10.1.0.0/16 via 192.0.2.1", "to 10.1.0.0/16 via 192.0.2.1")]
    [InlineData("src 192.0.2.20 to 0.0.0.0/0 gw 192.0.2.1 dev eth0 metric 5",
        "to 0.0.0.0/0 src 192.0.2.20 via 192.0.2.1 dev eth0 metric 5")]
    [InlineData("default via 2001:db8::1 table 7", "to default via 2001:db8::1 table 7")]
    [InlineData("blackhole 10.1.0.0/16", "to blackhole 10.1.0.0/16")]
    [InlineData("10.1.0.0/16 via 192.0.2.1 or 192.0.2.2", null)]
    [InlineData("10.1.0.0/16 via", null)]
    [InlineData("via 192.0.2.1", null)]
    public void VirtualRoute_FollowsTheAddress_OrIsNamed(string written, string? route)
    {
        var plan = Of(Instance($"virtual_routes {{ {written} }}"));
        Assert.Equal(route is null ? 1 : 0, plan.Left.Count());
        Assert.Equal(route is not null, plan.ClusterCrm.Contains("ip route", StringComparison.Ordinal));
        Assert.All(route is null ? [] : (string[])
            [
                $"on_active=\"ip route prepend {route} proto 18\"", $"on_passive=\"ip route del {route} proto 18 ",
                $"on_stop=\"ip route del {route} proto 18 ", "inf: web-routes-clone:Promoted web\n",
            ], text => Assert.Contains(text, plan.ClusterCrm));
    }

    [Fact]
    public void VirtualRoute_HasItsInterfaceTracked() => Assert.Contains(
        "link-eth1 eq 0", Of(Instance("virtual_routes { 10.1.0.0/16 dev eth1 }")).ClusterCrm);

    [Theory]
    [InlineData("conf.d/*.conf")]
    [InlineData("/etc/keepalived/conf.d/*.conf")]
    public void IncludedFiles_AreRead_AndNamedInMessages(string pattern)
    {
        var plan = Including($"include {pattern}\n", ("conf.d/1.conf", "\n\n\n\n\n\n\n" + Script("script /bin/true")),
            ("conf.d/2.conf", Instance("track_script { c }\nuse_vmac")), ("conf.d/2.conf.old", "}"));
        Assert.Contains("not_defined c or c eq 0", plan.ClusterCrm);
        Assert.Contains("/conf.d/2.conf:7: use_vmac:", Assert.Single(plan.Left).Text);
    }

    [Fact]
    public void Include_ThatIsNotFound_IsNamed() =>
        Assert.StartsWith("include:", Assert.Single(Including(Instance() + "include gone/*.conf").Left).Text);

    [Fact]
    public void Include_OfItself_IsAnError() => Assert.Contains("includes itself",
        Assert.Throws<FormatException>(() => Including("include a", ("a", "include a"))).Message);

    [Fact]
    public void Include_OfAnotherMachine_IsNotTakenFromThisOne()
    {
        var directory = Directory.CreateTempSubdirectory("buoy-migrate-");
        System.IO.File.WriteAllText($"{directory}/web", Instance());
        var plan = MigrateCommand.Plan([($"{directory}/a", "include web"), ($"{directory}/b", "include web")], []);
        directory.Delete(recursive: true);
        Assert.Contains(plan.Left, static l => l.Text.Contains("/b:1: include: ", StringComparison.Ordinal));
    }

    [Fact]
    public void Write_KeepsEveryFormerFile()
    {
        var directory = Directory.CreateTempSubdirectory("buoy-migrate-");
        Array.ForEach(["mine", "one", "two", "two"], text => MigrateCommand.Write($"{directory}/a", text));
        string[] texts = [.. directory.GetFiles().Select(static f => System.IO.File.ReadAllText(f.FullName)).Order()];
        directory.Delete(recursive: true);
        Assert.Equal(["mine", "one", "two"], texts);
    }

    [Fact]
    public void Write_OfASecret_KeepsOtherUsersOut()
    {
        var directory = Directory.CreateTempSubdirectory("buoy-migrate-");
        Array.ForEach(["one", "two"], text => MigrateCommand.Write($"{directory}/a", text, isSecret: true));
        bool[] areOpen = [.. directory.GetFiles().Select(static f => f.UnixFileMode.HasFlag(UnixFileMode.OtherRead))];
        directory.Delete(recursive: true);
        Assert.Equal([false, false], areOpen);
    }

    [Fact]
    public void Cib_OfPacemaker_HasItsObstaclesNamed() => Assert.Equal(
        [
            "bundle 'b': bundles are not supported yet",
            $"primitive 'pill': stonith:fence_sbd: {Cib.SbdDisks.Refusal}",
            $"template 'older': stonith:external/sbd: {Cib.SbdDisks.Refusal}",
            "primitive 'dlm': Buoy cannot run ocf:pacemaker:controld",
            "primitive 'ip': lvs_support=true: LVS direct routing is not supported",
            "primitive 'db': ocf:mine:db is not installed on this machine",
            "primitive 'db': password is kept by cibsecret, which Buoy does not have",
        ],
        InstalledStack.CibProblems("""
            <cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
              <crm_config/><nodes/><resources>
                <bundle id="b"><docker image="i"/></bundle>
                <primitive id="pill" class="stonith" type="fence_sbd"/>
                <template id="older" class="stonith" type="external/sbd"/>
                <primitive id="dlm" class="ocf" provider="pacemaker" type="controld"/>
                <primitive id="lb" class="systemd" type="haproxy"/>
                <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">
                  <nvpair id="i1" name="lvs_support" value="true"/>
                  <nvpair id="i2" name="unique_clone_address" value="no"/></instance_attributes></primitive>
                <primitive id="db" class="ocf" provider="mine" type="db"><instance_attributes id="d">
                  <nvpair id="d1" name="password" value="lrm://"/></instance_attributes></primitive>
              </resources><constraints/></configuration><status/></cib>
            """));

    [Fact]
    public void Address_ThatDoesNotTrackHaproxy_DoesNotNeedIt()
    {
        string crm = Of(Script("script \"killall -0 haproxy\"") + Instance("track_script { c }")
            + Instance("", "192.0.2.1", "gateway")).ClusterCrm;
        Assert.Contains("web-with-haproxy", crm);
        Assert.DoesNotContain("gateway-with-haproxy", crm);
    }

    [Theory]
    [InlineData("", "%[bc_dst]")]
    [InlineData("virtualhost shop.test", "shop.test")]
    public void VirtualServer_SendsAHost_AndNamesAServerOnItsOwnPort(string line, string host)
    {
        var plan = Of(Instance() + $$"""
            virtual_server 192.0.2.20 80 {
                {{line}}
                sorry_server 127.0.0.1 80
                real_server 10.0.0.1 80 { HTTP_GET { url { path / } } }
                real_server 10.0.0.2 80 { HTTP_GET { virtualhost other.test } }
            }
            """);
        Assert.Contains(plan.Left, static l => l.Text.Contains("first server's Host", StringComparison.Ordinal));
        Assert.Contains($"hdr Host {host}\n", plan.HaproxyCfg);
        Assert.Contains(plan.Left, static l => l.Text.Contains("needs port 80 too", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("A=1\r\n#A=2\n", "1")]
    [InlineData("A=1\n A = 'a \\b'", "a \\b")]
    [InlineData("A=\"-f \\\n\\\"x\\d\"", "-f \"x\\d")]
    [InlineData("A='a'\"b\" 'c'd'e'", "abcd'e'")]
    [InlineData("A='a\nA=b\n", "a\nA=b\n")]
    public void Variables_AreReadAsBySystemd(string text, string value) =>
        Assert.Equal(value, UnitVariables.Parse(text)["A"]);

    [Fact]
    public void Variables_OfADropIn_Count() => Assert.Equal("[A, a b] [B, 5%] [C, c d]", string.Join(
        ' ', UnitVariables.OfUnit(["[Service]\nEnvironment=\"A=a b\" \\\n B=5%% C='c d'\n"], [])));

    private static IMigrationPlan Of(params string[] files)
    {
        var plan = MigrateCommand.Plan([.. files.Select(static (text, i) => ($"{i}", text))], []);
        ConversionValidator.Read(plan);
        return plan;
    }

    private static IMigrationPlan Including(string text, params (string Name, string Text)[] files)
    {
        var directory = Directory.CreateTempSubdirectory("buoy-migrate-");
        try
        {
            directory.CreateSubdirectory("conf.d");
            Array.ForEach(files, f => System.IO.File.WriteAllText($"{directory}/{f.Name}", f.Text));
            return MigrateCommand.Plan([($"{directory}/keepalived.conf", text)], []);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static string OwnServer(string? address) =>
        $"virtual_server 192.0.2.20 3306 {{\nreal_server {address} 3306 {{\nTCP_CHECK {{ }}\n}}\n}}\n";

    private static string Script(string lines) => $"vrrp_script c {{\n{lines}\n}}\n";

    private static string Instance(string more = "", string address = "192.0.2.20", string name = "web") => $$"""
        vrrp_instance {{name}} {
            nopreempt
            interface eth0
            unicast_src_ip 192.0.2.11
            unicast_peer { 192.0.2.12 }
            {{more}}
            virtual_ipaddress { {{address}} }
        }

        """;

    private static string Mirrored(string text) =>
        System.Text.RegularExpressions.Regex.Replace(text, @"\.1[12]\b", m => m.Value == ".11" ? ".12" : ".11");
}
