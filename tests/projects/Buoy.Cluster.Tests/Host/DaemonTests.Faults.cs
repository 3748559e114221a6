using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Controller.Validation;
using Buoy.Cluster.Faults;
using Buoy.Cluster.Logging;
using Buoy.Cluster.Parts;
using Buoy.Cluster.Requests;
using Buoy.Control;
using Buoy.Features.Traffic;
using Buoy.Linux;
using Buoy.Scheduler;
using Buoy.Scheduler.Unpack;
using Buoy.Tls.Sharing;

namespace Buoy.Cluster.Tests;

// What the daemon does about its own bugs.
public sealed partial class DaemonTests
{
    private readonly PoisonedScheduler _scheduler = new();
    private LoopbackEngine _engine = null!;
    private EventLoop _loop = null!;

    private IReadOnlyList<FaultReport> Faults => JsonSerializer.Deserialize(
        Call(ControlCommand.Membership).Output, ControlJson.Default.MembershipReport)!.Faults!;

    [Fact]
    public void Change_ThatBreaksTheScheduler_IsRefusedWithItsPlace() => WithDaemon(() =>
    {
        _scheduler.OnPoison = static () => throw new InvalidOperationException("on purpose");
        Assert.Equal("primitive 'poison': refused, because the scheduler fails on it: on purpose", Add("poison").Error);
        Assert.DoesNotContain("poison", Call(ControlCommand.CibQuery).Output);
        Assert.True(Faults is [{ Part: "change", Count: 1, IsOff: false }]);
    });

    [Theory]
    [InlineData(100_000, "line 1: elements are nested more than 100 levels deep")]
    [InlineData(200_000, "expected at most 1048576")]
    public void Change_BeyondALimit_IsRefused(int levels, string reason) => WithDaemon(() => Assert.Contains(reason,
        Call(ControlCommand.CibApply,
            Operation($"{new StringBuilder().Insert(0, "</a>", levels).Insert(0, "<a>", levels)}")).Error));

    [Fact]
    public void Message_LargerThanTheRingTakes_ArrivesWholeOrNotAtAll()
    {
        byte[] message = new byte[(2 * MessageParts.MaxBytes) + 1];
        new Random(1).NextBytes(message);
        var (parts, receiver) = (MessageParts.Split(message).ToList(), new MessageParts());
        Assert.All(parts.Skip(1).Append(parts[0]), part => Assert.Null(receiver.Add(1, part)));
        Assert.True(parts.Select(part => receiver.Add(1, part)).OfType<byte[]>().Single().SequenceEqual(message));
    }

    [Fact]
    public void StoredCib_ThatBreaksTheScheduler_OpensAndCanBeRepairedInSteps()
    {
        WithDaemon(() => Assert.Equal(0, Add("poison").Status));
        _scheduler.OnPoison = static () => throw new InvalidOperationException("on purpose");
        WithDaemon(() =>
        {
            Assert.Equal(0, Add("harmless").Status);
            Repair("on purpose");
        });
    }

    [Fact]
    public void StoredCib_ThatBreaksTheScheduler_HasItsPlainFloatingIpsAndBalancersProbed()
    {
        const string Group = """
            <group id="g">
              <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"/>
              <primitive id="lb" class="ocf" provider="heartbeat" type="haproxy"/>
              <primitive id="ruled" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="i">
                <rule id="r" score="1"><expression id="e" attribute="a" operation="defined"/></rule>
                <nvpair id="n" name="ip" value="192.0.2.1"/>
              </instance_attributes></primitive>
            </group>
            """;
        WithDaemon(() =>
            Assert.Equal(0, Call(ControlCommand.CibApply, Operation(Group)).Status | Add("poison").Status));
        _scheduler.OnPoison = static () => throw new InvalidOperationException("on purpose");
        WithDaemon(() =>
        {
            // The second failure follows the probes.
            _ = SpinWait.SpinUntil(() => Faults is [{ Count: > 1 }], 60_000);
            var cib = XElement.Parse(Call(ControlCommand.CibQuery).Output);
            Repair("on purpose");
            Assert.Equal(["lb_monitor_0", "vip_monitor_0"],
                cib.Descendants("lrm_rsc_op").Attributes("operation_key").Select(static a => a.Value).Order());
        });
    }

