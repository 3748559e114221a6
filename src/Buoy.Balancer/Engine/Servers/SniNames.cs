using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>
/// Tracks the names that are sent to servers in TLS (<c>sni</c>), which may come from the client's request. An idle
/// connection is reused only by requests for the same name. If no server has such an expression, nothing is evaluated.
/// </summary>
internal sealed unsafe class SniNames(
ShardContext shard, Workspace work, SessionAccounting accounts, RuleStreams streams)
{
    private readonly BalancerConfig _config = shard.Config;
    private readonly SessionAccounting _accounts = accounts;

    /// <summary>
    /// Parses in relaxed mode, because the request has already passed its frontend's checks, which may be relaxed.
    /// </summary>
    private readonly HttpHead _head = new(work.Head.Fields.Length) { Relaxed = true };

    /// <summary>The key that each stream wants, and the key that each server connection was opened with.</summary>
    private Key[] _wanted = [];
    private Key[] _given = [];

    /// <summary>What requests must have in common to share a connection.</summary>
    private readonly record struct Key(
        string? Sni, string? PoolName, uint? Mark, byte? Tos, IPAddress? Source = null, bool HasFailed = false);

    /// <summary>Computes the stream's key once it has a server, from the request as it will be sent.</summary>
    public void Choose(Stream* c, byte* payload, int length)
    {
        var server = _config.Servers[c->Server];
        var key = streams.Of(c) is { } st ? new Key(null, null, st.ServerMark, st.ServerTos) : default;
        var source = (server.Source ?? _config.Proxies[server.Proxy].Source)?.Header;
        if ((server.Tls.TrafficName ?? server.PoolName ?? source) is not null)
        {
            var scope = ScopeOf(c, payload, length);
            key = key with { Sni = Text(server.Tls.TrafficName, scope), PoolName = Text(server.PoolName, scope) };
            if (IPAddress.TryParse(Text(source, scope), out var address))
            {
                key = key with { Source = address };
            }

            key = key with { HasFailed = scope.Failure is not null };
            scope.Request.Present = false;
        }

        if (key is not (null, null, null, null, null, false) || c->Client.Index < _wanted.Length)
        {
            Set(ref _wanted, c->Client.Index, key);
        }
    }

    /// <summary>Returns the stream's sample scope, loaded with the request that will be sent to its server.</summary>
    public SampleScope ScopeOf(Stream* c, byte* payload, int length)
    {
        var scope = _accounts.ScopeOf(c);
        if (c->Has(StreamFlags.Http) && _head.ReadStoredRequest(payload, length) == ParseResult.Complete)
        {
            scope.Request.LoadRequest(_head, payload);
        }

        return scope;
    }

    private static string? Text(SampleExpression? expression, SampleScope scope)
    {
        if (expression is not null && expression.Evaluate(scope, SampleType.Str, out var sample) && sample.Length > 0)
        {
            return ByteText.Of(sample.Bytes);
        }

        return null;
    }

    /// <summary>
    /// Keys are not shared between shards, so a stream with a key borrows no connection, and a connection with one is
    /// not lent.
    /// </summary>
    public bool HasKey(Link* link) => Of(link->Kind == LinkKind.Client ? _wanted : _given, link->Index) != default;

    /// <summary>
    /// Whether evaluating the name failed. Without a name, any certificate of the right CA would pass.
    /// </summary>
    public bool HasFailed(Stream* c) => Of(_wanted, c->Client.Index).HasFailed;

    /// <summary>The address of <c>usesrc hdr_ip</c>, if the request has one.</summary>
    public IPAddress? SourceOf(Stream* c) => Of(_wanted, c->Client.Index).Source;

    /// <summary>A borrowed connection has no key, whatever its link had before.</summary>
    public void Forget(Link* s)
    {
        if (s->Index < _given.Length)
        {
            _given[s->Index] = default;
        }
    }

    /// <summary>Records that the server connection is opened with the stream's key, and returns the SNI name.</summary>
    public string? Note(Stream* c, Link* s)
    {
        var name = Of(_wanted, c->Client.Index);
        if (!s->Has(LinkFlags.Plain) && name != Of(_given, s->Index))
        {
            Set(ref _given, s->Index, name);
        }

        return name.Sni;
    }

    /// <summary>Was the connection made for the name that the stream wants?</summary>
    public bool Serves(Link* s, Stream* c) =>
        _wanted.Length == 0 || InPool(Of(_given, s->Index)) == InPool(Of(_wanted, c->Client.Index));

    /// <summary><c>pool-conn-name</c> takes the place of the SNI.</summary>
    private static Key InPool(Key key) => key.PoolName is null ? key : key with { Sni = null };

    private static Key Of(Key[] names, int index) => index < names.Length ? names[index] : default;

    private static void Set(ref Key[] names, int index, Key name)
    {
        if (names.Length <= index)
        {
            Array.Resize(ref names, Math.Max(index + 1, 2 * names.Length));
        }

        names[index] = name;
    }
}
