using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.State;

/// <summary>
/// Counts consecutive errors of the traffic to servers with <c>observe</c> (configuration manual 5.2). The shards
/// report errors, and the control thread is notified once when a server reaches its <c>error-limit</c>. No instance
/// exists if no server has <c>observe</c>.
/// </summary>
public sealed class TrafficObserver
{
    /// <summary>The default of <c>error-limit</c>.</summary>
    public const int DefaultLimit = 10;

    private readonly ObserveMode[] _modes;
    private readonly int[] _limits;
    private readonly int[] _errors;

    /// <summary>Creates an observer that watches no server yet.</summary>
    /// <param name="room">The maximum number of servers.</param>
    public TrafficObserver(int room)
    {
        _modes = new ObserveMode[room];
        _limits = new int[room];
        _errors = new int[room];
    }

    /// <summary>Registers a server before it takes connections. Only the control thread may call it.</summary>
    public void Add(ServerConfig server)
    {
        _limits[server.Index] = server.ErrorLimit ?? DefaultLimit;
        _errors[server.Index] = 0;
        _modes[server.Index] = server.Observe;
    }

    /// <summary>
    /// Called on a shard when a server reaches its <c>error-limit</c>, with the server's index and its last error.
    /// </summary>
    public Action<int, string>? Reached { get; set; }

    /// <summary>Returns null if no server has <c>observe</c>.</summary>
    public static TrafficObserver? For(BalancerConfig config, int room)
    {
        if (!config.Servers.Any(s => s.Observe != ObserveMode.None))
        {
            return null;
        }

        var observer = new TrafficObserver(room);
        foreach (var server in config.Servers)
        {
            observer.Add(server);
        }

        return observer;
    }

    /// <summary>A connection was opened.</summary>
    public void Connected(int server)
    {
        if (Mode(server) == ObserveMode.Layer4)
        {
            Volatile.Write(ref _errors[server], 0);
        }
    }

    /// <summary>A connection could not be opened.</summary>
    public void ConnectFailed(int server, bool timedOut)
    {
        if (Mode(server) != ObserveMode.None)
        {
            Count(server, timedOut ? "L4 timeout" : "L4 unsuccessful connection");
        }
    }

    /// <summary>Records a response. A 5xx status other than 501 and 505 is an error.</summary>
    public void OnResponse(int server, int status)
    {
        if (Mode(server) != ObserveMode.Layer7)
        {
            return;
        }

        if (status is >= 500 and not 501 and not 505)
        {
            Count(server, "Wrong http response");
        }
        else
        {
            Volatile.Write(ref _errors[server], 0);
        }
    }

    /// <summary>Records that no response came, with the reason.</summary>
    public void OnNoResponse(int server, string why)
    {
        if (Mode(server) == ObserveMode.Layer7)
        {
            Count(server, why);
        }
    }

    private ObserveMode Mode(int server) => (uint)server < (uint)_modes.Length ? _modes[server] : ObserveMode.None;

    private void Count(int server, string error)
    {
        if (Interlocked.Increment(ref _errors[server]) >= _limits[server])
        {
            Volatile.Write(ref _errors[server], 0);
            Reached?.Invoke(server, error);
        }
    }
}
