using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>
/// The state that rules keep for clients' connections, and the scope in which they are evaluated. If no section has
/// rules, none of it is allocated, and the only cost is the test for that.
/// </summary>
internal sealed unsafe class RuleStreams
{
    private readonly ShardContext _shard;
    private readonly ClientDestinations _destinations;

    /// <summary>For each frontend, whether any rules apply to its streams.</summary>
    private readonly bool[] _ruled = [];
    private readonly Stack<StreamRules> _free = new();
    private StreamRules?[] _streams = [];

    public RuleStreams(ShardContext shard, Workspace work, ClientDestinations destinations)
    {
        _shard = shard;
        _destinations = destinations;
        var proxies = shard.Config.Proxies;
        if (proxies.All(p => p.Rules is null))
        {
            return;
        }

        Run = new RuleRun { CountFailure = () => Count(Described, Counter.FailedRewrites), Trace = shard.Trace };
        Run.Scope.Request.Reserve(work.Head.Fields.Length / 2);
        Run.Scope.Response.Reserve(work.Head.Fields.Length / 2);
        Run.Scope.Config = shard.Config;
        Run.Scope.State = shard.Plane.State;
        Run.Scope.Shard = shard.Id;
        Run.Scope.ProcessVariables = shard.Plane.ProcessVariables;
        _ruled = [.. proxies.Select(p => p.HasFrontend
            && (p.Rules is not null || (p.DefaultBackend is int b && proxies[b].Rules is not null)))];
    }

    /// <summary>Runs the rules of all streams, one after the other. It is null if no section has rules.</summary>
    public RuleRun? Run { get; }

    /// <summary>The stream whose rules are run.</summary>
    public Stream* Described { get; private set; }

    /// <summary>Returns the rule state of a connection, or null if no rules apply to it.</summary>
    public StreamRules? Of(Stream* c) => c->Client.Index < _streams.Length ? _streams[c->Client.Index] : null;

    /// <summary>Counts for the stream's listener, frontend, backend and server.</summary>
    public void Count(Stream* c, Counter counter)
    {
        StreamCounters.CountAtEntrance(c, counter);
        if (c->Backend >= 0)
        {
            _shard.Counters.Block(_shard.Id, _shard.Counters.Backend(c->Backend))[(int)counter]++;
        }

        if (c->Server >= 0)
        {
            _shard.Counters.Block(_shard.Id, _shard.Counters.Server(c->Server))[(int)counter]++;
        }
    }

    /// <summary>
    /// Returns the stream's retry limit: the backend's <c>retries</c>, or the number that a rule of that section has
    /// set.
    /// </summary>
    public int RetriesOf(Stream* c)
    {
        if (Of(c)?.Retries is { } set && set.Section == c->Backend)
        {
            return set.Count;
        }

        return _shard.Config.Proxies[c->Backend].Retries;
    }

    /// <summary>Creates the rule state of a new connection. Returns null if its frontend has no rules.</summary>
    public StreamRules? Begin(Stream* c)
    {
        if (Run is null || !_ruled[c->Frontend])
        {
            return null;
        }

        if (_streams.Length <= c->Client.Index)
        {
            Array.Resize(ref _streams, Math.Max((2 * c->Client.Index) + 1, _shard.Clients.Capacity));
        }

        var st = _free.TryPop(out var free) ? free : new StreamRules();
        _streams[c->Client.Index] = st;
        st.SessionSource = c->Address;
        st.ConnectionSource = c->Address;
        return st;
    }

    /// <summary>
    /// Creates the rule state of a new stream on a multiplexed connection, which shares the connection's state.
    /// </summary>
    public void Begin(Stream* c, Stream* carrier)
    {
        if (Of(carrier) is { } connection && Begin(c) is { } st)
        {
            st.Join(connection);
        }
    }

    /// <summary>
    /// Restores the session's addresses, because addresses set by a request's rules apply only to that request.
    /// </summary>
    public void RestoreAddresses(Stream* c, StreamRules st)
    {
        c->Address = st.SessionSource;
        _destinations.Reset(c, st.SessionDestination);
    }

    /// <summary>Releases a connection's rule state when it closes.</summary>
    public void End(Stream* c)
    {
        if (Of(c) is { } st)
        {
            _streams[c->Client.Index] = null;
            st.Counters.Release(_shard.Now);
            if (!st.IsJoined)
            {
                st.SessionCounters.Release(_shard.Now);
            }

            st.Reset();
            _free.Push(st);
        }
    }

    /// <summary>
    /// Fills the scope for a client's stream. Temporary text from the previous evaluation is discarded.
    /// </summary>
    public RuleRun FillScope(Stream* c, StreamRules st)
    {
        var run = Run!;
        Described = c;
        var s = run.Scope;
        s.Temporary.Reset();
        s.Now = _shard.Now;
        s.Frontend = c->Frontend;
        s.Backend = c->Backend;
        s.Bind = c->Bind;
        s.Server = c->Server;
        s.CurrentProxy = c->Frontend;
        s.ConnectionSource = st.ConnectionSource;
        s.Source = c->Address;
        s.ConnectionDestination = st.ConnectionDestination;
        s.Destination = _destinations.Kept(c);
        s.ClientFd = c->Client.Fd;
        s.ServerFd = c->ServerLink != null ? c->ServerLink->Fd : -1;
        s.ClientTls = _shard.Channels.TlsOf(&c->Client);
        s.ServerTls = _shard.Channels.TlsOf(c->ServerLink);
        s.ServerDestination = default;
        s.ServerSource = default;
        s.ClientMajor = c->Client.HttpMajor;
        s.ServerMajor = c->Server >= 0 && c->Has(StreamFlags.Http2Server) ? 2 : 1;
        s.Http = c->Has(StreamFlags.Http);
        s.FirstRequest = !c->Has(StreamFlags.NotFirst);
        s.Request.Present = false;
        s.Response.Present = false;
        s.ResponseBytes = null;
        s.RequestBytes = null;
        s.ResponseLength = 0;
        s.RequestLength = 0;
        s.Final = true;
        s.IsResponse = false;
        s.SessionVariables = st.Session;
        s.TransactionVariables = st.Transaction;
        s.RequestVariables = st.Request;
        s.ResponseVariables = st.Response;
        s.Captures = st.Captures;
        s.SessionCounters = st.SessionCounters;
        s.StreamCounters = st.Counters;
        s.Stream = st;
        s.RequestNumber = c->Number;
        s.UniqueId = null;
        return run;
    }
}
