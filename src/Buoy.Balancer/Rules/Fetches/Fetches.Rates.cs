using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>
/// Fetches for the rates and free connection slots of proxies and servers, and for a stream's CPU cost (manual 7.3.2).
/// </summary>
internal static class RateFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("fe_sess_rate", "frontend", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => Rate(c, Index(c, a), 0, Counter.SessionsTotal, ref s)),
        new("fe_req_rate", "frontend", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => Rate(c, Index(c, a), 0, Counter.Requests, ref s)),
        new("be_sess_rate", "backend", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => Rate(c, Index(c, a), 1, Counter.SessionsTotal, ref s)),
        new("srv_sess_rate", "server", SampleType.Sint, SampleSource.InternalState,
            (SampleScope c, SampleArguments a, ref Sample s) => Rate(c, Index(c, a), 2, Counter.SessionsTotal, ref s)),
        new("be_conn_free", "backend", SampleType.Sint, SampleSource.InternalState, BackendFree),
        new("srv_conn_free", "server", SampleType.Sint, SampleSource.InternalState, ServerFree),
        new("srv_uweight", "server", SampleType.Sint, SampleSource.InternalState, UserWeight),

        // HAProxy measures these only with "profiling.tasks on", and otherwise returns 0. Here they are always 0.
        Nothing("cpu_ns_avg"), Nothing("cpu_ns_tot"), Nothing("lat_ns_avg"), Nothing("lat_ns_tot"),
    ];

    private static int Index(SampleScope scope, SampleArguments arguments) => StateFetches.Proxy(scope, arguments);

    private static FetchEntry Nothing(string name) => new(
        name, "", SampleType.Sint, SampleSource.InternalState, (SampleScope _, SampleArguments _, ref Sample sample) =>
        {
            sample.SetInteger(0);
            return true;
        });

    /// <param name="kind">0 = frontend, 1 = backend, 2 = server.</param>
    private static bool Rate(SampleScope scope, int index, int kind, Counter counter, ref Sample sample)
    {
        if (scope.ReadLiveState() is not { } state || index < 0)
        {
            return false;
        }

        if (state.Trace is not null)
        {
            // A replay is much faster than the clients were.
            sample.SetInteger(1);
            return true;
        }

        var c = state.Counters;
        int entity = kind switch { 0 => c.Frontend(index), 1 => c.Backend(index), _ => c.Server(index) };
        sample.SetInteger(
            state.Rates.Read(entity, counter, scope.Now) + (kind == 1 ? StateFetches.Entering(scope, index) : 0));
        return true;
    }

    /// <summary>
    /// be_conn_free: the sum of the servers' free connection slots, or -1 if one has no maxconn. Backup servers count
    /// only if no other server is usable.
    /// </summary>
    private static bool BackendFree(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        int index = Index(scope, arguments);
        if (scope.ReadLiveState() is not { } state || index < 0)
        {
            return false;
        }

        var servers =
            state.Config.Proxies[index].Servers.Where(s => Volatile.Read(ref state.Servers[s.Index].Eligible) != 0
                && state.Servers[s.Index].Weight > 0).ToList();
        bool normal = servers.Exists(s => state.Servers[s.Index].Backup == 0);
        long free = 0;
        foreach (var s in servers.Where(s => !normal || state.Servers[s.Index].Backup == 0))
        {
            long slots = Free(state, s.Index);
            if (slots < 0)
            {
                sample.SetInteger(slots);
                return true;
            }

            free += Free(state, s.Index);
        }

        sample.SetInteger(free);
        return true;
    }

    private static long Free(BalancerState state, int server)
    {
        int max = state.ServerLimit?.Invoke(server) ?? state.Servers[server].MaxConn;
        if (max == 0)
        {
            return -1;
        }

        return Math.Max(0, max - state.Counters.Sum(state.Counters.Server(server), Counter.SessionsCurrent));
    }

    private static bool ServerFree(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        int server = Index(scope, arguments);
        if (scope.ReadLiveState() is not { } state || server < 0)
        {
            return false;
        }

        sample.SetInteger(Free(state, server));
        return true;
    }

    private static bool UserWeight(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        int server = Index(scope, arguments);
        if (scope.ReadLiveState() is not { } state || server < 0)
        {
            return false;
        }

        sample.SetInteger(Volatile.Read(ref state.Servers[server].Weight));
        return true;
    }
}
