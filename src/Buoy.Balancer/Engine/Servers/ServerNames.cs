using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Engine;

/// <summary>
/// The names that servers are asked for over TLS (<c>sni</c>), which may come from the client's request. A connection
/// that is kept serves requests for its own name only. Where no server has such an expression nothing is looked at.
/// </summary>
internal sealed unsafe class ServerNames(ShardContext shard, Workspace work, SessionAccounting accounts)
{
    private readonly BalancerConfig _config = shard.Config;
    private readonly SessionAccounting _accounts = accounts;

    /// <summary>What it reads has passed the checks of its frontend, which may be the more lenient ones.</summary>
    private readonly HttpHead _head = new(work.Head.Fields.Length) { Relaxed = true };

    /// <summary>By stream, and by connection to a server.</summary>
    private string?[] _wanted = [];
    private string?[] _given = [];

    /// <summary>A stream has a server: which name is it asked for? The request as it will be sent tells.</summary>
    public void Choose(Stream* c, byte* payload, int length)
    {
        if (_config.Servers[c->Server].Tls.TrafficName is not { } expression)
        {
            if (c->Client.Index < _wanted.Length)
            {
                _wanted[c->Client.Index] = null;
            }

            return;
        }

        var scope = _accounts.ScopeOf(c);
        if (c->Has(StreamFlags.Http) && _head.ReadStoredRequest(payload, length) == ParseResult.Complete)
        {
            scope.Request.LoadRequest(_head, payload);
        }

        bool named = expression.Evaluate(scope, out var sample)
            && SampleCasts.Apply(scope, ref sample, SampleType.Str) && sample.Length > 0;
        Set(ref _wanted, c->Client.Index, named ? ByteText.Of(sample.Bytes) : null);
        scope.Request.Present = false;
    }

    /// <summary>The stream's connection to its server is made for this name.</summary>
    public string? Note(Stream* c, Link* s)
    {
        string? name = Of(_wanted, c->Client.Index);
        if (!s->Has(LinkFlags.Plain) && name != Of(_given, s->Index))
        {
            Set(ref _given, s->Index, name);
        }

        return name;
    }

    /// <summary>Was the connection made for the name that the stream wants?</summary>
    public bool Serves(Link* s, Stream* c) =>
        _wanted.Length == 0 || Of(_given, s->Index) == Of(_wanted, c->Client.Index);

    private static string? Of(string?[] names, int index) => index < names.Length ? names[index] : null;

    private static void Set(ref string?[] names, int index, string? name)
    {
        if (names.Length <= index)
        {
            Array.Resize(ref names, Math.Max(index + 1, 2 * names.Length));
        }

        names[index] = name;
    }
}
