using System.Net;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;
using Buoy.Network;
using Buoy.Network.Guard;
using Buoy.Network.GuardHost;
using Buoy.Replication;

namespace Buoy.Agents.Quic;

/// <summary>
/// Knows the QUIC clients of all balancer processes on this node. Each process has a socket of its own for that,
/// because its connections outlive a reload and a daemon.
/// </summary>
public sealed class QuicLinks(EventLoop loop, string directory) : IQuicConnections, IDisposable
{
    private const int NamedClients = 8, ConnectionRefused = 111;
    private readonly Dictionary<string, Link> _links = [];
    private FileChanges? _watch;

    public Action<IReadOnlyList<QuicChange>> Changed { get; init; } = static _ => { };

    /// <summary>
    /// Called with the clients of a process that has exited. Unlike with TCP, the kernel does not notify them.
    /// </summary>
    public Action<IReadOnlyList<QuicClient>> Lost { get; init; } = static _ => { };

    public bool HaveAllReported => _links.Values.All(static l => l.HasReported);

    public IEnumerable<QuicClient> All => _links.Values.SelectMany(static l => l.All);

    /// <summary>
    /// Connects to the running balancers and watches for new ones. Call it again when the directory was replaced.
    /// </summary>
    public void Listen()
    {
        _watch ??= new FileChanges(loop, Connect);
        _ = _watch.Add(directory);
        Find();
    }

    /// <summary>Connects to the balancers that are running.</summary>
    public void Find() => Array.ForEach(Directory.Exists(directory) ? Directory.GetFiles(directory) : [], Connect);

    /// <summary>
    /// Adds an address's QUIC connections to its flows. A process that has not reported yet counts as one connection,
    /// so that the drain does not finish meanwhile.
    /// </summary>
    public SocketFlows AddTo(SocketFlows flows, IPAddress address) => flows with
    {
        Alive = flows.Alive + _links.Values.Sum(l => l.HasReported ? l.Of(address).Count : 1),
        Clients = [.. flows.Clients, .. _links.Values.SelectMany(l => l.Of(address))
            .Take(NamedClients - flows.Clients.Count).DistinctBy(static c => c.Remote.Address)
            .Select(static c =>
                FlowKey.Of(c.Remote.Address.GetAddressBytes(), (ushort)c.Remote.Port, (ushort)c.Local.Port))
            .ExceptBy(flows.Clients.Select(static f => f.Client), static f => f.Client)],
    };

    public void Close(IPAddress address, bool onlyIdle)
    {
        foreach (var link in _links.Values)
        {
            link.Frames.Send(new Frame(FrameKind.QuicClose, $"{address}", onlyIdle ? 1 : 0));
        }
    }

    public void Dispose()
    {
        _watch?.Dispose();
        _links.Values.ToList().ForEach(static l => l.Frames.Dispose());
    }

    private static void Remove(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The next daemon tries again.
        }
    }

    private void Connect(string path)
    {
        if (!path.EndsWith(QuicClient.SocketEnd, StringComparison.Ordinal) || _links.ContainsKey(path))
        {
            return;
        }

        int fd = ControlSocket.ConnectUnix(path);
        if (fd == -ConnectionRefused)
        {
            Remove(path);
        }
        else if (fd >= 0)
        {
            var link = new Link(loop, fd, Changed);
            _links[path] = link;
            link.Frames.Ended = () =>
            {
                _links.Remove(path);
                Remove(path);
                Changed([.. link.All.Select(static c => new QuicChange(c, IsOpen: false))]);
                Lost([.. link.All]);
            };
        }
    }

    private sealed class Link
    {
        private readonly Dictionary<IPAddress, HashSet<QuicClient>> _clients = [];

        public Link(EventLoop loop, int fd, Action<IReadOnlyList<QuicChange>> changed) => Frames = new(loop, fd, f =>
        {
            var changes = f.Kind == FrameKind.QuicClients ? QuicChange.Read(f.Body.Span) : [];
            changes.ForEach(c => c.ApplyTo(Of(c.Client.Local.Address)));
            HasReported = true;
            changed(changes);
        });

        public FrameLink Frames { get; }

        public bool HasReported { get; private set; }

        public IEnumerable<QuicClient> All => _clients.Values.SelectMany(static c => c);

        public HashSet<QuicClient> Of(IPAddress address) =>
            _clients.GetValueOrDefault(address) ?? (_clients[address] = []);
    }
}
