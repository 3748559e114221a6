using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Balance;
using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Chooses a stream's server: by persistence, as the previous request's server, or by the balance algorithm. It also
/// extracts the key that the algorithm hashes.
/// </summary>
internal sealed unsafe class ServerChooser
{
    private readonly Plane _plane;
    private readonly BalancerConfig _config;
    private readonly Counters _counters;
    private readonly ServerTable _servers;
    private readonly int _id;
    private readonly HttpHead _head;
    private readonly byte* _scratch;
    private readonly RuleStreams _streams;

    /// <summary>The picker of each proxy, or null if it has no backend.</summary>
    private ServerPicker?[] _pickers;
    private uint _seed;

    /// <summary>The kind of hash key that each proxy balances by.</summary>
    private readonly KeyKind[] _keyKinds;

    /// <summary>
    /// The only server that may take the stream has a full queue (maxqueue without option redispatch).
    /// </summary>
    public const int Refused = int.MinValue;

    public ServerChooser(ShardContext shard, Workspace work, RuleStreams streams)
    {
        _plane = shard.Plane;
        _config = shard.Config;
        _counters = shard.Counters;
        _servers = shard.Servers;
        _id = shard.Id;
        _head = work.Head;
        _scratch = work.Scratch;
        _streams = streams;
        _keyKinds = [.. _config.Proxies.Select(KeyKindOf)];
        _seed = (uint)((shard.Id * 7919) + 1);
        _pickers = _plane.Pickers.Current;
    }

    /// <summary>The source of a backend's hash key.</summary>
    private enum KeyKind : byte
    {
        None,
        Address,
        RdpCookie,

        /// <summary>
        /// The value of a sample expression, evaluated at the end of the request's rules (balance hash).
        /// </summary>
        Expression,
        Request,

        /// <summary>The request, perhaps with its body (url_param check_post).</summary>
        RequestAndBody,
    }

    private static KeyKind KeyKindOf(ProxyConfig proxy)
    {
        if (!proxy.HasBackend)
        {
            return KeyKind.None;
        }

        return proxy.Balance.Algorithm switch
        {
            "source" => KeyKind.Address,
            "rdp-cookie" => KeyKind.RdpCookie,
            "hash" => KeyKind.Expression,
            "uri" or "url_param" or "hdr" when proxy.Mode == ProxyMode.Http =>
                proxy.Balance.CheckPost ? KeyKind.RequestAndBody : KeyKind.Request,
            _ => KeyKind.None,
        };
    }

    /// <summary>Returns the balancing key of a stream whose backend is known.</summary>
    private PickKey Key(Stream* c)
    {
        if (_keyKinds[c->Backend] == KeyKind.Address)
        {
            return new PickKey(true, Hashes.OfAddress(_config.Proxies[c->Backend].HashType, Sockets.Bytes(&c->Address)),
                c->Avoid);
        }

        if (_keyKinds[c->Backend] == KeyKind.Expression && _streams.Of(c) is { } st)
        {
            return new PickKey(st.KeyHash.HasValue, st.KeyHash ?? 0, c->Avoid);
        }

        return new PickKey(c->HasKey, c->KeyHash, c->Avoid);
    }

    /// <summary>
    /// Computes the key of <c>balance hash</c>. Called once the backend is known, while the request is in the scope.
    /// </summary>
    public void NoteHashKey(RuleRun run, StreamRules st, int backend)
    {
        st.KeyHash = null;
        if (backend < 0 || _keyKinds[backend] != KeyKind.Expression)
        {
            return;
        }

        run.Scope.Final = true;
        run.Scope.CurrentProxy = backend;
        if (_config.Proxies[backend].Rules!.HashKey!.Evaluate(run.Scope, out var sample)
            && SampleCasts.Apply(run.Scope, ref sample,
                _config.Proxies[backend].HashType.Function == HashFunction.None ? SampleType.Str : SampleType.Bin))
        {
            st.KeyHash = Hashes.Of(_config.Proxies[backend].HashType, sample.Bytes);
        }
    }

    /// <summary>The key of a TCP stream that begins with <paramref name="data"/> (balance rdp-cookie).</summary>
    public void TakeCookieKey(Stream* c, ReadOnlySpan<byte> data)
    {
        var backend = _config.Proxies[c->Backend];
        if (_keyKinds[c->Backend] == KeyKind.RdpCookie)
        {
            c->HasKey = HashKeys.RdpCookie(data, backend.Balance.Argument!, out var cookie);
            c->KeyHash = c->HasKey ? Hashes.Of(backend.HashType, cookie) : 0;
        }
    }

