using Buoy.Cib;
using Buoy.Features.Check;
using Buoy.Features.Migrate;
using Buoy.Service;
using Buoy.Service.Placing;

namespace Buoy.Features.Tests;

/// <summary>What <c>migrate</c> and <c>check</c> decide for a service other than the built-in balancer.</summary>
public sealed class OwnServiceTests
{
    private const string Nginx = "<primitive id='web' class='systemd' type='nginx'/>",
        Stateless = "<meta_attributes id='m'><nvpair id='s' name='stateless' value='true'/></meta_attributes>",
        Promotable = "<meta_attributes id='n'><nvpair id='p' name='promotable' value='true'/></meta_attributes>";

    [Theory]
    [InlineData("killall -0 nginx", "1", false, " reset_delay=3s drain_limit=30min meta")]
    [InlineData("pgrep pihole-FTL", "2", false, " reset_delay=6s drain_limit=30min meta")]
    [InlineData("pgrep mysqld", "1", false, " early_takeover=false meta")]
    [InlineData("check nginx redis", "1", false, " early_takeover=false meta")]
    [InlineData("echo no process named minio", "1", false, " early_takeover=false meta")]
    [InlineData("pgrep renamed", "1", false, " early_takeover=false meta")]
    [InlineData("pgrep mysqld", "0.1", false, " reset_delay=300ms meta")]
    [InlineData("pgrep shop", "1", true, " reset_delay=3s drain_limit=30min meta")]
    public void Conversion_IsEagerOnlyWithoutData(string check, string interval, bool isStateless, string expected) =>
        Assert.Contains($"nic=eth0{expected}", Plan(check, interval, new() { IsStateless = isStateless }).ClusterCrm);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Haproxy_ThatIsKept_StaysACheck(bool isKept)
    {
        var plan = Plan("killall -0 haproxy", "1", new(HasListener: true) { IsKept = isKept });
        Assert.Equal((isKept, !isKept, isKept), (plan.ClusterCrm.Contains("killall -0 haproxy"),
            plan.ClusterCrm.Contains("ocf:heartbeat:haproxy"), plan.Advice.Contains("stays with systemd")));
    }

    [Theory]
    [InlineData("pgrep nginx", "0.1", "notify_master /bin/true", true)]
    [InlineData("pgrep nginx", "0.1", "", false)]
    [InlineData("pgrep mysqld", "0.5", "", true)]
    [InlineData("pgrep mysqld", "1", "", false)]
    public void Conversion_ThatIsSlower_SaysSo(string check, string interval, string more, bool isSlower) =>
        Assert.Equal(isSlower, Plan(check, interval, default, more).Advice.Contains("advert_int"));

    [Fact]
    public void WeightedCheck_WaitsNoLongerThanKeepalived() =>
        Assert.Contains(" dampen=11s ", Plan("true\"\nweight \"-20", "5", default).ClusterCrm);

    [Fact]
    public void Token_IsNoShorterThanThreeAdvertisementsAndTheSkew() =>
        Assert.Contains("token: 15600\n", Plan("pgrep mysqld", "5", default).CorosyncConf);

