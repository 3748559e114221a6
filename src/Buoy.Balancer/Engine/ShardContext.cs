using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine;

/// <summary>
/// What every part of a shard looks at: the configuration, what the shards share, its clients, and the time of the
/// turn.
/// </summary>
internal sealed unsafe class ShardContext(Plane plane, int id)
{
    public readonly Plane Plane = plane;
    public readonly BalancerConfig Config = plane.State.Config;
    public readonly Counters Counters = plane.State.Counters;
    public readonly ServerTable Servers = plane.State.Servers;
    public readonly Logging.ILogSink Logs = plane.Logs.ForShard();
    public readonly int Id = id;

    /// <summary>Streams with their clients' links.</summary>
    public readonly LinkSlab Clients = new(sizeof(Stream));

    /// <summary>What carries the bytes of links that are no plain sockets.</summary>
    public readonly ChannelTable Channels = new();

    /// <summary>When this turn began, ms (monotonic).</summary>
    public long Now = Linux.DataSyscalls.MonotonicMs();

    private int* _errno;

    /// <summary>Why the system call before failed.</summary>
    public int Errno => *_errno;

    /// <summary>The calling thread is the shard's from here on.</summary>
    public void Begin()
    {
        _errno = Linux.DataSyscalls.ErrnoLocation();
        _thread = Environment.CurrentManagedThreadId;
    }

    private int _thread;

    public bool IsCurrentThread => Environment.CurrentManagedThreadId == _thread;

    /// <summary>Soft stop: who is answered is not asked for more.</summary>
    public bool Draining;

    /// <summary>Until then (ms) it opens no pipe, and keeps no idle connection.</summary>
    public long ShortUntil;

    public bool IsShortOfDescriptors => Now < ShortUntil;

    /// <summary>A socket for traffic has got this number.</summary>
    public void NoteDescriptor(int fd)
    {
        if (fd >= _shortageThreshold)
        {
            Plane.Shortage.Report(Now);
        }
    }

    private readonly int _shortageThreshold = plane.Shortage.Threshold;

    public DrainingClients Leaving => field ??= new(this);

    public unsafe void ReportGuard(Guard guard, Link* link)
    {
        var client = link->Kind == LinkKind.Client ? (Stream*)link : null;
        int proxy = client != null ? client->Frontend : link->Server >= 0 ? Config.Servers[link->Server].Proxy : -1;
        Plane.State.Guards.Report(guard, proxy < 0 ? "-" : Config.Proxies[proxy].Name,
            client == null ? null : Sockets.Read(&client->Address));
    }
}
