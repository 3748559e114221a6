using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters.Caching;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Http;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>A cache that rules refer to by name. It is resolved after the last section.</summary>
internal sealed class CacheReference(string name)
{
    public string Name { get; } = name;

    public HttpCache? Cache { get; set; }
}

/// <summary>
/// http-request cache-use (configuration manual 6.2.2): looks up the response, and records the key under which one
/// would be stored.
/// </summary>
internal sealed class CacheUseAction(CacheReference reference) : RuleAction
{
    public CacheReference Reference => reference;

    public override RuleResult Run(RuleRun run)
    {
        var m = run.Scope.Request;
        var st = run.Stream;
        var cache = reference.Cache!;
        if (st.CacheRequest?.For(cache).IsHit == true || m.Minor == 0)
        {
            return RuleResult.Continue;
        }

        bool get = m.MethodBytes.SequenceEqual("GET"u8);
        bool safe = get || m.MethodBytes.SequenceEqual("HEAD"u8) || m.MethodBytes.SequenceEqual("OPTIONS"u8)
            || m.MethodBytes.SequenceEqual("TRACE"u8);
        var request = (st.CacheRequest ??= new()).For(cache);
        request.Begin(cache, m);
        request.IsSafe = safe;
        request.MayStore = get && !IsPrivate(m);
        if (m.Find("authorization"u8) >= 0
            || (cache.Config.ProcessVary && (IsRepeated(m, "origin"u8) || IsRepeated(m, "referer"u8))))
        {
            // The response is private, or the server may use another value of the repeated header. An unsafe method
            // still evicts the cached entry.
            request.MayStore = false;
            return RuleResult.Continue;
        }

        if (!(get || m.MethodBytes.SequenceEqual("HEAD"u8)) || BypassesCache(m))
        {
            return RuleResult.Continue;
        }

        Count(run.Scope, Counter.CacheLookups);
        if (request.Find(run.CacheBuffer, run.Scope.Clock().ToUnixTimeSeconds()))
        {
            Count(run.Scope, Counter.CacheHits);
            st.NotModified = IsKnown(m, st.Cached!, run.CacheBuffer);
        }

        return RuleResult.Continue;
    }

    private static bool IsRepeated(HttpMessage m, ReadOnlySpan<byte> name)
    {
        int first = m.Find(name);
        return first >= 0 && m.Find(name, first + 1) >= 0;
    }

    private static unsafe void Count(SampleScope scope, Counter counter)
    {
        if (scope.State is { } state)
        {
            int proxy = scope.CurrentProxy;
            int side = proxy == scope.Frontend ? state.Counters.Frontend(proxy) : state.Counters.Backend(proxy);
            state.Counters.Block(scope.Shard, side)[(int)counter]++;
        }
    }

    /// <summary>
    /// Returns true if the request forbids storing its response (RFC 9111, 5.2.1.5). A cached response may still be
    /// served.
    /// </summary>
    private static bool IsPrivate(HttpMessage m)
    {
        for (int i = m.Find("cache-control"u8); i >= 0; i = m.Find("cache-control"u8, i + 1))
        {
            var value = m.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                if (Freshness.Names(HttpHead.Trim(value[range]), "no-store"u8))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Returns true if the client asks for a response from the server and not from a cache.</summary>
    private static bool BypassesCache(HttpMessage m)
    {
        bool controlled = false;
        for (int i = m.Find("cache-control"u8); i >= 0; i = m.Find("cache-control"u8, i + 1))
        {
            controlled = true;
            var value = m.Lines[i].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                var token = HttpHead.Trim(value[range]);
                if (Ascii.EqualsIgnoreCase(token, "no-cache"u8) || Freshness.Names(token, "max-age"u8)
                    || Freshness.Names(token, "min-fresh"u8))
                {
                    return true;
                }
            }
        }

        int pragma = controlled ? -1 : m.Find("pragma"u8);
        return pragma >= 0 && Ascii.EqualsIgnoreCase(m.Lines[pragma].ValueBytes, "no-cache"u8);
    }

    /// <summary>Returns true if the client already has the cached response (RFC 9110, 13.2.2).</summary>
    private static bool IsKnown(HttpMessage m, CacheRequest hit, CacheBuffer buffer)
    {
        int match = m.Find("if-none-match"u8);
        if (match < 0)
        {
            int since = m.Find("if-modified-since"u8);
            return since >= 0 && HttpDates.Read(ByteText.Of(m.Lines[since].ValueBytes)) is { } date
                && hit.Times.Modified <= date;
        }

        var own = Weak(hit.EntityTag(buffer));
        for (; match >= 0; match = m.Find("if-none-match"u8, match + 1))
        {
            var value = m.Lines[match].ValueBytes;
            foreach (var range in value.Split((byte)','))
            {
                var tag = HttpHead.Trim(value[range]);
                if (tag.SequenceEqual("*"u8) || (!own.IsEmpty && Weak(tag).SequenceEqual(own)))
                {
                    return true;
                }
            }
        }

        return false;
    }

    private static ReadOnlySpan<byte> Weak(ReadOnlySpan<byte> tag) => tag.StartsWith("W/"u8) ? tag[2..] : tag;
}

/// <summary>
/// http-response cache-store (configuration manual 6.2.2). The response headers are stored as they are when this rule
/// runs.
/// </summary>
internal sealed class CacheStoreAction(CacheReference reference) : RuleAction
{
    public CacheReference Reference => reference;

    public override RuleResult Run(RuleRun run)
    {
        var st = run.Stream;
        var m = run.Scope.Response;
        var cache = reference.Cache!;
        if (st.Cached is not null || st.CacheRequest?.For(cache) is not { Cache: not null } request)
        {
            return RuleResult.Continue;
        }

        if (!request.MayStore)
        {
            if (!request.IsSafe && m.Status is >= 200 and < 400)
            {
                cache.Forget(request);
            }

            return RuleResult.Continue;
        }

        if (m.Minor == 0 || m.BodySize > cache.MaxObjectSize || (m.Find("vary"u8) >= 0 && !cache.Config.ProcessVary)
            || VaryKey.Of(m, request) is not { } vary)
        {
            return RuleResult.Continue;
        }

        if (Freshness.Of(m, cache.Config, run.Scope.Clock().ToUnixTimeSeconds()) is { } times)
        {
            request.Store(m, vary, times);
        }

        return RuleResult.Continue;
    }
}