    [Theory]
    [InlineData("", "", "open connections of vip end", true)]
    [InlineData("30min", "", "nothing: open connections continue", true)]
    [InlineData("", Nginx, "stop and start web", false)]
    [InlineData("", $"<clone id='all'>{Nginx}</clone>", "open connections of vip end", false)]
    [InlineData("", $"<clone id='all'>{Stateless}{Nginx}</clone>", "refused; but standby", true)]
    [InlineData("", $"<clone id='all'>{Stateless}{Promotable}{Nginx}</clone>", "open connections of vip end", false)]
    public void Check_SaysWhatAMoveDoes(string limit, string service, string expected, bool isEarly)
    {
        string tie = $"<rsc_colocation id='c' score='INFINITY' rsc='vip' with-rsc='{service.Split('\'').Skip(1)
            .FirstOrDefault()}'/>";
        var cib = CibDocument.Parse($"""
            <cib epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config>
            <cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set>
            </crm_config><nodes/><resources><primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
            <instance_attributes id="i"><nvpair id="d" name="drain_limit" value="{limit}"/></instance_attributes>
            </primitive>{service}</resources><constraints>{(service == "" ? "" : tie)}</constraints></configuration>
            <status/></cib>
            """);
        var lines = DetectionTimes.Of(new CheckedFiles(null, null, cib)).ToDictionary();
        Assert.Contains(expected, lines["planned move, cluster stop"]);
        Assert.StartsWith("for ever", lines["the service dies"]);
        Assert.Equal(isEarly, EarlyTakeoverRules.Refusal(cib.Root, "vip", out _) is null);
    }

    [Theory]
    [InlineData("killall -0 nginx", false, " service-of=one")]
    [InlineData("killall -0 named", false, " service-of=one")]
    [InlineData("pgrep shop", true, " service-of=one")]
    [InlineData("pgrep mysqld", false, "")]
    [InlineData("test ! -e /etc/nginx/down", false, "")]
    [InlineData("test ! -e /run/down", true, "")]
    public void Conversion_MarksOnlyTheCheckOfAServiceWithoutData(string check, bool isStateless, string mark) =>
        Assert.Contains($"clone check-clone check meta{mark} check-kind=",
            Plan($"{check}\"\nweight \"2", "1", new() { IsStateless = isStateless }).ClusterCrm);

    [Theory]
    [InlineData("/sbin/postfix status", null, "", "service")]
    [InlineData("redis-cli info | grep role:master", null, " service-of=none", "role")]
    [InlineData("test ! -e /run/down", null, "", "preference")]
    [InlineData("killall -0 nginx", null, " service-of=one", "service")]
    [InlineData("killall -0 nginx", CheckKind.Preference, " service-of=none", "preference")]
    [InlineData("/sbin/postfix status", CheckKind.Role, "", "role")]
    [InlineData("redis-cli info | grep role:master", CheckKind.Service, "", "service")]
    public void Conversion_WritesAndPrintsEachKind(string check, CheckKind? given, string mark, string kind)
    {
        var plan = Plan($"{check}\"\nweight \"2", "1", new() { Kinds = given is { } k ? new() { ["check"] = k } : [] });
        Assert.Contains($"clone check-clone check meta{mark} check-kind={kind}\n", plan.ClusterCrm);
        Assert.Contains($"check: its kind is {kind},", plan.Advice);
    }

    [Theory]
    [InlineData("systemctl stop vpnd", "role")]
    [InlineData("/usr/bin/killall vpnd", "role")]
    [InlineData("systemctl stop vpnd-monitor", "service")]
    public void Check_OfWhatTheStandbyStops_IsOfTheKindRole(string notify, string kind) => Assert.Contains(
        $"check-kind={kind}\n",
        Plan("pgrep -x vpnd\"\nweight \"2", "1", default, $"notify_backup \"{notify}\"").ClusterCrm);

    [Fact]
    public void Conversion_WithTheKindOfAnUnknownCheck_IsRefused() => Assert.Contains("'chk', expected check",
        Assert.Throws<FormatException>(() => Plan("true", "1", new() { Kinds = new() { ["chk"] = default } })).Message);

    [Theory]
    [InlineData("if [ -f /etc/nginx/down ]; then\n  echo \"nginx rests\" >&2\n  exit 1\nfi\n", "none")]
    [InlineData("[ -f /run/down ] && exit 1\nn=$(pgrep -c nginx)\n[ \"$n\" -gt 0 ]\n", "one")]
    [InlineData("curl -sf http://127.0.0.1:8008/primary\n", "none")]
    [InlineData("redis-cli info replication | grep -q role:master\n", "none")]
    public void Conversion_ReadsAScript_ToSeeWhatItChecks(string text, string mark)
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, $"#!/bin/sh\n{text}");
            Assert.Contains($"clone check-clone check meta service-of={mark} check-kind=",
                Plan($"{path}\"\nweight \"2", "1", default).ClusterCrm);
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Theory]
    [InlineData("systemctl stop nginx", "none")]
    [InlineData("case $3 in\nMASTER) nginx ;;\nBACKUP|FAULT) nginx -s quit ;;\nesac", "none")]
    [InlineData("pkill -9 nginx", "none")]
    [InlineData("case $3 in\nBACKUP) service nginx restart ;;\n'FAULT')\n  service nginx stop ;;\nesac", "one")]
    [InlineData("systemctl stop squid; pkill -HUP nginx", "one")]
    [InlineData("echo we do not stop nginx", "one")]
    public void Check_OfAServiceThatTheStandbyStops_IsAPreference(string text, string mark)
    {
        string path = Path.GetTempFileName();
        try
        {
            File.WriteAllText(path, $"#!/bin/sh\n{text}\n");
            var plan = Plan("killall -0 nginx\"\nweight \"2", "1", default, $"notify {path}");
            Assert.Contains($"clone check-clone check meta service-of={mark} check-kind=", plan.ClusterCrm);
            Assert.Equal(mark == "none", plan.Advice.Contains("stops the service on the standby"));
        }
        finally
        {
            File.Delete(path);
        }
    }

    [Theory]
    [InlineData("curl -f http://localhost/", "notify_backup \"systemctl stop nginx\"", "none")]
    [InlineData("curl -f http://localhost/", "", "one")]
    [InlineData("curl -f http://localhost/squid", "notify_backup \"systemctl stop nginx\"", "one")]
    [InlineData("curl -f http://localhost:8008/primary", "", "none")]
    public void Request_ThatFailsOnAHealthyStandby_IsAPreference(string request, string notify, string mark)
    {
        // The second check makes it a service without data.
        var plan = MigrateCommand.Plan([("keepalived.conf", $$"""
            vrrp_script check {
              script "{{request}}"
              weight 2
            }
            vrrp_script other {
              script "killall -0 haproxy"
            }
            vrrp_instance one {
              interface eth0
              {{notify}}
              track_script {
                check
                other
              }
              virtual_ipaddress { 192.0.2.20/24 }
            }
            """)], ["lb1=192.0.2.11", "lb2=192.0.2.12"], default(HaproxyService) with { IsKept = true });
        Assert.Contains($"clone check-clone check meta service-of={mark} check-kind=", plan.ClusterCrm);
    }

    [Theory]
    [InlineData("track_script { db }", "", "rule -2000: db eq 0", null)]
    [InlineData("", "track_interface { eth1 weight -20 }", "rule -2000: link-eth1 eq 0", null)]
    [InlineData("", "track_process { daemon }", "rule -2000: daemon eq 0", null)]
    [InlineData("", "track_script { db }", "rule 0: db eq 1", "note: db: keepalived ignores its weight")]
    [InlineData("", "track_file { flag }", "rule 0: flag eq 1", "note: flag: keepalived ignores its weight")]
    [InlineData("", "track_script { web }", "web meta service-of=both-addresses", "here its failure moves")]
    public void SyncGroup_KeepsOrNamesEachWeightedCheck(string inGroup, string inInstance, string line, string? note)
    {
        var plan = MigrateCommand.Plan([("keepalived.conf", $$"""
            vrrp_script db { script "pgrep mysqld"
              weight -20 }
            vrrp_script web { script "pgrep nginx"
              weight -20 }
            vrrp_track_process daemon { process shop
              weight -20 }
            track_file flag { file /run/flag
              weight -20 }
            vrrp_sync_group both { group { a b }
              {{inGroup}} }
            vrrp_instance a { interface eth0
              virtual_ipaddress { 192.0.2.20/24 }
              {{inInstance}} }
            vrrp_instance b { interface eth0
              virtual_ipaddress { 192.0.2.21/24 } }
            """)], ["lb1=192.0.2.11", "lb2=192.0.2.12"], default);
        Assert.Contains(line, plan.ClusterCrm);
        Assert.Equal((note is null, note is not null),
            (plan.ClusterCrm.Contains("rule -2000"), plan.Advice.Contains(note ?? "ignores its weight")));
    }

    [Fact]
    public void Version3_WaitsForASkewThatGrowsWithTheInterval()
    {
        var plan = Plan("pgrep mysqld\"\nweight \"-20", "5", default, "version 3");
        Assert.Contains("token: 18000\n", plan.CorosyncConf);
        Assert.Contains(" dampen=15s ", plan.ClusterCrm);
    }

    [Fact]
    public void RepeatedBlock_AndSourceWithALength_AreCarriedOver()
    {
        static (string, string) File(int own) => ($"{own}.conf", $$"""
            vrrp_script a { script true }
            vrrp_script b { script true }
            vrrp_instance one { interface eth0
              unicast_src_ip 192.0.2.{{own}}/24
              unicast_peer { 192.0.2.{{3 - own}} }
              track_script { a }
              track_script { b }
              virtual_ipaddress { 192.0.2.20/24 } }
            """);
        Assert.Empty(MigrateCommand.Plan([File(1), File(2)], [], default).Left);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void Instances_WithoutChecks_AreHaproxysOnlyIfThereIsOne(int count, bool mayHaveData)
    {
        string file = string.Concat(Enumerable.Range(1, count).Select(static i =>
            $"vrrp_instance v{i} {{\ninterface eth0\nvirtual_ipaddress {{ 192.0.2.2{i} }}\n}}\n"));
        var plan = MigrateCommand.Plan(
            [("keepalived.conf", file)], ["lb1=192.0.2.11", "lb2=192.0.2.12"], new(HasListener: true));
        Assert.Equal(mayHaveData, plan.ClusterCrm.Contains("early_takeover=false"));
    }

    private static IMigrationPlan Plan(string check, string interval, HaproxyService service, string more = "") =>
        MigrateCommand.Plan([("keepalived.conf", $$"""
            vrrp_script check {
              script "{{check}}"
            }
            vrrp_instance one {
              interface eth0
              advert_int {{interval}}
              {{more}}
              track_script { check }
              virtual_ipaddress { 192.0.2.20/24 }
            }
            """)], ["lb1=192.0.2.11", "lb2=192.0.2.12"], service);
}
