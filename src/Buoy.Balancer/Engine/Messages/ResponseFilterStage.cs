using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Rules;
using Buoy.Http;
using static Buoy.Balancer.Engine.Streams.StreamCounters;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// The response filters (configuration manual 9): compression, storing in a cache, and responses from a cache. Proxies
/// with such settings are treated as having rules, so that all others pay only for one flag test.
/// </summary>
internal sealed unsafe class ResponseFilterStage(ShardContext shard, RuleStreams streams)
{
    private readonly BalancerConfig _config = shard.Config;
    private readonly RuleStreams _streams = streams;

    private EncodedBytes Encoded => field ??= new();

    /// <summary>The filters for bodies that are completely in memory.</summary>
    private BodyFilters AtOnce => field ??= new();

    /// <summary>Flags the links whose bytes have filters, so that other links need no lookup of their rules.</summary>
    public static void MarkLinks(Stream* c, StreamRules st)
    {
        c->Client.Flags |= st.RequestFilters is { IsEmpty: false } ? LinkFlags.Filtered : LinkFlags.None;
        if (st.ResponseFilters is { IsEmpty: false } && c->ServerLink != null)
        {
            c->ServerLink->Flags |= LinkFlags.Filtered;
        }
    }

    /// <summary>A request is about to be forwarded: compresses its body if its sections say so.</summary>
    public void StartRequest(Stream* c, RuleRun run, int backend)
    {
        if (backend >= 0 && run.Stream.CompressionOf is { CompressesRequests: true, Request: { } config }
            && config.Algorithms is [var algorithm, ..] && run.Stream.Page < 0
            && CompressionChoice.Begin(run.Scope, algorithm, config, response: false))
        {
            _ = run.Stream.FiltersOf(response: false).Compress(algorithm, Encoded);
        }

        if (backend >= 0 && _config.Proxies[backend].DropsRequestTrailers)
        {
            DropTrailers(run.Stream.FiltersOf(response: false), c->RequestBody);
        }

        MarkLinks(c, run.Stream);
    }

    /// <summary>Drops a body's trailers. A chunked body is encoded again to remove them.</summary>
    private void DropTrailers(BodyFilters filters, in BodyTracker body)
    {
        filters.DropsTrailers = body.Kind is BodyKind.Chunked or BodyKind.Frames;
        if (body.Kind == BodyKind.Chunked && filters.Encoder is null)
        {
            _ = filters.Compress(CompressionAlgorithm.Identity, Encoded);
        }
    }

    /// <summary>Chooses how the response may be compressed. Called when the request is ready for its server.</summary>
    public void ChooseCompression(Stream* c, StreamRules st, HttpMessage request, int backend)
    {
        st.CompressionOf = (backend < 0 ? null : _config.Proxies[backend].Compression)
            ?? _config.Proxies[c->Frontend].Compression;
        if (st.CompressionOf is { CompressesResponses: true } config)
        {
            st.Compression = CompressionChoice.Choose(
                request, config, config.Offload || _config.Proxies[c->Frontend].Compression is { Offload: true });
        }
    }

    /// <summary>
    /// Called before a server's response is forwarded. Sets up the filters for its body and adapts its headers.
    /// </summary>
    public void Start(Stream* c, RuleRun run, StreamRules st)
    {
        if (c->ResponseBody.Kind == BodyKind.None || c->Has(StreamFlags.HeadRequest)
            || run.Scope.Response.Status is 204 or 304)
        {
            st.CacheRequest?.ReleaseAll();
            return;
        }

        bool compress = st.Compression != CompressionAlgorithm.None
            && CompressionChoice.Begin(run.Scope, st.Compression, st.CompressionOf!);
        for (var store = st.CacheRequest; store is not null; store = store.Next)
        {
            if (store.IsStoring)
            {
                st.FiltersOf(response: true).Add(store);
            }
        }

        if (compress)
        {
            _ = st.FiltersOf(response: true).Compress(st.Compression, Encoded);
        }

        if (_config.Proxies[c->Frontend].DropsResponseTrailers)
        {
            DropTrailers(st.FiltersOf(response: true), c->ResponseBody);
        }

        st.Compressed = compress;
        MarkLinks(c, st);
    }

    /// <summary>Returns the filters that compress a built-in page, and changes its headers. Null if it stays.</summary>
    public BodyFilters? BeginPage(RuleRun run, StreamRules st)
    {
        if (st.Compression == CompressionAlgorithm.None
            || !CompressionChoice.Begin(run.Scope, st.Compression, st.CompressionOf!))
        {
            return null;
        }

        st.Compressed = true;
        return new BodyFilters().Compress(st.Compression, Encoded);
    }

    /// <summary>Called when a body that is delimited by its connection's close is complete.</summary>
    public void End(Link* s, Stream* c)
    {
        if (s->Has(LinkFlags.Filtered) && _streams.Of(c) is { ResponseFilters: { } filter })
        {
            filter.Take([], last: true);
        }
    }

    public static bool LoadCached(RuleRun run, StreamRules st)
    {
        var hit = st.Cached!;
        var m = run.Scope.Response;
        hit.Load(run.CacheBuffer, m, withBody: !st.NotModified);
        if (st.CachedHeaders is { } changed)
        {
            byte* body = m.Body;
            int length = m.BodyLength;
            bool isWritten = changed.Write(run);
            m.SetBody(body, length, complete: true);
            return isWritten;
        }

        if (st.NotModified)
        {
            m.Status = 304;
            m.SetReason(NotModified.Data, NotModified.Length);
        }

        Span<byte> digits = stackalloc byte[20];
        long age = hit.Times.Age + Math.Max(0, run.Scope.Clock().ToUnixTimeSeconds() - hit.Times.Stored);
        _ = age.TryFormat(digits, out int n, default, System.Globalization.CultureInfo.InvariantCulture);
        byte* text = run.Keep(digits[..n]);
        return text != null && m.Add(Age.Data, Age.Length, text, n);
    }

    private static readonly SampleArgument NotModified = new(ArgumentType.Text, "Not Modified");
    private static readonly SampleArgument Age = new(ArgumentType.Text, "age");

    /// <summary>
    /// The body of the scope's response as it is sent. That of a cache hit is compressed, or put in a chunk if its
    /// headers say so. It is valid until the shard encodes another body.
    /// </summary>
    public ReadOnlySpan<byte> OwnBody(Stream* c, RuleRun run, StreamRules st)
    {
        var m = run.Scope.Response;
        var body = new ReadOnlySpan<byte>(m.Body, c->Has(StreamFlags.HeadRequest) ? 0 : m.BodyLength);
        if (st.Cached is not { } hit || !hit.IsBodyOf(run.CacheBuffer, m, out var trailers)
            || c->Has(StreamFlags.HeadRequest))
        {
            return body;
        }

        bool compress = st.Compression != CompressionAlgorithm.None
            && CompressionChoice.Begin(run.Scope, st.Compression, st.CompressionOf!);
        if (!compress && m.Find("transfer-encoding"u8) < 0)
        {
            return body;
        }

        var algorithm = compress ? st.Compression : CompressionAlgorithm.Identity;
        var output = AtOnce.Compress(algorithm, Encoded).Take(body, last: true, trailers: trailers);
        st.Compressed = compress;
        if (compress)
        {
            CountCompression(c->FrontendCounters, algorithm, body.Length, output.Length);
            CountCompression(c->BackendCounters, algorithm, body.Length, output.Length);
        }

        return output;
    }
}
