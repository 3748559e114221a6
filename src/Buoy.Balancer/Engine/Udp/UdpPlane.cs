using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Linux.Sockets;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Engine.Udp;

/// <summary>
/// The state of all <c>udp-lb</c> sections that the shards share: the bound sockets and the flow counts.
/// </summary>
internal sealed unsafe class UdpPlane(BalancerState state) : IDisposable
{
    private const int Batch = 32, MaxDatagram = 65536;

    private readonly List<(BindConfig Bind, int Fd, int Shard, int Owners)> _sockets = [];
    private readonly DatagramIo?[] _buffers = new DatagramIo?[state.Shards];
    private readonly int[] _flows = new int[state.Config.Proxies.Count];

    public int Flows => _flows.Sum();

    public ref int FlowsOf(int proxy) => ref _flows[proxy];

    /// <summary>
    /// Takes over a previous process's socket, with its queued datagrams, if a <c>dgram-bind</c> has its address.
    /// </summary>
    public bool Adopt(ListeningSocket socket)
    {
        // A connected socket was taken out of service by a process that has stopped meanwhile.
        bool receives = !DescriptorPassing.IsStream(socket.Fd) && ControlSocket.RemoteEndPoint(socket.Fd) is null;
        if (!receives || Sockets.Local(socket.Fd) is not { } address)
        {
            return false;
        }

        var bind = state.Config.UdpBinds
            .FirstOrDefault(b => address.Equals(b.EndPoint) && (b.Interface ?? "") == socket.Interface);
        if (bind is null)
        {
            return false;
        }

        Add(bind, socket.Fd);
        return true;
    }

    /// <summary>Gives each shard a socket. Returns the error, or an empty text.</summary>
    public string Bind(BindConfig bind, List<ListeningSocket> listening)
    {
        while (CountOf(bind) < (ListenerFactory.PerShard(state.Config, bind) ? state.Shards : 1))
        {
            int fd = ListenerFactory.OpenUdp(state.Config, bind, out string error);
            if (fd < 0)
            {
                return error;
            }

            Add(bind, fd);
        }

        listening.AddRange(_sockets.Where(s => ReferenceEquals(s.Bind, bind))
            .Select(s => new ListeningSocket(s.Fd, bind.Interface ?? "")));
        return "";
    }

    private int CountOf(BindConfig bind) => _sockets.Count(s => ReferenceEquals(s.Bind, bind));

    private void Add(BindConfig bind, int fd) =>
        _sockets.Add((bind, fd, CountOf(bind) % state.Shards, CountOwners(fd, more: 1)));

    /// <summary>
    /// How many processes have taken a socket. The number is kept in SO_RCVLOWAT, which all of them see and UDP
    /// ignores.
    /// </summary>
    public static int CountOwners(int fd, int more)
    {
        const int LowWaterMark = 18;
        int count = 0;
        uint length = (uint)sizeof(int);
        _ = getsockopt(fd, SOL_SOCKET, LowWaterMark, &count, &length);
        count += more;
        if (more != 0)
        {
            _ = setsockopt(fd, SOL_SOCKET, LowWaterMark, &count, length);
        }

        return count;
    }

    /// <summary>Creates a shard's sections. Runs on the shard's thread, which owns its sockets from then on.</summary>
    public UdpSection[] Start(ShardServices shard)
    {
        int id = shard.Context.Id;
        return [.. _sockets.Where(s => s.Shard == id).GroupBy(static s => s.Bind.Proxy).Select(sockets =>
        {
            var section = new UdpSection(shard, state.Config.Proxies[sockets.Key]);
            foreach (var (bind, fd, _, owners) in sockets)
            {
                section.Listen(new(section, _buffers[id] ??= new(Batch, MaxDatagram), bind, owners), fd);
            }

            return section;
        })];
    }

    /// <summary>Call only after the shards have stopped.</summary>
    public void Dispose()
    {
        _sockets.FindAll(s => _buffers[s.Shard] is null).ForEach(static s => _ = close(s.Fd));
        Array.ForEach(_buffers, static buffers => buffers?.Dispose());
    }
}
