using System.Text;
using Buoy.Balancer.Tests.Engine.Http2;
using Buoy.Http;
using Buoy.Http.Http2;
using static Buoy.Balancer.Tests.Engine.Http2.HpackWriter;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// What a client or a server sends on an HTTP/2 connection, behind one byte of <see cref="Manner"/>. It means the same
/// in any pieces; a stream is one HTTP/1.1 message, never more; streams and answers are bounded.
/// </summary>
internal sealed unsafe class FrameTarget : IFuzzTarget
{
    [Flags]
    private enum Manner : byte
    {
        Client = 1,
        Narrow = 2,
        Answers = 4,
        Reads = 8,
        Leaves = 16,
        Cancels = 32,
    }

    private static readonly string[] Requests =
    [
        "GET / HTTP/1.1\r\nhost: a\r\n\r\n", "HEAD / HTTP/1.1\r\nhost: a\r\n\r\n",
        "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 9\r\n\r\nhalf",
    ];

    private readonly Http2Scratch _usual = new(new Http2Limits());
    private readonly Http2Scratch _narrow = new(new Http2Limits
    {
        Streams = 3, StreamWindow = 16, Head = 256, Block = 16384, Continuations = 3, Idle = 8, WebSockets = false,
    });

    private readonly HttpHead _head = new();

    private sealed class Message : Http2Stream
    {
        /// <summary>Bytes of a body that HTTP/1.1's reader awaits; null = any.</summary>
        public long? Awaited { get; set; }
    }

    public IEnumerable<byte[]> Examples() =>
        ProtocolCase.All().Select(c => Example(c, Manner.Answers | Manner.Reads))
            .Concat(ProtocolCase.All("answers.txt").Select(c => Example(c, Manner.Client | Manner.Reads)))
            .Where(e => e.Length < 2000);

    private static byte[] Example(ProtocolCase one, Manner manner) =>
        [(byte)manner, .. one.Sent.Prepend("SETTINGS").SelectMany(new FrameText().Write)];

    public byte[] Grow(byte[] input, Random random)
    {
        int at = Math.Min(1, input.Length);
        while (at + FrameHeader.Size <= input.Length && random.Next(6) > 0)
        {
            at = Math.Min(input.Length, at + FrameHeader.Size + FrameHeader.Read(input.AsSpan(at)).Length);
        }

        var type = (FrameType)random.Next(random.Next(2) == 0 ? 2 : 11);
        byte[] number = [.. BitConverter.GetBytes((1 << random.Next(32)) - random.Next(2)).Reverse()];
        byte[] payload = type switch
        {
            FrameType.Headers or FrameType.Continuation => Fields.Block(random),
            FrameType.Settings => [0, (byte)random.Next(10), .. number],
            FrameType.RstStream or FrameType.WindowUpdate => number,
            FrameType.GoAway => [.. number, 0, 0, 0, 0],
            FrameType.Ping => [.. "farewell"u8],
            _ => new byte[random.Next(2) == 0 ? 5 : random.Next(1 << random.Next(15))],
        };
        int stream = type is FrameType.Settings or FrameType.Ping or FrameType.GoAway ? 0 : 1 + (2 * random.Next(5));
        var flags = (FrameFlags)(random.Next(4) == 0 ? random.Next(64) : 4 + random.Next(2));
        return [.. input[..at], .. FrameText.Frame(type, flags, stream, payload), .. input[at..]];
    }

    public void Check(byte[] input)
    {
        if (input is [var first, .. var frames])
        {
            var manner = (Manner)first;
            byte[] all = manner.HasFlag(Manner.Client) ? frames : [.. Http2Connection.Preface, .. frames];
            Assert.Equal(Play(manner, all, all.Length), Play(manner, all, 1 + (all.Length / 13)));
        }
    }

    /// <summary>All that happens, as a text.</summary>
    private string Play(Manner manner, byte[] all, int piece)
    {
        var tools = manner.HasFlag(Manner.Narrow) ? _narrow : _usual;
        var connection = new Http2Connection(tools, static () => new Message(), 1, 0, manner.HasFlag(Manner.Client));
        foreach (string request in connection.IsClient ? Requests : [])
        {
            Send(connection, new Message(), request);
        }

        var story = new StringBuilder();
        for (int read = 0, came = 0; came < all.Length && !connection.IsOver;)
        {
            came = Math.Min(all.Length, came + piece);
            ReadOnlySpan<byte> rest = Guarded.Next(all.AsSpan(read..came));
            while (!connection.IsOver && connection.Next(ref rest, 0) is { Kind: not Http2EventKind.None } met)
            {
                story.Append($"{met.Kind} {met.Stream?.Id} {met.Ended} {Latin(met.Bytes)}\n");
                Judge(met);
                Serve(connection, met, manner);
                Assert.True(connection.Streams.Count <= tools.Limits.Streams, "too many streams are open");
                Assert.True(connection.IsOver || connection.SendWindow is >= 0 and <= int.MaxValue, "a wrong window");
            }

            read = came - rest.Length;
            Assert.True(connection.IsOver || rest.Length < FrameHeader.Size + 16384, "more than a frame is held");
        }

        var output = connection.Output.Bytes[(connection.IsClient ? Http2Connection.Preface.Length : 0)..];
        Assert.True(output.Length <= 400 + (8 * all.Length), "few bytes make us send many");
        story.Append(Latin(output));
        while (!output.IsEmpty)
        {
            // It throws where a frame is not whole.
            output = output[(FrameHeader.Size + FrameHeader.Read(output).Length)..];
        }

        connection.Output.Clear();
        return story.ToString();
    }

