using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>What came on one stream.</summary>
internal sealed class Http2Answer
{
    /// <summary>One text for each HEADERS: fields with "|" between them.</summary>
    public List<string> Heads { get; } = [];

    public MemoryStream Body { get; } = new();

    public bool Ended { get; set; }

    /// <summary>
    /// What the balancer still takes of the request's body, before it said anything: as its settings have it.
    /// </summary>
    public long Window { get; set; } = new Http2Limits().StreamWindow;

    public ErrorCode? Reset { get; set; }

    public string Text => Encoding.Latin1.GetString(Body.ToArray());
}

/// <summary>
/// A client over a socket that sends frames as <see cref="FrameText"/> writes them, whatever the rules say.
/// </summary>
internal sealed class Http2Client : IDisposable
{
    private readonly Socket _socket;
    private readonly FrameText _text = new();
    private readonly HpackDecoder _decoder = new();
    private readonly Dictionary<int, Http2Answer> _answers = [];

    /// <summary>What the balancer still takes of all bodies.</summary>
    private long _window = ReceiveWindows.First;

    /// <summary>Bytes of bodies are told as taken at once.</summary>
    public bool Takes { get; set; } = true;

    /// <summary>RST_STREAM, GOAWAY and PING, in order.</summary>
    public List<string> Said { get; } = [];

    public bool IsClosed { get; private set; }

    /// <param name="socket">Its connection.</param>
    /// <param name="settings">Of its first frame; null = nothing is sent.</param>
    public Http2Client(Socket socket, params string[]? settings)
    {
        _socket = socket;
        if (settings is null)
        {
            return;
        }

        _socket.Send([.. Http2Connection.Preface, .. _text.Write($"SETTINGS {string.Join(' ', settings)}"),
            .. _text.Write("SETTINGS ACK")]);
    }

    public Http2Client Send(params string[] lines)
    {
        _socket.Send([.. lines.SelectMany(_text.Write)]);
        return this;
    }

    /// <summary>Sends a body as fast as the balancer takes it.</summary>
    public void SendBody(int stream, ReadOnlySpan<byte> body)
    {
        while (!body.IsEmpty)
        {
            int room = (int)Math.Min(Math.Min(body.Length, 10_000), Math.Min(_window, this[stream].Window));
            if (room == 0)
            {
                ReadFrame();
                continue;
            }

            _socket.Send(FrameText.Frame(FrameType.Data, FrameFlags.None, stream, body[..room]));
            body = body[room..];
            _window -= room;
            this[stream].Window -= room;
        }
    }

    /// <summary>Waits for the next of <see cref="Said"/>.</summary>
    public string NextSaid()
    {
        int had = Said.Count;
        ReadUntil(() => Said.Count > had);
        return Said[had];
    }

    public Http2Answer this[int stream] =>
        _answers.TryGetValue(stream, out var a) ? a : _answers[stream] = new Http2Answer();

    /// <summary>Reads until the answer to a stream is whole, or it was reset.</summary>
    public Http2Answer Answer(int stream)
    {
        ReadUntil(() => this[stream].Ended || this[stream].Reset is not null);
        return this[stream];
    }

    /// <summary>Reads frames until then, or until the connection ends.</summary>
    public void ReadUntil(Func<bool> enough)
    {
        while (!enough() && !IsClosed)
        {
            ReadFrame();
        }

        Assert.True(enough(), $"closed; said: {string.Join(", ", Said)}");
    }

    public void ReadToEnd()
    {
        while (!IsClosed)
        {
            ReadFrame();
        }
    }

    private void ReadFrame()
    {
        byte[] first = new byte[1];
        try
        {
            if (_socket.Receive(first) == 0)
            {
                IsClosed = true;
                return;
            }
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            IsClosed = true;
            return;
        }

        byte[] head = [.. first, .. Harness.ReadExactly(_socket, FrameHeader.Size - 1)];
        var frame = FrameHeader.Read(head);
        byte[] payload = Harness.ReadExactly(_socket, frame.Length);
        Take(frame, payload);
        ReadOnlySpan<byte> whole = [.. head, .. payload];
        Said.AddRange(FrameText.Read(ref whole));
    }

    private void Take(FrameHeader frame, byte[] payload)
    {
        switch (frame.Type)
        {
            case FrameType.Headers:
                this[frame.Stream].Heads.Add(HpackTests.Read(_decoder, payload)!);
                this[frame.Stream].Ended = frame.Has(FrameFlags.EndStream);
                break;
            case FrameType.Data:
                this[frame.Stream].Body.Write(payload);
                this[frame.Stream].Ended = frame.Has(FrameFlags.EndStream);
                if (Takes && payload.Length > 0)
                {
                    Send($"WINDOW_UPDATE 0 {payload.Length}", $"WINDOW_UPDATE {frame.Stream} {payload.Length}");
                }

                break;
            case FrameType.WindowUpdate when frame.Stream == 0:
                _window += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
            case FrameType.WindowUpdate:
                this[frame.Stream].Window += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
            case FrameType.RstStream:
                this[frame.Stream].Reset = (ErrorCode)payload[3];
                break;
        }
    }

    public void Dispose() => _socket.Dispose();
}
