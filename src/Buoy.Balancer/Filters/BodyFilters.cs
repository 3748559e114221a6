namespace Buoy.Balancer.Filters;

/// <summary>
/// The body filters for one direction of a stream. All of them see the original content. The encoder, if there is one,
/// replaces the content, and pacers (bandwidth limits) decide when the result is sent.
/// </summary>
internal sealed class BodyFilters
{
    private IBodyFilter?[] _filters = [];
    private int _count;
    private BodyEncoder? _spareEncoder;
    private ChunkDecoder _chunks;

    public bool IsEmpty => _count == 0 && Encoder is null && !DropsTrailers;

    public bool DropsTrailers { get; set; }

    public bool IsPaced { get; private set; }

    public BodyEncoder? Encoder { get; private set; }

    /// <summary>When to ask the pacers again for the bytes that they have held back.</summary>
    public long RetryAt { get; set; } = long.MaxValue;

    /// <summary>The number of bytes that the pacers have allowed, but the receiver has not taken yet.</summary>
    public int Granted { get; set; }

    public void Add(IBodyFilter filter)
    {
        if (Array.IndexOf(_filters, filter) < 0)
        {
            Array.Resize(ref _filters, Math.Max(_filters.Length, _count + 1));
            _filters[_count++] = filter;
            IsPaced |= filter is IBodyPacer;
        }
    }

    public BodyFilters Compress(CompressionAlgorithm algorithm, EncodedBytes into)
    {
        _spareEncoder ??= new(into);
        Encoder = _spareEncoder;
        Encoder.Start(algorithm);
        _chunks.Reset();
        return this;
    }

    /// <summary>
    /// Passes the next received bytes through the filters. Returns the bytes to send, which are valid until the next
    /// call.
    /// </summary>
    /// <param name="trailers">The trailers of a body that is not chunked.</param>
    public ReadOnlySpan<byte> Take(
        ReadOnlySpan<byte> bytes, bool last, bool chunked = false, ReadOnlySpan<byte> trailers = default)
    {
        Encoder?.Begin();
        for (var rest = bytes; !rest.IsEmpty && !_chunks.Done;)
        {
            var content = rest;
            rest = chunked ? rest[_chunks.Read(rest, out content)..] : default;
            for (int i = 0; i < _count; i++)
            {
                _filters[i]!.Add(content);
            }

            if (!content.IsEmpty)
            {
                Encoder?.Add(content);
            }
        }

        if (chunked)
        {
            trailers = _chunks.Trailers;
        }

        for (int i = 0; last && i < _count; i++)
        {
            _filters[i]!.Complete(trailers);
        }

        if (Encoder is null)
        {
            return bytes;
        }

        return Encoder.End(last, DropsTrailers ? default : trailers);
    }

    /// <summary>
    /// Asks the pacers for up to that many bytes, unless some are still granted. Returns false if nothing may be sent
    /// yet.
    /// </summary>
    public bool Grant(int bytes, long now)
    {
        if (Granted > 0)
        {
            return true;
        }

        for (int i = 0; i < _count; i++)
        {
            if (_filters[i] is not IBodyPacer pacer)
            {
                continue;
            }

            bytes = pacer.Allow(bytes, now, out long retryAt);
            if (bytes == 0)
            {
                RetryAt = retryAt;
                return false;
            }
        }

        Granted = bytes;
        Spend(bytes, now);
        return true;
    }

    public void Spend(int bytes, long now)
    {
        for (int i = 0; i < _count; i++)
        {
            (_filters[i] as IBodyPacer)?.Spend(bytes, now);
        }
    }

    public void Clear()
    {
        Array.Clear(_filters);
        DropsTrailers = false;
        _count = 0;
        Encoder = null;
        IsPaced = false;
        Granted = 0;
        RetryAt = long.MaxValue;
        _chunks.Reset();
    }
}
