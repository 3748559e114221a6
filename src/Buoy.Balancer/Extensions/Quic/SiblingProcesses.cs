using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// The links to the other processes that serve the same UDP ports, as after a reload. Each process listens on a
/// numbered Unix socket in the abstract namespace, and puts that number into its connection IDs. A new process connects
/// to all the others and gets their sockets and token key. A datagram is then forwarded to the process that its
/// connection ID names, for as long as that link is open.
/// </summary>
/// <remarks>
/// Any local user can connect to these sockets, so both ends check which user started the other. The links are
/// SOCK_SEQPACKET, since a datagram socket's queue may hold only ten messages.
/// </remarks>
internal sealed unsafe class SiblingProcesses(QuicService service, List<QuicListener> listeners) : IDisposable
{
    private const int Numbers = 1024, TimeoutMs = 1000, MaxMessage = 1 << 17;

    /// <summary>
    /// The message types, sent as the first byte. Unknown types are skipped, so that a later release can add some.
    /// </summary>
    private const byte Hello = (byte)'H', Sockets = (byte)'S', Welcome = (byte)'W', Reads = (byte)'R',
        OwnedDatagram = (byte)'D', NewClient = (byte)'N';

    private readonly EventLoop _loop = new();
    private readonly Lock _lock = new();
    private readonly List<Sibling> _all = [];
    private readonly byte[] _buffer = GC.AllocateUninitializedArray<byte>(MaxMessage);
    private Thread? _thread;
    private int _listenFd = -1;
    private uint? _user;

    private sealed class Sibling(int fd)
    {
        public int Fd => fd;

        public ulong Owner { get; set; }

        /// <summary>The process's UDP ports. Known only if it is newer than this process.</summary>
        public HashSet<ushort> Ports { get; set; } = [];

        /// <summary>
        /// The names of the listeners whose sockets the process reads. Known only if it is newer than this process.
        /// </summary>
        public HashSet<string> Reads { get; } = [];
    }

    /// <summary>The prefix of this process's connection IDs.</summary>
    public ulong Owner { get; private set; }

    /// <summary>
    /// The key for tokens if none is configured. It is taken over from an older process, if there is one.
    /// </summary>
    public byte[] RandomKey { get; private set; } = RandomNumberGenerator.GetBytes(32);

    private static string NameOf(int number) => $"\0buoy/quic/{number}\0";

    /// <summary>
    /// Takes the first free process number, and gets the sockets and the key from the older processes. Returns an error
    /// message, or null.
    /// </summary>
    public string? Join(uint node)
    {
        int own = -1;
        while (_listenFd < 0 && ++own < Numbers)
        {
            _listenFd = ControlSocket.ListenUnix(NameOf(own), Numbers, packets: true);
        }

        if (_listenFd < 0)
        {
            return $"cannot bind a socket for reloads ({ErrorText(-_listenFd)}) [abnsz@buoy/quic/N]";
        }

        Owner = ConnectionId.OwnerOf(node, own);
        _user = ControlSocket.PeerUser(_listenFd);
        _loop.Add(_listenFd, PollEvents.Readable, _ => Accept());
        _thread = Threads.Start("quic siblings", _loop.Run, 256 << 10);
        foreach (int number in Enumerable.Range(0, Numbers).Where(n => n != own))
        {
            if (Trust(ControlSocket.ConnectUnix(NameOf(number), packets: true)) is { } older)
            {
                older.Owner = ConnectionId.OwnerOf(node, number);
                Greet(older);
                _loop.Post(() => Listen(older));
            }
        }

        return null;
    }

    private Sibling? Trust(int fd)
    {
        if (fd < 0)
        {
            return null;
        }

        if (ControlSocket.PeerUser(fd) != _user)
        {
            _ = close(fd);
            return null;
        }

        QuicListener.Enlarge(fd);
        lock (_lock)
        {
            _all.Add(new Sibling(fd));
            return _all[^1];
        }
    }

    /// <summary>
    /// Asks an older process for its sockets and key. If it does not respond in time, we open our own sockets, and
    /// still forward its datagrams to it.
    /// </summary>
    private void Greet(Sibling older)
    {
        ushort[] ports = [.. listeners.Select(static l => (ushort)l.Address.Port).Distinct()];
        _ = fcntl(older.Fd, F_SETFL, 0);
        DescriptorPassing.LimitReceive(older.Fd, TimeoutMs);
        Send(older, [Hello, .. BitConverter.GetBytes(Owner), .. MemoryMarshal.AsBytes(ports.AsSpan())]);
        Span<byte> message = stackalloc byte[1024];
        while (true)
        {
            List<int> fds = [];
            int length = DescriptorPassing.Receive(older.Fd, message, fds);
            if (length <= 0)
            {
                break;
            }

            if (message[0] == Welcome && length > 1 + sizeof(ulong))
            {
                older.Owner = BitConverter.ToUInt64(message[1..]);
                RandomKey = [.. message[(1 + sizeof(ulong))..length]];
                break;
            }

            string name = Encoding.UTF8.GetString(message[1..length]);
            var listener = listeners.Find(l => l.Name == name);
            fds.FindAll(fd => listener?.Adopt(fd) != true).ForEach(ControlSocket.Close);
        }
    }