    /// <summary>
    /// Chooses a stream's server: by persistence, as the previous request's server, or by the algorithm. The result is
    /// encoded like that of <see cref="ServerPicker.Pick"/>, or is <see cref="Refused"/>.
    /// </summary>
    public int Choose(Stream* c)
    {
        var picker = _pickers[c->Backend]!;
        bool queuedForDownServer = c->State == StreamState.Queued && c->Persist >= 0
            && Volatile.Read(ref _servers[c->Persist].Eligible) == 0;
        if (queuedForDownServer && picker.Any && _config.Proxies[c->Backend] is { Persist: false } backend)
        {
            bool mayRedispatch = backend.Redispatch != 0 || _servers[c->Persist].InMaintenance;
            if (mayRedispatch && _streams.Of(c) is not { ForcePersist: true })
            {
                c->Persist = -1;
                if (c->RequestCookie == 'V')
                {
                    c->RequestCookie = (byte)'D';
                }
            }
        }

        if (c->Persist >= 0 && c->Avoid < 0)
        {
            int persistent = Ask(c, c->Persist);
            if (persistent != ServerPicker.None)
            {
                return persistent;
            }
        }

        if (c->LastServer > 0 && c->Avoid < 0 && PrefersLast(c))
        {
            return c->LastServer - 1;
        }

        if (c->Persist >= 0 && c->Avoid < 0)
        {
            if (_config.Proxies[c->Backend].Redispatch == 0)
            {
                return Refused;
            }

            if (c->State != StreamState.Queued)
            {
                CountRedispatch(c, _counters.Block(_id, _counters.Server(c->Persist)));
            }
        }

        int server = picker.Pick(_plane, Key(c) with { Seed = NextSeed() });
        if (server >= ServerPicker.None)
        {
            return server;
        }

        int full = ServerPicker.WaitFor(server);
        bool leaves = IsWaitedForTooMuch(full, c) || _config.Proxies[c->Backend].LeavesFullServer;
        return leaves ? picker.Pick(_plane, new PickKey(false, 0, full)) : server;
    }

    /// <summary>
    /// Chooses a server for an extension's request. The request waits for a full server rather than return to one that
    /// has failed.
    /// </summary>
    public int Choose(SideRequest request)
    {
        var picker = _pickers[request.Backend]!;
        int server = picker.Pick(_plane, new(request.Hash.HasValue, request.Hash ?? 0, request.Avoid, NextSeed()));
        if (server == request.Avoid && picker.HasOther(server))
        {
            return ServerPicker.None;
        }

        return server;
    }

    /// <summary>
    /// Chooses another server for a stream that is not tied to its current one, by the algorithm and under the given
    /// load. Returns a negative number if there is none.
    /// </summary>
    public int Another(Stream* c, IServerLoad load) =>
        _pickers[c->Backend]!.Pick(load, new PickKey(false, 0, c->Server, NextSeed()));

    /// <summary>Steps of the golden ratio, which visit all 32-bit numbers.</summary>
    private uint NextSeed() => _seed = unchecked(_seed + 0x9E3779B9);

    /// <summary>
    /// Checks the server that persistence has chosen. Returns it if it has a free slot, <see cref="ServerPicker.None"/>
    /// if its queue is full, and otherwise <see cref="ServerPicker.WaitFor"/> of it.
    /// </summary>
    private int Ask(Stream* c, int server)
    {
        if (_plane.HasCapacity(server))
        {
            return server;
        }

        if (IsWaitedForTooMuch(server, c))
        {
            return ServerPicker.None;
        }

        return ServerPicker.WaitFor(server);
    }

    /// <summary>
    /// Whether the server's <c>maxqueue</c> is reached. A stream that is already queued is not turned away.
    /// </summary>
    private bool IsWaitedForTooMuch(int server, Stream* c) =>
        c->State != StreamState.Queued && _config.Servers[server].MaxQueue is int max and > 0
        && Volatile.Read(ref _plane.ServerQueue(server)) >= max;

    /// <summary>
    /// Whether to use the previous request's server (<c>option prefer-last-server</c>). As in HAProxy, this applies
    /// only with <c>http-reuse never</c>, because otherwise the connection goes back to the pool and no session holds
    /// it. A client that logs in with NTLM or Negotiate holds its connection in any case, and needs no option.
    /// </summary>
    private bool PrefersLast(Stream* c)
    {
        int server = c->LastServer - 1;
        bool holdsConnection = _config.Proxies[c->Backend] is { PreferLastServer: true, HttpReuse: HttpReuse.Never }
            || c->Has(StreamFlags.Authenticates);
        return holdsConnection && !c->HasKey
            && _config.Servers[server].Proxy == c->Backend
            && Volatile.Read(ref _servers[server].Eligible) == 1
            && _plane.HasCapacity(server);
    }

    /// <summary>Takes the key from the request's headers in the scratch buffer, before they are rewritten.</summary>
    public void TakeKey(Stream* c, int backend, int have)
    {
        uint hash = 0;
        c->HasKey = _keyKinds[backend] >= KeyKind.Request
            && HashKeys.FromRequest(_config.Proxies[backend], _head, _scratch, have, out hash);
        c->KeyHash = hash;
    }