    private void Send(Http2Connection connection, Http2Stream stream, string message) =>
        default(MessageWriter).Take(
            new Http2Frames(connection, stream), Encoding.ASCII.GetBytes(message), 100, _usual.Scratch);

    private void Serve(Http2Connection connection, Http2Event met, Manner manner)
    {
        if (met.Kind == Http2EventKind.Data && manner.HasFlag(Manner.Reads))
        {
            connection.Take(met.Stream!, met.Bytes.Length);
        }

        if (met.Kind == Http2EventKind.Request && manner.HasFlag(Manner.Answers))
        {
            Send(connection, met.Stream!, "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok");
        }

        if (met.Kind is Http2EventKind.Request or Http2EventKind.Answer && manner.HasFlag(Manner.Cancels))
        {
            connection.Leave(met.Stream!, ErrorCode.Cancel);
        }

        if (met.Kind == Http2EventKind.Request && manner.HasFlag(Manner.Leaves))
        {
            connection.BeginLeaving();
        }
    }

    /// <summary>The engine must see a message end where its stream does.</summary>
    private void Judge(Http2Event met)
    {
        var message = (Message)met.Stream!;
        switch (met.Kind)
        {
            case Http2EventKind.Request or Http2EventKind.Answer:
                message.Awaited = BodyOf(met.Bytes.ToArray(), message, met.Kind == Http2EventKind.Request);
                break;
            case Http2EventKind.Data:
                message.Awaited -= met.Bytes.Length;
                break;
            case Http2EventKind.Trailers:
                Assert.Matches(
                    @"\A([^\0- :]+:[^\0\r\n]*\r\n)*\z", Http2Backend.LinesOf(new FieldReader(met.Bytes, packed: true)));
                break;
            default:
                return;
        }

        Assert.False(message.Awaited < 0 || (met.Ended && message.Awaited > 0), "a body is not as its head says");
    }

    /// <summary>An HTTP/1.1 peer must read the fields that were checked here, and no others.</summary>
    private void RequireSameInLines(byte* packed, bool request)
    {
        fixed (byte* lines = new Span<byte>(Guarded.Room(_head.Length), _head.Length))
        {
            var w = new HeaderWriter(lines);
            if (request)
            {
                w.RequestLine(
                    new(packed + _head.Method, _head.MethodLength), new(packed + _head.Target, _head.TargetLength),
                    _head.VersionIn(packed));
            }
            else
            {
                w.StatusLine(_head.VersionIn(packed), _head.Status, default);
            }

            w.Fields(_head, packed);
            w.End();
            var result = request ? _peer.ParseRequest(lines, w.Length) : _peer.ParseResponse(lines, w.Length);
            Assert.Equal(
                (ParseResult.Complete, w.Length, _head.MethodLength, _head.ContentLength,
                    _head.Fields.Take(_head.Count).Count(static f => f.Known != KnownField.Dropped)),
                (result, _peer.Length, _peer.MethodLength, _peer.ContentLength, _peer.Count));
        }
    }

    /// <summary>Lenient, because HTTP/2 allows UTF-8 in a target.</summary>
    private readonly HttpHead _peer = new() { Relaxed = true };

    private long? BodyOf(byte[] head, Message message, bool request)
    {
        fixed (byte* p = Guarded.Copy(head))
        {
            var result = request
                ? _head.ReadRequest(p, head.Length, Framing.Open) : _head.ReadResponse(p, head.Length, Framing.Open);
            if (result != ParseResult.Complete)
            {
                return null;
            }

            RequireSameInLines(p, request);
        }

        Assert.True(_head.Length == head.Length, "something follows the head");
        Assert.False(_head.Chunked, "a field frames the body");
        return message.IsConnect || message.IsUpgrade ? null
            : !request && (message.IsHead || _head.Status is < 200 or 204 or 304) ? 0
            : _head.IsUnsized ? null : _head.ContentLength;
    }
}
