using System.Net.Sockets;
using System.Text.RegularExpressions;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Host;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;

namespace Buoy.Replication.Tests;

/// <summary>The product's control plane without clients, and its daemon's side of the link.</summary>
internal sealed partial class SimulatedBalancer : IDataPlane
{
    private const int PatienceMs = 60_000;

    private readonly ControlPlane _plane;
    private readonly ReplicaHub? _hub;
    private readonly BalancerRoster? _roster;
    private readonly Socket? _link;
    private readonly FrameReader _reader = new();
    private Frame? _publishing;
    private bool _isCurrent;

    /// <param name="hub">Null: it runs without a cluster.</param>
    public SimulatedBalancer(
        string file, ReplicaHub? hub, BalancerRoster? roster = null, bool sums = false, bool isReload = false)
    {
        var files = new FileList();
        var config = ReferencedFiles.Record(files, null, () => ConfigurationLoader.Load([file])).Config! with
        {
            Files = new LoadedFiles(files, [file]),
        };
        var addresses = InitialAddresses.Resolve(config);
        var state = BalancerStates.Create(config, addresses);
        _plane = new ControlPlane(state, [.. addresses.Addresses],
            new ControlOptions { SumsCounters = sums });
        state.Console = (_, text) => Said.Add(text);
        _plane.Start(this);
        if ((_hub = hub) is not null && (_roster = roster) is not null)
        {
            var (near, far) = DescriptorPassing.SocketPair();
            _link = new Socket(new SafeSocketHandle(near, ownsHandle: true)) { ReceiveTimeout = PatienceMs };
            _plane.Post(() => _plane.Cli.Replicate(far));
            _hub[""].Entries.ToList().ForEach(Send);
            _hub.Received += OnReceived;
            _roster.Changed += SendRoles;
            SendRoles();
            Exchange(mayAsk: true, isReload);
            _isCurrent = true;
            SendRoles();
        }
    }

    public List<string> Said { get; } = [];

    public int ActiveConnections => 0;

    /// <summary>What operators can see, less ages and the numbers that each process gives out itself.</summary>
    public string State => Age().Replace(Run("show servers state"), "$1 ")
        + Number().Replace(Run("show map virt@m") + Run("show acl virt@a"), "");

    public bool IsOutdated { get; private set; }

    /// <summary>How many entries and events it has sent.</summary>
    public int Sent { get; private set; }

    public string Run(string line, string? payload = null) =>
        On(plane => TextOf(CliCommands.Run(plane.Cli.Context(payload), line.Split(' '))));

    private static string TextOf(CliReply reply)
    {
        var listed = new System.Buffers.ArrayBufferWriter<byte>();
        bool hasMore = reply.Listing is not null;
        while (hasMore)
        {
            hasMore = reply.Listing!.WriteSlice(listed);
        }

        return reply.Text + System.Text.Encoding.Latin1.GetString(listed.WrittenSpan);
    }

    public void RunAll(IEnumerable<string> lines) =>
        Assert.Equal("", On(plane => string.Concat(lines.Select(line => plane.Cli.Run(line.Split(' ')).Text))));

    /// <summary>A change that the journal misses, as a fault of replication would leave it.</summary>
    public void RunUnshared(string line) => On(plane => CliCommands.RunHere(plane.Cli.Context(), line.Split(' ')));

    /// <summary>Requests that a rule tracks in table f.</summary>
    /// <param name="tag">What a rule sets gpt0 to.</param>
    public void Serve(string key, int requests, long? tag = null)
    {
        var table = _plane.State.Tables.Find("f")!;
        for (int i = 0; i < requests; i++)
        {
            var entry = table.Track(System.Text.Encoding.ASCII.GetBytes(key), StickEvents.Request, EventLoop.Now)!
                .Value;
            if (tag is { } value)
            {
                lock (entry.Stripe.Gate)
                {
                    table.Layout.WriteIfOther(entry, StickData.Gpt0, 0, value, EventLoop.Now);
                }
            }

            table.Release(entry, EventLoop.Now);
        }
    }

    /// <summary>On the control thread.</summary>
    public T On<T>(Func<ControlPlane, T> work)
    {
        var task = new Task<T>(() => work(_plane));
        _plane.Post(task.RunSynchronously);
        Assert.True(task.Wait(PatienceMs));
        return task.Result;
    }

    public void Tick() => On(static plane =>
    {
        plane.Cli.Replica!.ReportDigests();
        return true;
    });

    public void Send(Frame frame) => _link!.Send([.. frame.Header(), .. frame.Body.Span]);

    /// <summary>Returns when it has run all that it was sent, and the hub has all that it has made.</summary>
    /// <param name="mayAsk">A daemon sends a Sync only when nodes meet, so only then it asks for the tables.</param>
    public void Exchange(bool mayAsk = false, bool isReload = false)
    {
        On(static plane => plane.Cli.Replica!.Tables.Flush());
        Send(new Frame(FrameKind.Sync, Stamp: isReload ? 1 : 0));
        byte[] buffer = new byte[4096];
        for (bool isSynced = false; !isSynced;)
        {
            Assert.True(_reader.Take(buffer.AsSpan(0, _link!.Receive(buffer)), frame =>
            {
                isSynced |= frame.Kind == FrameKind.Synced;
                IsOutdated |= frame.Kind == FrameKind.Outdated;
                if (frame.Kind is FrameKind.Entry or FrameKind.Event && (mayAsk || frame.Key != "teach"))
                {
                    Sent++;
                    _hub!.Publish(_publishing = frame);
                }
                else if (frame.Kind == FrameKind.Digests)
                {
                    _roster!.Report((DigestScope)frame.Stamp, frame.Body);
                }
            }));
        }
    }

    public void Dispose()
    {
        _hub?.Received -= OnReceived;
        _roster?.Changed -= SendRoles;
        _roster?.Report(DigestScope.NoBalancer);
        _plane.Dispose();
        _plane.State.Counters.Dispose();
        _link?.Dispose();
    }

    IReadOnlyList<(ProxyConfig Proxy, BindConfig Bind, string Error)> IDataPlane.Bind() => [];

    void IDataPlane.Ping(Action allAnswered) => allAnswered();

    void IDataPlane.Start()
    {
    }

    void IDataPlane.ServersChanged(int[] backends)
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
        if (frame.Scope.Length == 0 && !ReferenceEquals(frame, _publishing))
        {
            Send(frame);
        }
    }

    private void SendRoles() => Send(BalancerRoster.FrameOf(_roster!.RolesOf(_isCurrent)));

    [GeneratedRegex(@"(?m)^((?:\S+ ){9})\d+ ")]
    private static partial Regex Age();

    [GeneratedRegex(@"(?m)^0x\w+ ")]
    private static partial Regex Number();
}
