using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Multiplexing;
using Buoy.Balancer.Loading;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using Buoy.Metrics;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// The QUIC state that all shards of a process share: settings, sockets and keys. It also passes datagrams between the
/// shards.
/// </summary>
/// <param name="rules">The <c>quic-initial</c> rules, indexed by proxy.</param>
internal sealed class QuicService(QuicSettings settings, QuicInitialRule[][] rules)
    : ITransport, IControlExtension, IMetricSource
{
    private const string NodeVariable = "BUOY_NODE_ID", KeyVariable = "BUOY_QUIC_KEY_FILE";

    /// <summary>The maximum number of datagrams that may wait in the shards' mailboxes.</summary>
    private const int MaxPosted = 8192;

    private const int MinKey = 16;

    private Plane _plane = null!;
    private int _posted, _started;
    private volatile bool _isBound;

    /// <summary>Connections whose handshake is not done. All shards write it (Interlocked).</summary>
    public int HalfOpen;

    public QuicSettings Settings => settings;

    /// <summary>The listeners that have at least one socket.</summary>
    public List<QuicListener> Listeners { get; private set; } = [];

    public SiblingProcesses Siblings { get; private set; } = null!;

    public QuicTokens Tokens { get; private set; } = null!;

    /// <summary>An element is null until that shard's thread has started.</summary>
    public QuicShard?[] Shards { get; private set; } = [];

    public bool IsBound => _isBound;

    public IEnumerable<ListeningSocket> Listening =>
        Listeners.SelectMany(static l => l.Sockets.Select(fd => new ListeningSocket(fd, l.Bind.Interface ?? "")));

    public QuicInitialRule[] RulesOf(BindConfig bind) => rules[bind.Proxy];

    public List<(BindConfig Bind, string Error)> Bind(Plane plane, InheritedListeners? inherited)
    {
        _plane = plane;
        Shards = new QuicShard[plane.State.Shards];
        var config = plane.State.Config;
        var wanted =
            config.Binds.Where(static b => b.Quic is not null).Select(static b => new QuicListener(b)).ToList();
        Siblings = new SiblingProcesses(this, wanted);
        string? problem = ReadEnvironment(out uint node, out byte[]? key) ?? Siblings.Join(node);
        Tokens = new QuicTokens(key ?? Siblings.RandomKey);
        var failed = new List<(BindConfig, string)>();
        foreach (var listener in wanted)
        {
            // Two binds must not have the same name. After a reload the new process finds the sockets by name, and
            // would leave those of the second bind unread.
            var first = wanted.Find(l => l.Name == listener.Name)!;
            string? error;
            if (first != listener)
            {
                error = $"the bind at {first.Bind.Place} has the same address";
            }
            else
            {
                error = problem ?? listener.Open(config, Shards.Length, inherited);
            }

            if (error is not null)
            {
                failed.Add((listener.Bind, error));
            }
        }

        Listeners = wanted.FindAll(static l => l.Sockets.Length > 0);
        plane.State.Quic.Closer = Listeners.Count == 0 ? null
            : (local, onlyIdle) => OnEachShard(shard => shard.Close(local, onlyIdle));
        _isBound = true;
        return failed;
    }

    /// <summary>
    /// Reads the node ID and the token key. Returns an error message, or null. There is no fallback after an error,
    /// because clients would hang at a failover if the key or the node ID were not the cluster's.
    /// </summary>
    private string? ReadEnvironment(out uint node, out byte[]? key)
    {
        key = settings.Secret is { } secret ? Encoding.Latin1.GetBytes(secret) : null;
        string text = Environment.GetEnvironmentVariable(NodeVariable) ?? "0";
        if (!uint.TryParse(text, CultureInfo.InvariantCulture, out node))
        {
            return $"{NodeVariable} is '{text}', expected a number from 0 to {uint.MaxValue}";
        }

        if (key is not null || Environment.GetEnvironmentVariable(KeyVariable) is not [_, ..] path)
        {
            return null;
        }

        try
        {
            key = File.ReadAllBytes(path);
            if (key.Length >= MinKey)
            {
                return null;
            }

            return $"{KeyVariable}: '{path}' has {key.Length} bytes, expected at least {MinKey}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"{KeyVariable}: {e.Message.TrimEnd('.')}";
        }
    }

    public IShardTransport Start(TransportHost host)
    {
        var shard = new QuicShard(this, host);
        Shards[host.Shard.Id] = shard;
        shard.WatchSockets();
        if (Interlocked.Increment(ref _started) == Shards.Length)
        {
            Siblings.AnnounceReading();
        }

        return shard;
    }

    public void OnEachShard(Action<QuicShard> work)
    {
        for (int i = 0; i < Shards.Length; i++)
        {
            OnShard(i, work);
        }
    }

    private void OnShard(int shard, Action<QuicShard> work) =>
        _plane.Mailboxes[shard].Post(new Command(CommandKind.Ping, Payload: () => work(Shards[shard]!)));

    /// <summary>
    /// Returns the shard for a connection ID. An ID that a client chose is hashed, so it always maps to the same shard.
    /// </summary>
    public int ShardOf(in ConnectionId id) =>
        (id.IsOfBuoy ? id.Shard : id.GetHashCode() & int.MaxValue) % Shards.Length;

    /// <summary>Gives a datagram to the shard of its ID.</summary>
    /// <param name="isLastHop">True if the datagram must not be forwarded to another process again.</param>
    public void Post(QuicListener listener, DatagramPath path, ReadOnlySpan<byte> datagram, bool isLastHop)
    {
        var kind = StatelessPackets.Classify(datagram, out var id);
        if (Volatile.Read(ref _posted) < MaxPosted)
        {
            byte[] copy = [.. datagram];
            _ = Interlocked.Increment(ref _posted);
            OnShard(ShardOf(id), shard =>
            {
                _ = Interlocked.Decrement(ref _posted);
                shard.Deliver(new IncomingDatagram(listener, path, copy, kind, id), isLastHop);
            });
        }
    }

    /// <summary>Called when another process has received a datagram and forwarded it to this one.</summary>
    public void TakeForwarded(DatagramPath path, ReadOnlySpan<byte> datagram, bool isLastHop)
    {
        // Like the kernel, prefer a listener on the exact address to one on a wildcard.
        var to = Listeners.Find(l => l.Address == path.Local) ?? Listeners.Find(l => l.IsWildcardFor(path.Local));
        if (to is not null)
        {
            Post(to, path, datagram, isLastHop);
        }
    }

    public string? Prepare(ControlPlane plane) => null;

    public void OnServersChanged()
    {
    }

    public CliReply? Run(CliContext context, string[] words)
    {
        if (words is not ["show", "quic", .. var rest])
        {
            return null;
        }

        return QuicReport.Show(this, rest);
    }

    public void Write(MetricText to) => QuicMetrics.Write(this, to);

    public void Dispose()
    {
        Siblings?.Dispose();
        Listeners.ForEach(static l => Array.ForEach(l.Sockets, ControlSocket.Close));
    }
}
