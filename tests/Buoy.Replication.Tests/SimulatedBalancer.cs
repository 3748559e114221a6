using System.Net.Sockets;
using System.Text.RegularExpressions;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Host;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Linux;

namespace Buoy.Replication.Tests;

/// <summary>The product's control plane without clients, and its daemon's side of the link.</summary>
internal sealed partial class SimulatedBalancer : IDataPlane
{
    private const int PatienceMs = 60_000;

    private readonly ControlPlane _plane;
    private readonly ReplicaHub? _hub;
    private readonly Socket? _link;
    private readonly FrameReader _reader = new();
    private Frame? _publishing;

    /// <param name="hub">Null: it runs without a cluster.</param>
    public SimulatedBalancer(string file, ReplicaHub? hub)
    {
        var config = ConfigurationLoader.Load([file]).Config!;
        var addresses = InitialAddresses.Resolve(config);
        var state = BalancerStates.Create(config, addresses);
        _plane = new ControlPlane(state, [.. config.Servers.Select(static s => s.Address)], new ControlOptions());
        state.Console = (_, text) => Said.Add(text);
        _plane.Start(this);
        if ((_hub = hub) is not null)
        {
            var (near, far) = DescriptorPassing.SocketPair();
            _link = new Socket(new SafeSocketHandle(near, ownsHandle: true)) { ReceiveTimeout = PatienceMs };
            _plane.Post(() => _plane.Cli.Replicate(far));
            _hub[""].Entries.ToList().ForEach(Send);
            _hub.Received += OnReceived;
            Exchange();
        }
    }

    public List<string> Said { get; } = [];

    public int ActiveConnections => 0;

    /// <summary>What operators can see, less ages and the numbers that each process gives out itself.</summary>
    public string State => Age().Replace(Run("show servers state"), "$1 ")
        + Number().Replace(Run("show map virt@m") + Run("show acl virt@a"), "");

    public string Run(string line, string? payload = null)
    {
        var response = new TaskCompletionSource<string>();
        _plane.Post(() => response.SetResult(CliCommands.Run(_plane.Cli.Context(payload), line.Split(' ')).Text));
        Assert.True(response.Task.Wait(PatienceMs), line);
        return response.Task.Result;
    }

    public void Lead(bool leads) => Send(new Frame(FrameKind.Role, Stamp: leads ? 1 : 0));

    /// <summary>Returns when it has run all that it was sent, and the hub has all that it has made.</summary>
    public void Exchange()
    {
        Send(new Frame(FrameKind.Sync));
        byte[] buffer = new byte[4096];
        for (bool isSynced = false; !isSynced;)
        {
            Assert.True(_reader.Take(buffer.AsSpan(0, _link!.Receive(buffer)), frame =>
            {
                isSynced |= frame.Kind == FrameKind.Synced;
                if (frame.Kind == FrameKind.Entry)
                {
                    _hub!.Publish(_publishing = frame);
                }
            }));
        }
    }

    public void Dispose()
    {
        _hub?.Received -= OnReceived;
        _plane.Dispose();
        _plane.State.Counters.Dispose();
        _link?.Dispose();
    }

    IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> IDataPlane.Bind() => [];

    void IDataPlane.Ping(Action allAnswered) => allAnswered();

    void IDataPlane.Start()
    {
    }

    void IDataPlane.ServersChanged()
    {
    }

    void IDataPlane.ShutdownSessions(int server, bool asked)
    {
    }

    void IDataPlane.StopListening()
    {
    }

    void IDataPlane.SetFrontend(int proxy, bool enabled)
    {
    }

    private void OnReceived(uint node, Frame frame)
    {
        if (!ReferenceEquals(frame, _publishing))
        {
            Send(frame);
        }
    }

    private void Send(Frame frame) => _link!.Send([.. frame.Header(), .. frame.Body.Span]);

    [GeneratedRegex(@"(?m)^((?:\S+ ){9})\d+ ")]
    private static partial Regex Age();

    [GeneratedRegex(@"(?m)^0x\w+ ")]
    private static partial Regex Number();
}
