using System.Net.Sockets;
using System.Text;
using Buoy.Cib;
using Buoy.Service.Verdicts;
using Buoy.Shell.Top;

namespace Buoy.Shell.Tests;

/// <summary>One screen of buoy top.</summary>
public sealed class TopTests
{
    [Fact]
    public void Screen_OfACluster_ShowsNodesAddressesResourcesAndFailures()
    {
        string file = Path.Combine(SharedData.Repository, "tests/projects/Buoy.Shell.Tests", "tools", "base.xml");
        using var shell = new OfflineShell(File.ReadAllText(file));
        string screen = new ClusterTop(shell.Services)
            .Screen(new(CibDocument.Parse(shell.CibText), []), colour: false);
        Assert.Contains("three  ", screen);
        Assert.Contains("  node-c  OFFLINE (standby)  0 resources\n", screen);
        Assert.Contains("  192.0.2.10 (vip)  Started  node-a\n", screen);
        Assert.Contains("spare     FAILED", screen);
        Assert.Contains("failed: spare 10s-interval monitor on node-b", screen);
    }

    [Fact]
    public void Screen_OfALiveCluster_BeginsWithTheStatus_AndHasRatesAndFailedServersFirst()
    {
        using var shell = new OfflineShell(CibDocument.Empty().ToXml());
        ServiceSummary summary = new(ServiceState.Warning, "b is offline")
        {
            Problems = [new(ServiceState.Warning, "b is offline.", "Start it.", "node_offline")],
        };
        ClusterTop.Reading reading = new(CibDocument.Empty(),
            [new("web", "one", "UP", 0, ""), new("web", "two", "DOWN", 0, "")], summary) { Rates = new(120.4, 0.5) };
        Assert.Matches(@"(?s)^WARNING: b is offline\n[^\n]*  120 requests/s  0.5 errors/s\n\n"
            + @"Warning   b is offline.\n  To do   Start it.\n.*web/two.*web/one",
            new ClusterTop(shell.Services).Screen(reading, colour: false));
    }

    [Theory]
    [InlineData(5, 5, "a\nb")]
    [InlineData(4, 4, "2 more lines: buoy top --once")]
    public void Screen_HigherThanTheTerminal_KeepsItsFirstLine(int width, int height, string end)
    {
        const string Top = "\e[1m1234\e[0m\n12345\n";
        Assert.Equal(Top + end, ClusterTop.Fit(Top + "a\nb\n", width, height));
    }

    [Fact]
    public void Line_WiderThanTheTerminal_BreaksBetweenWords() =>
        Assert.Equal("\e[1mone\e[0m two\nthree\n  a  b", ClusterTop.Fit("\e[1mone\e[0m two three\n  a  b\n", 9, 0));

    [Fact]
    public void Screen_ListsProbes_AndDoesNotAdviseItself()
    {
        using var shell = new OfflineShell(CibDocument.Empty().ToXml());
        ServiceSummary summary = new(ServiceState.Warning, "")
        {
            Problems = [new(ServiceState.Warning, "", "see buoy top", "backend_down") { AdviceBesideServers = "up" }],
            Probes = [new("http://site/", "192.0.2.1", "status 200", ["a"], ["b"], [])],
        };
        string screen = new ClusterTop(shell.Services).Screen(new(CibDocument.Empty(), [], summary), colour: false);
        Assert.Contains("PROBE\n  http://site/  fails on b, passes on a  at 192.0.2.1\n", screen);
        Assert.DoesNotContain("buoy top", screen);
    }

    [Fact]
    public void Rates_CountHttpAndTcp_AndNeedTwoReadings()
    {
        static IReadOnlyList<ServerRow> Totals(int n) => StatCsv.Rows($"""
            # pxname,svname,stot,req_tot,hrsp_5xx,econ,eresp,
            web,FRONTEND,{n},{20 * n},{4 * n},,,
            app,BACKEND,{n},{20 * n},{4 * n},{4 * n},0,
            db,FRONTEND,{6 * n},0,,,,
            db,BACKEND,{6 * n},,,{n},{n},
            """);
        var meter = new TrafficMeter();
        Assert.Null(meter.Read(Totals(1), 0));
        Assert.Equal(new(13, 3), meter.Read(Totals(2), 2000));
        Assert.Null(meter.Read(Totals(0), 3000));
        Assert.Null(meter.Read(Totals(9), 60_000));
    }

    [Fact]
    public void Rows_WithACommaInACheckResult_KeepTheirColumns()
    {
        var row = Assert.Single(StatCsv.Rows("# pxname,svname,last_chk,addr,\nweb,one,\"a, \"\"b\"\"\",[::1]:80,\n"));
        Assert.Equal(("a, \"b\"", "[::1]:80"), (row.CheckText, row.Address));
    }

    [Fact]
    public void SetState_ThatTheShownBalancerRefuses_GoesToNoOther()
    {
        string directory = Directory.CreateTempSubdirectory("buoy-top-").FullName;
        using var shown = Balancer("shown", "Permission denied\n");
        using var other = Balancer("other", "\n");
        var cib = CibDocument.Parse(
            $"<cib><configuration><resources>{Resource("shown")}{Resource("other")}</resources></configuration></cib>");
        string? problem = BalancerState.SetState(cib, new ServerRow("web", "one", "UP", 3, "L4OK"), "maint");
        Directory.Delete(directory, recursive: true);
        Assert.NotNull(problem);

        string Resource(string name) => $"""
            <primitive id="{name}" class="ocf" provider="heartbeat" type="haproxy"><instance_attributes id="{name}-a">
            <nvpair id="{name}-f" name="conffile" value="{directory}/{name}.cfg"/></instance_attributes></primitive>
            """;

        Socket Balancer(string name, string reply)
        {
            File.WriteAllText($"{directory}/{name}.cfg", $"global\n stats socket {directory}/{name}.sock\n");
            var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(new UnixDomainSocketEndPoint($"{directory}/{name}.sock"));
            listener.Listen();
            new Thread(() => Respond(listener, reply)) { IsBackground = true }.Start();
            return listener;
        }

        static void Respond(Socket listener, string reply)
        {
            try
            {
                while (true)
                {
                    using var client = listener.Accept();
                    _ = client.Receive(new byte[1024]);
                    client.Send(Encoding.ASCII.GetBytes(reply));
                }
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The test is over.
            }
        }
    }

    [Fact]
    public void Rows_OfShowStat_AreTheServers()
    {
        ServerRow row = Assert.Single(
            BalancerState.Rows("# pxname,svname,scur,status,check_status,\nweb,FRONTEND,1,OPEN,,\n"
            + "web,one,3,UP,L4OK,\nweb,BACKEND,3,UP,,\n"));
        Assert.Equal(new ServerRow("web", "one", "UP", 3, "L4OK"), row);
    }
}
