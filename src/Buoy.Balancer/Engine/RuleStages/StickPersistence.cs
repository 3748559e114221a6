using System.Buffers.Binary;
using System.Buffers.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>
/// Persistence by stick tables (configuration manual 4.2, stick match, stick store-request, stick store-response).
/// Rules that use only the client's address read it from the connection. The keys of other rules are computed while the
/// rule scope is filled, and kept with the stream.
/// </summary>
internal sealed unsafe class StickPersistence
{
    private readonly ShardContext _shard;
    private readonly Plane _plane;
    private readonly BalancerConfig _config;
    private readonly ServerTable _servers;
    private readonly RuleStreams _streams;

    /// <summary>Longest text of an address with port, in bytes.</summary>
    private const int MaxServerKey = 64;

    /// <summary>Longest text of an address, in bytes.</summary>
    private const int MaxAddress = 46;

    /// <summary>For each proxy, its stick rules with their tables, or null if it has none.</summary>
    private readonly (StickTable Table, StickRule Rule)[]?[] _rules;

    /// <summary>By proxy: server index by HAProxy's id, and by name.</summary>
    private readonly Dictionary<int, int>?[] _serverIds;
    private readonly Dictionary<string, int>?[] _serverNames;

    /// <summary>By server: its address as text, as it was stored last.</summary>
    private readonly string?[] _serverAddresses;

    public StickPersistence(ShardContext shard, RuleStreams streams)
    {
        _shard = shard;
        _plane = shard.Plane;
        _config = shard.Config;
        _servers = shard.Servers;
        _streams = streams;
        _rules = [.. _config.Proxies.Select(SticksOf)];
        _serverIds = [.. _config.Proxies.Select(ServerIdsOf)];
        _serverNames = [.. _config.Proxies.Select(ServerNamesOf)];
        _serverAddresses = new string?[_servers.Count];
    }

    private (StickTable Table, StickRule Rule)[]? SticksOf(ProxyConfig p)
    {
        if (p.StickRules.Count == 0)
        {
            return null;
        }

        return [.. p.StickRules.Select(r => (_plane.State.Tables.Find(r.Table ?? p.Name)!, r))];
    }

    private static Dictionary<int, int>? ServerIdsOf(ProxyConfig p)
    {
        if (p.StickRules.Count == 0)
        {
            return null;
        }

        return p.Servers.ToDictionary(s => s.Id, s => s.Index);
    }

    private static Dictionary<string, int>? ServerNamesOf(ProxyConfig p)
    {
        if (p.StickRules.Count == 0)
        {
            return null;
        }

        return p.Servers.ToDictionary(s => s.Name, s => s.Index, StringComparer.Ordinal);
    }

    /// <summary>
    /// Computes the keys of the request rules that use more than the client's address. Called once the backend is
    /// known.
    /// </summary>
    public void NoteRequest(RuleRun run, StreamRules st, int backend)
    {
        st.StickKeys.Reset(0);
        if (backend < 0 || _rules[backend] is not { } rules)
        {
            return;
        }

        st.StickKeys.Reset(rules.Length);
        run.Scope.Final = true;
        run.Scope.CurrentProxy = backend;
        for (int i = 0; i < rules.Length; i++)
        {
            if (rules[i].Rule is { Plain: false, OnResponse: false })
            {
                Note(run, st, rules[i].Table, rules[i].Rule, i);
            }
        }
    }

    /// <summary>
    /// Computes the keys of the <c>stick store-response</c> rules. Called when the response's headers are loaded.
    /// </summary>
    public void NoteResponse(Stream* c, RuleRun run, StreamRules st)
    {
        if (_rules[c->Backend] is not { } rules)
        {
            return;
        }

        run.Scope.CurrentProxy = c->Backend;
        for (int i = 0; i < rules.Length; i++)
        {
            if (rules[i].Rule.OnResponse)
            {
                Note(run, st, rules[i].Table, rules[i].Rule, i);
            }
        }
    }

