using System.Buffers;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Language;
using Buoy.Http;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary>
/// Reads a response for <c>core.httpclient</c>, with the same parsers as for responses from backend servers.
/// </summary>
internal sealed unsafe class ResponseReader(bool isHead, BalancerConfig config)
{
    /// <summary>
    /// The size limit of a response, including interim responses. It is needed because the script gets the body as one
    /// string.
    /// </summary>
    private const int MaxBytes = 256 << 20;

    [ThreadStatic]
    private static HttpHead? _head;

    private BodyTracker _body;
    private ChunkDecoder _chunks;
    private bool _hasHeaders;
    private long _bytes;

    /// <summary>
    /// Returns the maximum size of the response headers. The socket's input buffer must hold that many bytes.
    /// </summary>
    public static int LongestHeaders(BalancerConfig config) => Math.Max(65536, config.Global.BufferSize);

    /// <summary>
    /// Pushes the next part: first the status and the headers as lines, then pieces of the body, then true. Pushes
    /// false if the response is malformed or truncated, and nil if more bytes are needed.
    /// </summary>
    public int Read(LuaStack s, ByteQueue input, bool hasEnded)
    {
        if (_hasHeaders && (_body.Done || (input.Length == 0 && hasEnded)))
        {
            return s.Push(_body.Done || _body.Kind == BodyKind.Close);
        }

        if (_bytes > MaxBytes)
        {
            throw new LuaFaultException("a response is limited to 256 MB");
        }

        int before = input.Length;
        int pushed;
        if (!_hasHeaders)
        {
            pushed = ReadHeaders(s, input, hasEnded);
        }
        else if (input.Length == 0)
        {
            pushed = s.PushNil();
        }
        else
        {
            pushed = ReadBody(s, input);
        }

        _bytes += before - input.Length;
        return pushed;
    }

    private int ReadHeaders(LuaStack s, ByteQueue input, bool hasEnded)
    {
        var head = _head ??= new(Math.Max(HttpHead.MaxFields, config.Global.Tuning.HeadLines));
        for (; input.Length > 0; input.Skip(head.Length))
        {
            fixed (byte* p = input.Bytes)
            {
                var result = head.ParseResponse(p, input.Length);
                if (result == ParseResult.Incomplete && input.Length < LongestHeaders(config))
                {
                    break;
                }

                if (result != ParseResult.Complete || head.Status is < 100 or 101)
                {
                    return s.Push(false);
                }

                _hasHeaders = head.Status >= 200;
                if (_hasHeaders)
                {
                    _body = isHead || head.Status is 204 or 304 ? BodyTracker.None : head.ResponseBody;
                    _ = s.Push(Lines(head, p));
                    input.Skip(head.Length);
                    return 1;
                }
            }
        }

        return hasEnded ? s.Push(false) : s.PushNil();
    }

    private static string Lines(HttpHead head, byte* p)
    {
        var lines = new StringBuilder($"{head.Status} {ByteText.Of(new(p + head.Target, head.TargetLength))}\n");
        foreach (var field in head.Fields.AsSpan(0, head.Count))
        {
            lines.Append(ByteText.Of([.. HttpHead.Name(p, field), (byte)':', .. HttpHead.Value(p, field), (byte)'\n']));
        }

        return lines.ToString();
    }

    private int ReadBody(LuaStack s, ByteQueue input)
    {
        bool isChunked = _body.Kind == BodyKind.Chunked;
        byte[] buffer = ArrayPool<byte>.Shared.Rent(isChunked ? BodyTracker.SpaceFor(input.Length) : 0);
        fixed (byte* p = input.Bytes, into = buffer)
        {
            int framed = 0, length = 0;
            int read = isChunked ? _body.Rewrite(p, input.Length, into, out framed) : _body.Advance(p, input.Length);
            for (int at = 0; read >= 0 && at < framed && !_chunks.Done;)
            {
                at += _chunks.Read(buffer.AsSpan(at..framed), out var content);
                content.CopyTo(buffer.AsSpan(length));
                length += content.Length;
            }

            if (read < 0)
            {
                _ = s.Push(false);
            }
            else
            {
                _ = s.Push(isChunked ? buffer.AsSpan(0, length) : input.Bytes[..read]);
            }
        }

        ArrayPool<byte>.Shared.Return(buffer);
        input.Clear();
        return 1;
    }
}
