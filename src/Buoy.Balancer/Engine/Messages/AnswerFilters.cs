using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Rules;
using Buoy.Http;
using static Buoy.Balancer.Engine.StreamCounters;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Filters of answers (configuration manual 9): compression, what is kept for a cache, and answers out of one. Sections
/// with such lines are ruled, so that the others pay one look at a flag.
/// </summary>
internal sealed unsafe class AnswerFilters(ShardContext shard, RuleStreams streams)
{
    private readonly BalancerConfig _config = shard.Config;
    private readonly RuleStreams _streams = streams;

    private EncodedBytes Encoded => field ??= new();

    /// <summary>For bodies that are there as a whole.</summary>
    private BodyFilters AtOnce => field ??= new();

    /// <summary>Flags the links whose bytes have filters, so that the others need no look at the rules.</summary>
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

    /// <summary>Chunks are written again to lose them.</summary>
    private void DropTrailers(BodyFilters filters, in BodyTracker body)
    {
        filters.DropsTrailers = body.Kind is BodyKind.Chunked or BodyKind.Frames;
        if (body.Kind == BodyKind.Chunked && filters.Encoder is null)
        {
            _ = filters.Compress(CompressionAlgorithm.Identity, Encoded);
        }
    }

    /// <summary>The request is ready for its server: how may the answer be compressed?</summary>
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
    /// A server's answer is about to be sent on: puts its body's filters in place and adapts its head.
    /// </summary>
    public void Start(Stream* c, RuleRun run, StreamRules st)
    {
        if (c->ResponseBody.Kind == BodyKind.None || c->Has(StreamFlags.HeadRequest)
            || run.Scope.Response.Status is 204 or 304)
        {
            st.Storing = null;
            return;
        }

        bool compress = st.Compression != CompressionAlgorithm.None
            && CompressionChoice.Begin(run.Scope, st.Compression, st.CompressionOf!);
        if (st.Storing is { } store)
        {
            st.FiltersOf(response: true).Add(store);
        }

        if (compress)
        {
            _ = st.FiltersOf(response: true).Compress(st.Compression, Encoded);
        }

        if (_config.Proxies[c->Frontend].DropsResponseTrailers)
        {
            DropTrailers(st.FiltersOf(response: true), c->ResponseBody);
        }

        (st.Compressed, st.Storing) = (compress, null);
        MarkLinks(c, st);
    }

    /// <summary>The body of a built-in page as it is sent. Adapts the headers if it is compressed.</summary>
    public ReadOnlySpan<byte> EncodePage(Stream* c, RuleRun run, StreamRules st, ReadOnlySpan<byte> body)
    {
        bool chunked = run.Scope.Response.Find("transfer-encoding"u8) >= 0;
        if (body.IsEmpty || st.Compression == CompressionAlgorithm.None
            || !CompressionChoice.Begin(run.Scope, st.Compression, st.CompressionOf!))
        {
            return body;
        }

        st.Compressed = true;
        var output = AtOnce.Compress(st.Compression, Encoded).Take(body, last: true, chunked);
        CountCompression(c->FrontendCounters, st.Compression, AtOnce.Encoder!.Taken, output.Length);
        return output;
    }

    /// <summary>A body that ends with its connection is complete.</summary>
    public void End(Link* s, Stream* c)
    {
        if (s->Has(LinkFlags.Filtered) && _streams.Of(c) is { ResponseFilters: { } filter })
        {
            filter.Take([], last: true);
        }
    }

    public static bool LoadCached(RuleRun run, StreamRules st)
    {
        var entry = st.Cached!;
        var m = run.Scope.Response;
        if (st.CachedHeaders is { } changed)
        {
            bool isWritten = changed.Write(run);
            m.SetBody(st.NotModified ? null : entry.Body, st.NotModified ? 0 : entry.BodyLength, complete: true);
            return isWritten;
        }

        m.Clear();
        m.Present = true;
        m.Minor = 1;
        m.Status = st.NotModified ? 304 : entry.Head.Status;
        var reason = st.NotModified ? NotModified : entry.Head.Reason;
        m.SetReason(reason.Data, reason.Length);
        foreach (var (name, value, known) in entry.Head.Fields)
        {
            m.Add(name.Data, name.Length, value.Data, value.Length, known);
        }

        Span<byte> digits = stackalloc byte[20];
        long age = entry.Head.Age + Math.Max(0, run.Scope.Clock().ToUnixTimeSeconds() - entry.Head.Stored);
        _ = age.TryFormat(digits, out int n, default, System.Globalization.CultureInfo.InvariantCulture);
        byte* text = run.Keep(digits[..n]);
        if (!st.NotModified)
        {
            m.SetBody(entry.Body, entry.BodyLength, complete: true);
        }

        return text != null && m.Add(Age.Data, Age.Length, text, n);
    }

    private static readonly SampleArgument NotModified = new(ArgumentType.Text, "Not Modified");
    private static readonly SampleArgument Age = new(ArgumentType.Text, "age");

    /// <summary>
    /// The body of a kept answer as it is sent: compressed, or in a chunk where its head says so. The result must live
    /// as long as the message points to it.
    /// </summary>
    public byte[]? EncodeCached(Stream* c, RuleRun run, StreamRules st)
    {
        var m = run.Scope.Response;
        if (st.Cached is not { } entry || m.Body != entry.Body || c->Has(StreamFlags.HeadRequest))
        {
            return null;
        }

        bool compress = st.Compression != CompressionAlgorithm.None
            && CompressionChoice.Begin(run.Scope, st.Compression, st.CompressionOf!);
        if (!compress && m.Find("transfer-encoding"u8) < 0)
        {
            return null;
        }

        var algorithm = compress ? st.Compression : CompressionAlgorithm.Identity;
        var output = AtOnce.Compress(algorithm, Encoded)
            .Take(new(entry.Body, entry.BodyLength), last: true, trailers: entry.Trailers);
        st.Compressed = compress;
        if (compress)
        {
            CountCompression(c->FrontendCounters, algorithm, entry.BodyLength, output.Length);
            CountCompression(c->BackendCounters, algorithm, entry.BodyLength, output.Length);
        }

        byte[] bytes = GC.AllocateUninitializedArray<byte>(output.Length, pinned: true);
        output.CopyTo(bytes);
        m.SetBody((byte*)Marshal.UnsafeAddrOfPinnedArrayElement(bytes, 0), bytes.Length, complete: true);
        return bytes;
    }
}