    private static void Note(RuleRun run, StreamRules st, StickTable table, StickRule rule, int index)
    {
        if ((rule.Condition is null || rule.Condition.Evaluate(run.Scope) == AclResult.True)
            && rule.Key.Evaluate(run.Scope, out var sample)
            && StickKeys.Make(run.Scope, table.Config, ref sample, out var key))
        {
            st.StickKeys.Set(index, key);
        }
    }

    /// <summary>
    /// Selects the server that a stick table has for this stream, unless a cookie has chosen one. Called once the
    /// backend is known.
    /// </summary>
    public void Match(Stream* c)
    {
        if (_rules[c->Backend] is not { } rules || c->Persist >= 0)
        {
            return;
        }

        Span<byte> own = stackalloc byte[MaxAddress];
        var st = _streams.Of(c);
        for (int i = 0; i < rules.Length; i++)
        {
            var (table, rule) = rules[i];
            if (!rule.Match || !KeyOf(c, st, i, own, out var key))
            {
                continue;
            }

            int server = Find(c, table, key);
            if (server < 0)
            {
                continue;
            }

            if ((Volatile.Read(ref _servers[server].Eligible) == 1 || _config.Proxies[c->Backend].Persist
                || st is { ForcePersist: true })
                && _servers[server].Family != 0)
            {
                c->Persist = server;
                return;
            }
        }
    }

    /// <summary>
    /// Returns the server stored for a key, found by its name or address, else by its id. Returns -1 if it is not a
    /// server of this backend.
    /// </summary>
    private int Find(Stream* c, StickTable table, ReadOnlySpan<byte> key)
    {
        int id = table.FindServer(key, _shard.Now, out string? name);
        if (name is not null && table.Config.KeyIsAddress)
        {
            var servers = _config.Proxies[c->Backend].Servers;
            for (int i = 0; i < servers.Count; i++)
            {
                if (ServerAddress(servers[i].Index) == name)
                {
                    return servers[i].Index;
                }
            }
        }
        else if (name is not null && _serverNames[c->Backend]!.TryGetValue(name, out int named))
        {
            return named;
        }

        if (id > 0 && _serverIds[c->Backend]!.TryGetValue(id, out int server))
        {
            return server;
        }

        return -1;
    }

    /// <summary>Stores the stream's server in the stick tables. Called when that server responds.</summary>
    public void Store(Stream* c)
    {
        if (_rules[c->Backend] is not { } rules || _config.Servers[c->Server].NonStick)
        {
            return;
        }

        Span<byte> own = stackalloc byte[MaxAddress];
        var st = _streams.Of(c);
        var server = _config.Servers[c->Server];
        Span<int> stored = stackalloc int[StickRule.MaxStores];
        int stores = 0;
        for (int i = 0; i < rules.Length && stores < StickRule.MaxStores; i++)
        {
            var (table, rule) = rules[i];
            if (rule.Store && !IsStored(rules, stored[..stores], table, rule) && KeyOf(c, st, i, own, out var key))
            {
                table.StoreServer(
                    key, server.Id, table.Config.KeyIsAddress ? ServerAddress(c->Server) : server.Name, _shard.Now);
                stored[stores++] = i;
            }
        }
    }

