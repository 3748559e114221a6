using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using Buoy.Balancer.Trials;

namespace Buoy.Balancer.Engine;

/// <summary>
/// The state that every part of a shard uses: the configuration, the state shared between shards, the shard's clients,
/// and the time of the current event loop iteration.
/// </summary>
internal sealed unsafe class ShardContext(Plane plane, int id)
{
    public readonly Plane Plane = plane;
    public readonly BalancerConfig Config = plane.State.Config;
    public readonly Counters Counters = plane.State.Counters;
    public readonly ServerTable Servers = plane.State.Servers;
    public readonly Logging.ILogSink Logs = plane.Logs.ForShard();
    public readonly ClientGate Gate = plane.State.Gate;
    public readonly int Id = id;

    /// <summary>Null unless the balancer is a candidate.</summary>
    public readonly CandidateTrace? Trace = plane.State.Trace;

    /// <summary>Streams with their clients' links.</summary>
    public readonly LinkSlab Clients = new(sizeof(Stream));

    /// <summary>The channels, such as TLS, of the links that are not plain sockets.</summary>
    public readonly ChannelTable Channels = new();

    /// <summary>When this event loop iteration began, ms (monotonic).</summary>
    public long Now = Linux.DataSyscalls.MonotonicMs();

    private int* _errno;

    /// <summary>The errno of the shard thread's last failed system call.</summary>
    public int Errno => *_errno;

    /// <summary>Makes the calling thread the shard's thread.</summary>
    public void Begin()
    {
        _errno = Linux.DataSyscalls.ErrnoLocation();
        _thread = Environment.CurrentManagedThreadId;
    }

    private int _thread;

    public bool IsCurrentThread => Environment.CurrentManagedThreadId == _thread;

    /// <summary>Whether a soft stop is in progress, in which connections are not kept alive after a response.</summary>
    public bool Draining;

    /// <summary>Until this time (ms), the shard opens no pipe and keeps no idle connection.</summary>
    public long ShortUntil;

    public bool IsShortOfDescriptors => Now < ShortUntil;

    /// <summary>
    /// Called with the descriptor of each new traffic socket. A high number signals a shortage of descriptors.
    /// </summary>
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
        int proxy = -1;
        if (client != null)
        {
            proxy = client->Frontend;
        }
        else if (link->Server >= 0)
        {
            proxy = Config.Servers[link->Server].Proxy;
        }

        string proxyName = proxy < 0 ? "-" : Config.Proxies[proxy].Name;
        var clientAddress = client == null ? null : Sockets.Read(&client->Address);
        Plane.State.Guards.Report(guard, proxyName, clientAddress);
    }
}
