using Buoy.Balancer.Filters;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Extensions;

/// <summary>Finds the content in the body of an HTTP/1.1 request that the engine has checked.</summary>
internal struct RequestBodyReader
{
    private readonly bool _isChunked;
    private ChunkDecoder _chunks;
    private long _left;

    public RequestBodyReader(StoredHeaders head)
    {
        _isChunked = !head.Find("transfer-encoding"u8).IsEmpty;
        _left = long.TryParse(head.Find("content-length"u8), out long length) ? length : 0;
    }

    public readonly bool IsComplete => _isChunked ? _chunks.Done : _left == 0;

    /// <summary>Consumes some of the bytes, and returns the body content among them.</summary>
    public ReadOnlySpan<byte> Read(scoped ref ReadOnlySpan<byte> bytes)
    {
        var content = bytes[..(int)Math.Min(_left, bytes.Length)];
        _left -= content.Length;
        int consumed = _isChunked ? _chunks.Read(bytes, out content) : content.Length;
        bytes = bytes[consumed..];
        return content;
    }
}