    /// <summary>
    /// Reports to the older processes that this one reads the inherited sockets, so that they need not while they stop.
    /// </summary>
    public void AnnounceReading()
    {
        lock (_lock)
        {
            foreach (var listener in listeners.Where(static l => l.IsInherited))
            {
                _all.FindAll(static s => s.Ports.Count == 0)
                    .ForEach(older => Send(older, [Reads, .. Encoding.UTF8.GetBytes(listener.Name)]));
            }
        }
    }

    public bool IsReadByYounger(QuicListener listener)
    {
        lock (_lock)
        {
            return _all.Exists(s => s.Reads.Contains(listener.Name));
        }
    }

    /// <summary>
    /// Returns false if no such process is running. If its queue is full, the datagram is lost as on a network.
    /// </summary>
    public bool ForwardToOwner(ulong owner, in DatagramPath path, ReadOnlySpan<byte> datagram) =>
        Forward(s => s.Owner == owner, OwnedDatagram, path, datagram);

    /// <summary>
    /// Forwards a new client's datagram to the newest process that serves its port. Returns false if this process is
    /// the newest.
    /// </summary>
    public bool ForwardToYoungest(DatagramPath path, ReadOnlySpan<byte> datagram) =>
        Forward(s => s.Ports.Contains((ushort)path.Local.Port), NewClient, path, datagram);

    private bool Forward(Predicate<Sibling> fits, byte kind, in DatagramPath path, ReadOnlySpan<byte> datagram)
    {
        Span<byte> message = stackalloc byte[1 + sizeof(DatagramPath) + datagram.Length];
        message[0] = kind;
        MemoryMarshal.Write(message[1..], path);
        datagram.CopyTo(message[^datagram.Length..]);
        lock (_lock)
        {
            if (_all.FindLast(fits) is not { } sibling)
            {
                return false;
            }

            Send(sibling, message);
            return true;
        }
    }

    private static void Send(Sibling to, ReadOnlySpan<byte> message)
    {
        fixed (byte* p = message)
        {
            _ = send(to.Fd, p, message.Length, MSG_DONTWAIT | MSG_NOSIGNAL);
        }
    }

    private void Accept()
    {
        if (Trust(_loop.Accept(_listenFd)) is { } younger)
        {
            Listen(younger);
        }
    }

    private void Listen(Sibling sibling)
    {
        _ = fcntl(sibling.Fd, F_SETFL, SOCK_NONBLOCK);
        _loop.Add(sibling.Fd, PollEvents.Readable, _ =>
        {
            int length;
            do
            {
                length = ControlSocket.Receive(sibling.Fd, _buffer);
            }
            while (length > 0 && Take(sibling, _buffer.AsSpan(0, length)));

            if (length is not (-EAGAIN or -EINTR))
            {
                Drop(sibling);
            }
        });
    }

    /// <summary>
    /// Handles a message from another process. Returns false if the link is of no use and should be closed.
    /// </summary>
    private bool Take(Sibling from, ReadOnlySpan<byte> message)
    {
        var rest = message[1..];
        switch (message[0])
        {
            case OwnedDatagram or NewClient
                when rest.Length - sizeof(DatagramPath) is > 0 and <= QuicShard.MaxDatagram:
                service.TakeForwarded(
                    MemoryMarshal.Read<DatagramPath>(rest), rest[sizeof(DatagramPath)..], message[0] == NewClient);
                return true;
            case Hello:
                return rest.Length > sizeof(ulong) && Offer(from, rest);
            case Reads:
                lock (_lock)
                {
                    _ = from.Reads.Add(Encoding.UTF8.GetString(rest));
                }

                service.OnEachShard(static shard => shard.WatchSockets());
                return true;
            default:
                return true;
        }
    }

    private bool Offer(Sibling younger, ReadOnlySpan<byte> hello)
    {
        HashSet<ushort> ports = [.. MemoryMarshal.Cast<byte, ushort>(hello[sizeof(ulong)..])];
        var shared = listeners.FindAll(l => ports.Contains((ushort)l.Address.Port));
        if (shared.Count == 0)
        {
            return false;
        }

        lock (_lock)
        {
            younger.Owner = BitConverter.ToUInt64(hello);
            younger.Ports = ports;
            if (service.IsBound)
            {
                foreach (var listener in shared)
                {
                    foreach (int[] fds in listener.Sockets.Chunk(DescriptorPassing.MaxPerMessage))
                    {
                        _ = DescriptorPassing.Send(
                            younger.Fd, [Sockets, .. Encoding.UTF8.GetBytes(listener.Name)], fds);
                    }
                }
            }

            Send(younger, [Welcome, .. BitConverter.GetBytes(Owner), .. RandomKey]);
        }

        return true;
    }

    private void Drop(Sibling sibling)
    {
        _loop.Remove(sibling.Fd);
        lock (_lock)
        {
            _ = _all.Remove(sibling);
            _ = close(sibling.Fd);
        }

        if (sibling.Reads.Count > 0)
        {
            service.OnEachShard(static shard => shard.WatchSockets());
        }
    }

    /// <summary>Called after the shards' threads have exited.</summary>
    public void Dispose()
    {
        _loop.Post(_loop.Stop);
        _thread?.Join();
        _loop.Dispose();
        _all.ForEach(static s => ControlSocket.Close(s.Fd));
        if (_listenFd >= 0)
        {
            _ = close(_listenFd);
        }
    }
}
