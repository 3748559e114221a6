namespace Buoy.Http.Http2;

/// <summary>
/// A connection to a server on which one request after the other is asked, as health checks do: they write and read
/// HTTP/1.1, the server speaks HTTP/2. A body without a length ends with <see cref="IsOver"/>.
/// </summary>
/// <param name="tools">Of the thread.</param>
/// <param name="secure">The connection is encrypted.</param>
public sealed class SerialHttp2Client(Http2Scratch tools, bool secure) : ITranslatedExchange
{
    private readonly Http2Connection _connection = new(tools, static () => new Http2Stream(), 0, 0, client: true);
    private readonly ByteQueue _came = new();
    private byte[] _unread = [];

    /// <summary>Nothing more comes of the answer: it is whole, or was refused.</summary>
    public bool IsOver { get; private set; }

    /// <summary>A whole request becomes frames.</summary>
    public byte[] Send(ReadOnlySpan<byte> request)
    {
        var writer = default(MessageWriter);
        var frames = new Http2Frames(_connection, new Http2Stream { IsSecure = secure });
        _ = writer.Take(frames, request, int.MaxValue, tools.Scratch);
        IsOver = false;
        return TakeOutput();
    }

    /// <summary>Frames came: what they say of the answer.</summary>
    /// <param name="frames">Any part of them.</param>
    /// <param name="reply">What the server is to be told.</param>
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
                _came.Append(met.Kind == Http2EventKind.Answer ? Lines(new StoredHeaders(met.Bytes)) : met.Bytes);
                _connection.Take(met.Stream!, met.Kind == Http2EventKind.Data ? met.Bytes.Length : 0);
            }
        }

        _unread = input.ToArray();
        byte[] text = _came.Bytes.ToArray();
        _came.Clear();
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