    /// <summary>Must the body be here, as far as the buffer holds it, before this request can go on?</summary>
    public bool WantsBody(Stream* c)
    {
        if (!_head.Chunked && !_head.IsUnsized && _head.ContentLength <= 0)
        {
            return false;
        }

        // Rules may choose another backend. They wait for the body themselves, once they know which.
        var frontend = _config.Proxies[c->Frontend];
        int backend = frontend.Rules?.Backends is [_, ..] ? c->Frontend : frontend.DefaultBackend ?? c->Frontend;
        return frontend.BufferRequest || _config.Proxies[backend].BufferRequest
            || (_keyKinds[backend] == KeyKind.RequestAndBody
                && HashKeys.WantsBody(_config.Proxies[backend], _head, _scratch));
    }

    /// <summary>
    /// persist rdp-cookie: the server whose address the cookie names (ADDRESS.PORT.0000, in decimal).
    /// </summary>
    public void PersistByRdp(Stream* c, string name, ReadOnlySpan<byte> data)
    {
        if (!Balance.HashKeys.RdpCookie(data, name, out var value))
        {
            return;
        }

        string[] parts = Encoding.Latin1.GetString(value).Split('.');
        if (parts.Length < 2 || !uint.TryParse(parts[0], out uint address)
            || !ushort.TryParse(parts[1], out ushort port))
        {
            return;
        }

        foreach (var s in _config.Proxies[c->Backend].Servers)
        {
            ref var slot = ref _servers[s.Index];
            fixed (byte* a = slot.Address)
            {
                bool found = slot.Family == Linux.DataSyscalls.AF_INET && *(uint*)a == address
                    && slot.Port == System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(port);
                if (found && (Volatile.Read(ref slot.Eligible) != 0 || _config.Proxies[c->Backend].Persist))
                {
                    c->Persist = s.Index;
                    return;
                }
            }
        }
    }

    /// <summary>
    /// Applies the backend's first <c>force-persist</c> or <c>ignore-persist</c> rule whose condition is met.
    /// </summary>
    public void JudgePersistence(RuleRun run, StreamRules st, int backend)
    {
        if (backend < 0 || _config.Proxies[backend].Rules?.Persists is not { } rules)
        {
            return;
        }

        foreach (var rule in rules)
        {
            if (rule.Condition.Evaluate(run.Scope) == AclResult.True)
            {
                st.ForcePersist = rule.Force;
                st.IgnorePersist = !rule.Force;
                return;
            }
        }
    }

    /// <summary>Whether a server must be chosen again for this retry.</summary>
    public bool Redispatches(Stream* c, ProxyConfig proxy)
    {
        if (proxy.Redispatch == 0 || _streams.Of(c) is { ForcePersist: true })
        {
            return false;
        }

        if (proxy.Balance.TakesTurns && c->Persist != c->Server)
        {
            return _pickers[c->Backend]!.HasOther(c->Server);
        }

        int every = proxy.Redispatch > 0 ? proxy.Redispatch : _streams.RetriesOf(c) + 1 + proxy.Redispatch;
        return every <= 1 || c->Retries % every == 0;
    }

    public void UseServer(RuleRun run, StreamRules st, int backend)
    {
        st.Server = -1;
        if (backend < 0 || _config.Proxies[backend].Rules is not { } rules)
        {
            return;
        }

        foreach (var rule in rules.Servers)
        {
            if (rule.Condition is { } condition && condition.Evaluate(run.Scope) != AclResult.True)
            {
                continue;
            }

            int server = rule.Server;
            if (rule.Format is not null)
            {
                string name = System.Text.Encoding.Latin1.GetString(run.FormatOnce(rule.Format));
                server = _config.Proxies[backend].Servers.FirstOrDefault(s => s.Name == name)?.Index ?? -1;
                if (server < 0)
                {
                    return;
                }
            }

            if (_servers[server].Eligible != 0 || _config.Proxies[backend].Persist || st.ForcePersist)
            {
                st.Server = server;
                return;
            }
        }
    }

    /// <summary>Whether the backend's balance algorithm reads request bodies.</summary>
    public bool ReadsBody(int backend) => _keyKinds[backend] == KeyKind.RequestAndBody;

    /// <summary>Can the algorithm choose any server of a backend?</summary>
    public bool HasAny(int backend) => _pickers[backend]!.Any;

    /// <summary>
    /// The first stream of a queue, from this one on, that waits in vain because no server is left; else null.
    /// </summary>
    public Stream* FirstStranded(Stream* c)
    {
        // A weight of 0 is often a step of a change of weights, which the queue must outlast.
        if (c == null || HasAny(c->Backend) || _config.Proxies[c->Backend].Servers.Any(
            s => _servers[s.Index] is { Eligible: not 0, IsDraining: false }))
        {
            return null;
        }

        // A sticky client may still be sent to its own server.
        while (c != null && c->Persist >= 0)
        {
            c = ServerQueue.Behind(c);
        }

        return c;
    }

    /// <summary>Called when servers were added or removed, or have changed their state.</summary>
    public void Renew() => _pickers = _plane.Pickers.Current;
}
