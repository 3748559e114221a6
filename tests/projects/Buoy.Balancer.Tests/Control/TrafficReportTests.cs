using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Control.Replication;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Engine;
using Buoy.Replication;

namespace Buoy.Balancer.Tests.Control;

/// <summary>What a balancer tells its daemon of real connections.</summary>
public sealed class TrafficReportTests
{
    private const string Page = "http-error status 503 content-type text/plain string closed";
    private const string Backend = "default_backend b\nbackend b\n";
    private readonly int _port = Harness.FreePort();

    [Theory]
    [InlineData("", Backend, 3, true)]
    [InlineData("", Backend, 2, false)]
    [InlineData("", "", 3, true)]
    [InlineData(Page, Backend, 10, true)]
    [InlineData("", Backend + "http-request deny if { path /private }", 10, true)]
    [InlineData("", "use_backend b if TRUE\nbackend b", 9, false)]
    [InlineData("", "use_backend b if TRUE\nbackend b", 10, true)]
    [InlineData("", "use_backend b if FALSE\nbackend b", 10, false)]
    [InlineData("", Backend + Page, 10, false)]
    [InlineData("", Backend + "errorfile 503 /dev/null", 10, false)]
    [InlineData("", Backend + "http-request deny", 10, false)]
    [InlineData("", Backend + "http-request return status 503", 10, false)]
    [InlineData("", Backend + "redirect location /new", 10, false)]
    [InlineData("", Backend + "retries 0\ndispatch 127.0.0.1:CLOSED", 10, false)]
    [InlineData("", "stats uri /stats", 10, false)]
    [InlineData("", "monitor-uri /health", 10, false)]
    [InlineData("mode tcp", "", 10, false)]
    [InlineData("mode tcp", "use_backend b if TRUE\nbackend b", 10, false)]
    [InlineData("mode tcp", Backend, 3, true)]
    [InlineData("", "http-request use-service prometheus-exporter if { path /metrics }", 10, false)]
    public void BackendWithoutServers_IsDownWhileClientsMissIt(string defaults, string lines, int seconds, bool isDown)
    {
        var down = Reports(defaults, lines, seconds, ProbeFlows.None)[^1].Down;
        Assert.Equal(isDown ? [(true, true)] : [], down.Select(static d => (d.IsMissed, d.IsEmpty)));
    }

    [Theory]
    [InlineData("", "127.0.0.1", 0, false)]
    [InlineData("server s 127.0.0.1:CLOSED disabled", "127.0.0.1", 0, false)]
    [InlineData("server s 127.0.0.1:CLOSED disabled", "127.0.0.2", 0, true)]
    [InlineData("", "127.0.0.1", 1, true)]
    public void Probes_CountNowhere(string server, string source, int portOffset, bool areClients)
    {
        ProbeFlows probes = new([new(IPAddress.Loopback, _port + portOffset)], [IPAddress.Parse(source)]);
        var reports = Reports("", Backend + server, 10, ProbeFlows.Read(probes.ToFrame()));
        Assert.Equal(areClients, reports.Exists(static r => r.Counts.Count > 0));
        Assert.Equal(areClients, reports[^1].Down.Any(static d => d.IsMissed));
    }

    [Theory]
    [InlineData(6443, true)]
    [InlineData(514, false)]
    public void Port_ThatLeadsToApiServers_IsNamed(int server, bool isNamed) => Assert.Equal(
        isNamed ? [_port] : [],
        Reports("mode tcp", $"{Backend}server s 127.0.0.1:{server}", 0, ProbeFlows.None)[0].KubernetesPorts);

    /// <summary>Each report stands for a second, and all but the first follow one request.</summary>
    private List<TrafficFrame> Reports(string defaults, string lines, int seconds, ProbeFlows probes)
    {
        using var scratch = new Scratch();
        File.WriteAllText(scratch["cfg"], $"defaults\nmode http\n{defaults}\nlisten l\nbind 127.0.0.1:{_port}\n"
            + lines.Replace("CLOSED", $"{Harness.FreePort()}", StringComparison.Ordinal) + "\n");
        using var rig = new ControlRig(ConfigurationLoader.Load([scratch["cfg"]]).Config!);
        var reporter = new TrafficReporter(rig.Plane);
        rig.State.Tallies.Probes = ProbeFilter.For(probes);
        using var plane = new DataPlane(rig.State, rig.Plane.Logs, rig.Plane.Local);
        Assert.Empty(plane.Bind());
        Assert.Empty(rig.Plane.Prepare());
        rig.Plane.Start(rig.Data);
        plane.Start();
        List<Frame?> frames = [reporter.Report()];
        for (int i = 0; i < seconds; i++)
        {
            using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            client.Connect(IPAddress.Loopback, _port);
            client.Send("GET / HTTP/1.0\r\n\r\n"u8);
            Harness.ReadToEnd(client);
            frames.Add(reporter.Report());
        }

        return [.. frames.OfType<Frame>().Select(static f => TrafficFrame.Read(f.Body))];
    }
}