    [Fact]
    public void Requests_ThatAreSlowAndComeAtOnce_AreSpreadOverTurns()
    {
        using var loop = new EventLoop();
        var (path, turn, turns) = (Path.Combine(_folder, "s"), 0, new List<int>());
        using var server = new ControlServer(loop, path, (_, _) =>
        {
            long began = EventLoop.Now;
            SpinWait.SpinUntil(() => EventLoop.Now - began > 50);
            turns.Add(turn);
        }, static _ => { }, Assert.Fail);
        byte[] request = JsonSerializer.SerializeToUtf8Bytes(
            new(ControlCommand.CibApply, new Dictionary<string, string>()), ControlJson.Default.ControlRequest);
        var tools = Enumerable.Range(0, 5).Select(static _ => new Socket(AddressFamily.Unix, SocketType.Stream, 0))
            .ToList();
        foreach (var tool in tools)
        {
            tool.Connect(new UnixDomainSocketEndPoint(path));
            tool.Send((byte[])[0, 0, 0, checked((byte)request.Length), .. request]);
        }

        for (; turn < 10; turn++)
        {
            loop.RunOnce(0);
        }

        tools.ForEach(static t => t.Dispose());
        Assert.Equal([1, 1, 2, 3, 4], turns);
    }

    [Fact]
    public void Requests_ThatArePipelined_DoNotNest()
    {
        using var loop = new EventLoop();
        string folder = Directory.CreateTempSubdirectory("buoy-pipelined-").FullName, path = $"{folder}/control";
        List<int> depths = [];
        ControlServer? server = null;
        server = new ControlServer(loop, path, (id, _) =>
        {
            depths.Add(new System.Diagnostics.StackTrace().FrameCount);
            server!.Respond(id, new ControlResponse(0, "", ""));
        }, static _ => { }, Assert.Fail);
        byte[] request = JsonSerializer.SerializeToUtf8Bytes(
            new(ControlCommand.CibQuery, new Dictionary<string, string>()), ControlJson.Default.ControlRequest);
        byte[] framed = [0, 0, 0, checked((byte)request.Length), .. request];
        using var tool = new Socket(AddressFamily.Unix, SocketType.Stream, 0);
        tool.Connect(new UnixDomainSocketEndPoint(path));
        tool.Send(Enumerable.Repeat(framed, 50).SelectMany(static bytes => bytes).ToArray());
        for (int turn = 0; turn < 200; turn++)
        {
            loop.RunOnce(0);
        }

        server.Dispose();
        Directory.Delete(folder, recursive: true);
        Assert.Equal(50, depths.Count);
        Assert.InRange(depths.Max() - depths.Min(), 0, 5);
    }

    [Fact]
    public void ClientCounters_ThatThrow_AreReportedAndLeaveNoEvidence()
    {
        using var loop = new EventLoop();
        using var engine = new LoopbackEngine(loop);
        var faults = new FaultHost(loop, engine, new LineLogger((_, line) => _log.Add(line)));
        loop.Faults = faults;
        var node = new Network.Floating.AddressNode();
        node.Health.Clients["vip"] = new(true, []);
        var controller = new ClusterController(new()
        {
            NodeId = 1, NodeName = "a", ClusterName = "c", TransitionUuid = "u", Scheduler = _scheduler,
            Editor = CibEditing.Apply, InitialCib = CibReplica.OfNewCluster(),
        });
        using var traffic = new TrafficHost(loop, node, new() { Processes = { ["lb"] = null! } }, controller,
            new TrafficReports(controller, static _ => { }), static () => [], Assert.Fail);
        traffic.OnView(new(new(4, 1), [], [], [], true, 0));
        Assert.True(SpinWait.SpinUntil(() =>
        {
            loop.RunOnce(100);
            return faults.Reports.Any(static f => f is { Part: "traffic", Count: 2 });
        }, 60_000));
        Assert.Empty(node.Health.Clients);
    }