    /// <summary>
    /// Whether an earlier rule has already stored a key in this table. Only the first rule that yields a key stores it,
    /// counted separately for request and response rules. The later rules are fallbacks.
    /// </summary>
    private static bool IsStored(
        (StickTable Table, StickRule Rule)[] rules, ReadOnlySpan<int> stored, StickTable table, StickRule rule)
    {
        foreach (int other in stored)
        {
            if (rules[other].Table == table && rules[other].Rule.OnResponse == rule.OnResponse)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Stores the server that has accepted a TCP stream, which has no response headers to wait for.</summary>
    public void StoreTcp(Stream* c)
    {
        if (_streams.Of(c) is { } st && _rules[c->Backend] is not null)
        {
            var run = _streams.FillScope(c, st);
            run.Scope.IsResponse = true;
            NoteResponse(c, run, st);
        }

        Store(c);
    }

    /// <summary>
    /// Runs the <c>stick store-response</c> rules after a TCP server's first data has passed the content rules.
    /// </summary>
    public void StoreTcpResponse(Stream* c, RuleRun run, StreamRules st)
    {
        if (_rules[c->Backend] is { } rules && Array.Exists(rules, static r => r.Rule.OnResponse))
        {
            NoteResponse(c, run, st);
            Store(c);
        }
    }

    /// <summary>Gets a rule's key. Returns false if the rule has none for this stream.</summary>
    private bool KeyOf(Stream* c, StreamRules? st, int index, Span<byte> own, out ReadOnlySpan<byte> key)
    {
        var (table, rule) = _rules[c->Backend]![index];
        key = default;
        if (rule.Plain)
        {
            return SourceKey(c, table, own, out key);
        }

        return st is not null && st.StickKeys.TryGet(index, out key);
    }

    /// <summary>Converts the client's address to the table's key type. Returns false if that is not possible.</summary>
    private static bool SourceKey(Stream* c, StickTable table, Span<byte> own, out ReadOnlySpan<byte> key)
    {
        var address = Sockets.Bytes(&c->Address);
        bool mapped = address.Length == 16 && address[..10].IndexOfAnyExcept((byte)0) < 0
            && address[10] == 0xff && address[11] == 0xff;
        var unmapped = mapped ? address[12..] : address;
        var v4 = unmapped.Length == 4 ? unmapped : default;
        key = default;
        switch (table.Config.Type)
        {
            case StickKeyType.Ip:
                key = own[..4];
                return v4.Length == 4 && v4.TryCopyTo(own);
            case StickKeyType.Integer:
                key = own[..4];
                BinaryPrimitives.WriteUInt32LittleEndian(
                    own, v4.Length == 4 ? BinaryPrimitives.ReadUInt32BigEndian(v4) : 0);
                return v4.Length == 4;
            case StickKeyType.String:
                bool good = SampleCasts.FormatAddress(v4.Length == 4 ? v4 : address, own, out int length);
                key = own[..Math.Min(length, table.Config.Length)];
                return good && address.Length > 0;
            default:
                own = own[..16];
                own.Clear();
                key = own;
                if (v4.Length != 4)
                {
                    return address.Length == 16 && address.TryCopyTo(own);
                }

                own[10] = 0xff;
                own[11] = 0xff;
                v4.CopyTo(own[12..]);
                return true;
        }
    }

    /// <summary>
    /// Returns a server's current address and port as text. A new string is allocated only when they have changed.
    /// </summary>
    private string ServerAddress(int server)
    {
        Span<byte> text = stackalloc byte[MaxServerKey];
        ref var slot = ref _servers[server];
        int size = slot.Family == Linux.DataSyscalls.AF_INET6 ? 16 : 4;
        int length = 0;
        fixed (byte* a = slot.Address)
        {
            _ = SampleCasts.FormatAddress(new ReadOnlySpan<byte>(a, size), text, out length);
        }

        text[length++] = (byte)':';
        _ = Utf8Formatter.TryFormat(slot.Port, text[length..], out int digits);
        text = text[..(length + digits)];
        string? known = _serverAddresses[server];
        if (known is not null && System.Text.Ascii.Equals(text, known))
        {
            return known;
        }

        return _serverAddresses[server] = System.Text.Encoding.ASCII.GetString(text);
    }

    /// <summary>Called when a backend's list of servers has changed.</summary>
    public void Renew(ProxyConfig backend)
    {
        _serverIds[backend.Index] = ServerIdsOf(backend);
        _serverNames[backend.Index] = ServerNamesOf(backend);
    }
}
