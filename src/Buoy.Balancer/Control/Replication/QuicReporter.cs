using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Net;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Reports this process's QUIC clients to the cluster daemon, and closes their connections when a drain ends.
/// </summary>
/// <param name="loop">The control thread's event loop.</param>
internal sealed class QuicReporter(EventLoop loop, QuicHooks quic) : IQuicObserver, IDisposable
{
    private const int GatherMs = 5;
    private readonly ConcurrentQueue<(long Connection, QuicClient? Client)> _events = new();
    private readonly Dictionary<long, QuicClient> _clients = [];
    private readonly List<FrameLink> _links = [];
    private DaemonListener? _listener;
    private bool _isPlanned;

    /// <summary>Starts to listen for the daemon. Returns a warning, or null.</summary>
    /// <param name="beside">
    /// The path of the socket that the daemon gave this balancer, or null if there is no daemon. The new socket is
    /// created in the same directory.
    /// </param>
    public string? Open(string? beside)
    {
        if (beside is null || !quic.IsListening)
        {
            return null;
        }

        quic.Observer = this;
        _listener = new DaemonListener(loop,
            Path.Combine(Path.GetDirectoryName(beside)!, $"{Environment.ProcessId}{QuicClient.SocketEnd}"), Add);
        if (_listener.Problem is { } problem)
        {
            return $"QUIC connections will not outlive a move: {problem}";
        }

        return null;
    }

    public void OnPath(long connection, IPEndPoint local, IPEndPoint client, ReadOnlySpan<byte> resetToken) =>
        Note(connection, new QuicClient(local, client, BinaryPrimitives.ReadUInt128BigEndian(resetToken)));

    public void OnClosed(long connection) => Note(connection, null);

    /// <summary>
    /// The links stay open until the process exits, because closing them makes the daemon reset all clients.
    /// </summary>
    public void Dispose()
    {
        Volatile.Write(ref _isPlanned, true);
        _listener?.Dispose();
    }

    private static Frame FrameOf(IReadOnlyCollection<QuicChange> changes) =>
        new(FrameKind.QuicClients, Body: QuicChange.Write(changes));

    private void Note(long connection, QuicClient? client)
    {
        _events.Enqueue((connection, client));
        if (!Interlocked.Exchange(ref _isPlanned, true))
        {
            loop.Post(() => loop.Schedule(GatherMs, Report));
        }
    }

    private void Report()
    {
        _ = Interlocked.Exchange(ref _isPlanned, false);
        List<QuicChange> changes = [];
        while (_events.TryDequeue(out var e))
        {
            if (_clients.Remove(e.Connection, out var before))
            {
                changes.Add(new(before, IsOpen: false));
            }

            if (e.Client is { } client)
            {
                _clients[e.Connection] = client;
                changes.Add(new(client, IsOpen: true));
            }
        }

        _links.ForEach(link => link.Send(FrameOf(changes)));
    }

    private void Add(int fd)
    {
        _ = _links.RemoveAll(static l => !l.IsOpen);
        _links.Add(new FrameLink(loop, fd, frame =>
        {
            if (frame.Kind == FrameKind.QuicClose && IPAddress.TryParse(frame.Key, out var address))
            {
                quic.Close(address, onlyIdle: frame.Stamp == 1);
            }
        }));
        _links[^1].Send(FrameOf([.. _clients.Values.Select(static c => new QuicChange(c, IsOpen: true))]));
    }
}