    [Fact]
    public void Daemon_ThatDiedThreeTimesInTheScheduler_StartsWithoutIt()
    {
        string path = Path.Combine(_folder, "run", "exits"), atDeath = "";
        WithDaemon(() => Assert.Equal(0, Add("poison").Status));
        _scheduler.OnPoison = () => atDeath = File.ReadAllText(path);
        for (int deaths = 0; deaths < 3; deaths++)
        {
            WithDaemon(() =>
            {
                Assert.Equal(0, Call(ControlCommand.WaitIdle, null, ("timeout", "60")).Status);
                Assert.Equal(deaths, Faults.Where(static f => f.Part == FaultReport.DaemonExit).Sum(f => f.Count));
            });
            File.WriteAllText(path, atDeath);
        }

        atDeath = "";
        WithDaemon(() => Repair("the daemon died 3 times"));
        Assert.Equal("", atDeath);
    }

    [Fact]
    public void Request_ThatThrows_FailsAlone() => WithDaemon(() =>
    {
        _engine.Throws = true;
        Assert.StartsWith("a fault of this program", Call(ControlCommand.Reload).Error);
        Assert.StartsWith("a fault of this program", Call(ControlCommand.Explain, null, ("resource", "poison")).Error);
        Assert.True(Faults is [{ Part: "request", Count: 2, IsOff: false }]);
    });

    [Fact]
    public void SideParts_ThatThrowOrFindDamage_AreReportedAndTheDaemonGoesOn()
    {
        File.WriteAllText(Path.Combine(_folder, "acme"), new SharedSecret("a", 1, long.MaxValue, "b").Line + "damage");
        File.WriteAllText(Path.Combine(_folder, "stations"), "damage");
        WithDaemon(() =>
        {
            Assert.Equal(0, Call(ControlCommand.WaitIdle, null, ("timeout", "60")).Status);
            _loop.Post(() =>
            {
                _engine.Throws = true;
                _engine.Join();
                _engine.Join();
                _engine.Deliver([(byte)RingMessageKind.Faults, .. "no JSON"u8]);
                _engine.Part();
            });
            Assert.Equal(0, Add("harmless").Status);
            Assert.Equal([("acme", 1, true), ("message", 1, false), ("stored-file", 2L, false)],
                Faults.Select(static f => (f.Part, f.Count, f.IsOff)));
        }, new Network.Floating.AddressNode());
    }

    [Fact]
    public void ReadSocket_RefusesChangesEvenToRoot() => WithDaemon(() =>
    {
        using var reader = ControlClient.TryConnect(Path.Combine(_folder, "run", "read.sock"))!;
        Assert.Equal(0, reader.Call(ControlCommand.CibQuery).Status);
        Assert.Equal(0, reader.Call(ControlCommand.Facts).Status);
        Assert.All(
            [ControlCommand.CibApply, ControlCommand.Cleanup, AttributeCommand.Update, ControlCommand.Drain],
            command => Assert.Equal(ControlStatus.NoPermission, reader.Call(command, null, ("limit", "0")).Status));
    });

    private ControlResponse Add(string id) => Call(ControlCommand.CibApply, Operation(Primitive(id)));

    private void Repair(string reason)
    {
        Assert.True(SpinWait.SpinUntil(() => Faults.Any(static f => f.IsOff), 60_000));
        Assert.Contains(reason, Faults.Single(static f => f.Part == FaultReport.Scheduler).Text);
        Assert.Equal(0, Call(ControlCommand.CibApply, JsonSerializer.Serialize(
            [new(CibOperationKind.Delete, "resources", Xml: "<primitive id='poison'/>")],
            CibJson.Default.ListCibOperation)).Status);
        Assert.Equal(0, Call(ControlCommand.WaitIdle, null, ("timeout", "60")).Status);
        Assert.DoesNotContain(Faults, static f => f.IsOff);
    }

    private sealed class PoisonedScheduler : IClusterScheduler
    {
        private readonly ScriptedScheduler _sound = new();

        public Action? OnPoison { get; set; }

        public Transition Compute(XElement cib, DateTimeOffset now)
        {
            if (new CibResources(cib).Find("poison") is not null)
            {
                OnPoison?.Invoke();
            }

            return _sound.Compute(cib, now);
        }

        public IReadOnlyList<string> UnsupportedFeatures(XElement cib) => _sound.UnsupportedFeatures(cib);

        public string? Explain(XElement cib, DateTimeOffset now, string resource) =>
            resource == "poison" ? throw new InvalidOperationException() : _sound.Explain(cib, now, resource);
    }
}
