using Buoy.Balancer.Filters.Caching;

namespace Buoy.Balancer.Filters;

/// <summary>
/// What happens to one answer's body on its way: it is kept for the cache, then compressed (configuration manual 9).
/// Without a compressor the bytes go on as they came.
/// </summary>
/// <param name="chunked">The server sends it in chunks.</param>
internal sealed class ResponseFilter(bool chunked, BodyEncoder? encoder, CacheWriter? store) : IDisposable
{
    private ChunkDecoder _chunks;

    /// <summary>Bytes before and behind the compressor.</summary>
    public long Taken { get; private set; }

    public long Given { get; private set; }

    public bool Compresses => encoder is not null;

    /// <summary>
    /// Takes the next bytes of the body as they came; the bytes for the client are returned, good until the next call.
    /// </summary>
    /// <param name="last">The body ends with them.</param>
    /// <param name="trailers">Those of a body that is not chunked.</param>
    public ReadOnlySpan<byte> Take(ReadOnlySpan<byte> bytes, bool last, ReadOnlySpan<byte> trailers = default)
    {
        encoder?.Begin();
        if (chunked)
        {
            for (var rest = bytes; !rest.IsEmpty && !_chunks.Done;)
            {
                int read = _chunks.Read(rest, out var content);
                rest = rest[read..];
                Content(content);
            }

            trailers = _chunks.Trailers;
        }
        else
        {
            Content(bytes);
        }

        if (last)
        {
            store?.Complete(trailers);
            store = null;
        }

        if (encoder is null)
        {
            return bytes;
        }

        var output = encoder.End(last, trailers);
        Given += output.Length;
        return output;
    }

    private void Content(ReadOnlySpan<byte> content)
    {
        if (!content.IsEmpty)
        {
            Taken += content.Length;
            store?.Add(content);
            encoder?.Add(content);
        }
    }

    public void Dispose()
    {
        encoder?.Dispose();
        store = null;
    }
}
