using System.Text.Json;
using Buoy.Cib;
using Buoy.Cluster.Parts;
using Buoy.Control;
using Buoy.Membership;
using Buoy.Shell.Cluster;

namespace Buoy.Cluster.Tests;

// The daemon's parts, and its snapshot.
public sealed partial class DaemonTests
{
    private Func<DaemonContext, IDaemonPart>? _part;

    [Fact]
    public void Part_ThatTheDaemonDoesNotKnow_GetsItsEventsAndRequests()
    {
        EchoPart part = null!;
        _part = daemon => part = new EchoPart(daemon);
        WithDaemon(() =>
        {
            Assert.Equal("hello from alone", Call("echo", "hello").Output);
            Assert.Equal(1, Snapshot(Call(ControlCommand.Facts)).Membership.Counters["echo.views"]);
            Assert.Equal(ControlStatus.Usage, Call("nobody-takes-this").Status);
            Assert.False(part.IsDisposed);
        });
        Assert.True(part.IsDisposed);
    }

    [Fact]
    public void Part_WhoseReportThrows_IsNamedInThatSnapshot()
    {
        _part = static daemon => new EchoPart(daemon) { Throws = true };
        WithDaemon(() => Assert.True(Snapshot(Call(ControlCommand.Facts)).Membership.Faults is [{ Part: "echo" }]));
    }

    [Fact]
    public void Part_OnAnotherThread_NeedsNoSocketAndIsToldOfTheExit()
    {
        ControlConnection connection = null!;
        _part = daemon =>
        {
            connection = new("/no/such/socket") { InProcess = daemon.Call };
            return new EchoPart(daemon);
        };
        Task<string> unanswered = null!;
        WithDaemon(() =>
        {
            Assert.Equal("alone", LocalFacts.Ask(connection).Membership.NodeName);
            var impatient = connection.Another(TimeSpan.FromMilliseconds(1));
            Assert.Equal(ControlStatus.NotConnected, Assert.Throws<CibException>(() => impatient.Call("hang")).Status);
            unanswered = Task.Run(() => connection.Call("hang"));
        });
        var failure = Assert.Throws<CibException>(() => unanswered.GetAwaiter().GetResult());
        Assert.Equal(ControlStatus.NotConnected, failure.Status);
    }

    [Fact]
    public void Snapshot_TakesOneRequest() => WithDaemon(() =>
    {
        Assert.Equal(0, Add("lb").Status);
        Assert.Equal(0, Call(ControlCommand.WaitIdle, null, ("timeout", "60")).Status);
        List<string> asked = [];
        using var connection = new ControlConnection(null)
        {
            InProcess = (request, _) =>
            {
                asked.Add(request.Command);
                return Call(request.Command);
            },
        };
        Assert.Contains("\"lb\"", LocalFacts.Ask(connection).Cib.ToXml());
        Assert.Equal([ControlCommand.Facts], asked);
    });

    private static FactsReport Snapshot(ControlResponse response) =>
        JsonSerializer.Deserialize(response.Output, ControlJson.Default.FactsReport)!;

    /// <summary>Answers a request after its text has gone through the ring.</summary>
    private sealed class EchoPart(DaemonContext daemon) : IDaemonPart, IDisposable
    {
        private long _views, _request;

        public bool Throws { get; init; }

        public bool IsDisposed { get; private set; }

        public RingMessageKind? Kind => RingMessageKind.Probe;

        public string FaultName => "echo";

        public void OnView(ClusterView view) => _views++;

        public bool Serve(long id, ControlRequest request)
        {
            if (request.Command == "echo")
            {
                _request = id;
                daemon.Send([(byte)RingMessageKind.Probe, .. System.Text.Encoding.UTF8.GetBytes(request.Body!)]);
            }

            return request.Command is "echo" or "hang";
        }

        public void OnMessage(uint sender, ReadOnlySpan<byte> message) => daemon.Respond(_request,
            new(0, $"{System.Text.Encoding.UTF8.GetString(message[1..])} from {daemon.Engine.LocalNodeName}"));

        public MembershipReport Report(MembershipReport report) => Throws
            ? throw new InvalidOperationException("on purpose")
            : report.WithCounters([new("echo.views", _views)]);

        public void Dispose() => IsDisposed = true;
    }
}
