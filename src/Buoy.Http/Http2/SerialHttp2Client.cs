namespace Buoy.Http.Http2;

/// <summary>
/// An HTTP/2 connection to a server that carries one request at a time, as health checks need. The caller writes and
/// reads HTTP/1.1. A body without a length ends when <see cref="IsOver"/> is set.
/// </summary>
/// <param name="tools">The calling thread's shared buffers.</param>
/// <param name="secure">The connection is encrypted.</param>
public sealed class SerialHttp2Client(Http2Scratch tools, bool secure) : ITranslatedExchange
{
    private readonly Http2Connection _connection = new(tools, static () => new Http2Stream(), 0, 0, client: true);
    private readonly ByteQueue _response = new();
    private byte[] _unread = [];

    /// <summary>Whether the response is complete or has failed, so that no more of it will come.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Converts a whole request into frames.</summary>
    public byte[] Send(ReadOnlySpan<byte> request)
    {
        var writer = default(MessageWriter);
        var frames = new Http2Frames(_connection, new Http2Stream { IsSecure = secure });
        _ = writer.Take(frames, request, int.MaxValue, tools.Scratch);
        IsOver = false;
        return TakeOutput();
    }

    /// <summary>
    /// Takes bytes from the server, and returns the part of the response that they contain, as HTTP/1.1.
    /// </summary>
    /// <param name="frames">The received bytes, which may end in the middle of a frame.</param>
    /// <param name="reply">The bytes to send back to the server.</param>
    public byte[] Receive(ReadOnlySpan<byte> frames, out byte[] reply)
    {
        byte[] all = [.. _unread, .. frames];
        ReadOnlySpan<byte> input = all;
        while (_connection.Next(ref input, 0) is { Kind: not Http2EventKind.None } met)
        {
            IsOver |= met.Ended
                || met.Kind is Http2EventKind.Reset or Http2EventKind.BadAnswer or Http2EventKind.Failed;
            if (met.Kind == Http2EventKind.Failed)
            {
                break;
            }

            if (met.Kind is Http2EventKind.Answer or Http2EventKind.Data)
            {
                _response.Append(met.Kind == Http2EventKind.Answer ? Lines(new StoredHeaders(met.Bytes)) : met.Bytes);
                _connection.Take(met.Stream!, met.Kind == Http2EventKind.Data ? met.Bytes.Length : 0);
            }
        }

        _unread = input.ToArray();
        byte[] text = _response.Bytes.ToArray();
        _response.Clear();
        reply = TakeOutput();
        return text;
    }

    private static unsafe ReadOnlySpan<byte> Lines(StoredHeaders response)
    {
        // Lines are no longer than the packed form.
        byte[] lines = new byte[response.Length];
        fixed (byte* p = lines)
        {
            var w = new HeaderWriter(p);
            w.StatusLine("HTTP/1.1"u8, int.Parse(response.First, provider: null), default);
            w.Fields(response.Fields);
            w.End();
            return lines.AsSpan(0, w.Length);
        }
    }

    private byte[] TakeOutput()
    {
        byte[] output = _connection.Output.Bytes.ToArray();
        _connection.Output.Clear();
        return output;
    }
}
