using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>
/// Counts the connected clients of the process, of each frontend and of each bind. The counts change only when a
/// connection opens or closes. So limits and log lines read one shared value, instead of one counter per shard whose
/// cache line every request writes.
/// </summary>
internal sealed class ClientCounts(BalancerConfig config)
{
    /// <summary>Keeps the cells off the cache lines of the array's length and of its neighbours.</summary>
    private const int Padding = 32;
    private const int Process = Padding, Frontends = Process + 1;
    private readonly int _binds = Frontends + config.Proxies.Count;
    private readonly int[] _cells = new int[Frontends + config.Proxies.Count + config.Binds.Count + Padding];

    public int Total => Read(Process);

    public int OfFrontend(int proxy) => Read(Frontends + proxy);

    public int OfBind(int bind) => Read(_binds + bind);

    public void Add(int frontend, int bind, int change)
    {
        AddAt(Frontends + frontend, change);
        AddAt(_binds + bind, change);
        AddToTotal(change);
    }

    public void AddToTotal(int change) => AddAt(Process, change);

    private void AddAt(int cell, int change)
    {
        SharedAccessCounter.Count(SharedAccess.CommonWrite);
        Interlocked.Add(ref _cells[cell], change);
    }

    private int Read(int cell)
    {
        SharedAccessCounter.Count(SharedAccess.CommonRead);
        return Volatile.Read(ref _cells[cell]);
    }
}
