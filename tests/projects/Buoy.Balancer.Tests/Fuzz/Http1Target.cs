using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Buoy.Balancer.Tests.Engine.Http2;
using Buoy.Http;
using Buoy.Http.Http2;
using static Buoy.Balancer.Tests.Engine.Http2.HpackWriter;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// An HTTP/1 message behind one byte: bit 0 = a response, bit 1 = relaxed. It means the same in any pieces. What is
/// passed on can be read in one way only, and has the same body in HTTP/1.1 and in HTTP/2.
/// </summary>
internal sealed unsafe partial class Http1Target : IFuzzTarget
{
    private static readonly string[] Starts =
    [
        "\0POST / HTTP/1.1", "\0GET http://a.test:80/x HTTP/1.0", "\0CONNECT a.test:443 HTTP/1.1",
        "\u0002PUT /\u00e4 HTTP/1.1", "\u0001HTTP/1.1 200 OK", "\u0001HTTP/1.1 101", "\u0003RTSP/1.0 200 OK",
    ];

    private static readonly string[] Ends =
    [
        "host: a.test\r\n\r\n", "Content-Length: 5\r\n\r\nhello",
        "Transfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\n\r\n",
        "transfer-encoding: chunked\n\n0a ;x=y\n0123456789\n00\nContent-Length: 1\nX: a\n b\n\n",
    ];

    private static readonly string[] Lines =
    [
        "host: a.test", "Host: a.test:80", "content-length: 5", "content-length: 5, 05", "transfer-encoding: chunked",
        "transfer-encoding: gzip, chunked", "connection: close, upgrade", "connection: keep-alive", "te: x, trailers",
        "upgrade: websocket", "sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==", "sec-websocket-accept: a",
        "authorization: NTLM a", "www-authenticate: Basic, Negotiate", "x:", " folded", "", "0", "1\r\na",
    ];

    private readonly HttpHead _head = new();
    private readonly Http2Scratch _tools = new(new Http2Limits());
    private readonly byte[] _scratch = new byte[1 << 18];

    /// <param name="Data">The body without its framing; null = the message is not whole.</param>
    /// <param name="Length">Bytes of the input that belong to the message.</param>
    private sealed record Message(string Head, string? Body, string? Data, int Length);

    public IEnumerable<byte[]> Examples() =>
        Starts.SelectMany(start => Ends.Select(end => Encoding.Latin1.GetBytes($"{start}\r\n{end}")));

    public byte[] Grow(byte[] input, Random random)
    {
        int from = random.Next(input.Length), at = from + input.AsSpan(from).IndexOf((byte)'\n') + 1;
        return [.. input[..at], .. Encoding.ASCII.GetBytes(Lines[random.Next(Lines.Length)] + "\r\n"), .. input[at..]];
    }

    public void Check(byte[] input)
    {
        if (input is not [var manner, .. var bytes])
        {
            return;
        }

        bool request = (manner & 1) == 0;
        _head.Relaxed = (manner & 2) != 0;
        var pieced = Read(bytes, 1 + (bytes.Length / 7), request);
        var whole = Read(bytes, bytes.Length, request);
        Assert.True((whole?.Head, whole?.Data, whole?.Length) == (pieced?.Head, pieced?.Data, pieced?.Length),
            $"in one piece: {whole}\nin several: {pieced}");
        if (whole is null)
        {
            return;
        }

        RequireOneReading(whole.Head);
        bool hasBody = request ? !whole.Head.StartsWith("CONNECT ", StringComparison.Ordinal)
            : _head.Status is >= 200 and not (204 or 304);
        if (whole.Data is not null && hasBody && !_head.Relaxed)
        {
            Assert.Equal(whole.Data, DataInFrames(whole, request));
        }
    }

    /// <summary>As the engine does: it parses in place, again with each piece. Null = no header section.</summary>
    private Message? Read(byte[] bytes, int piece, bool request)
    {
        int room = BodyTracker.SpaceFor(bytes.Length);
        var written = new Span<byte>(Guarded.Room(room), room);
        fixed (byte* into = written)
        {
            byte* p = null;
            var result = ParseResult.Incomplete;
            for (int came = 0; result == ParseResult.Incomplete && came < bytes.Length;)
            {
                int more = Math.Min(piece, bytes.Length - came);
                p = Guarded.Pointer([.. new Span<byte>(p, came), .. bytes.AsSpan(came, more)]);
                came += more;
                result = request ? _head.ParseRequest(p, came) : _head.ParseResponse(p, came);
            }

            if (result != ParseResult.Complete)
            {
                return null;
            }

            var w = new HeaderWriter(into);
            var second = new ReadOnlySpan<byte>(p + _head.Target, _head.TargetLength);
            if (request)
            {
                w.RequestLine(new(p + _head.Method, _head.MethodLength), second, _head.VersionIn(p));
            }
            else
            {
                w.StatusLine(_head.VersionIn(p), _head.Status, second);
            }

            w.Fields(_head, p);
            w.End();
            return WithBody(Latin(written[..w.Length]), bytes, piece, request, written);
        }
    }

    private Message WithBody(string head, byte[] bytes, int piece, bool request, Span<byte> room)
    {
        var (tracker, body, at) = (request ? _head.RequestBody : _head.ResponseBody, new StringBuilder(), _head.Length);
        fixed (byte* p = Guarded.Copy(bytes), into = room)
        {
            while (at < bytes.Length && !tracker.Done)
            {
                int length = Math.Min(piece, bytes.Length - at), used = tracker.Advance(p + at, length), made = used;
                byte* data = p + at;
                if (used == BodyTracker.Unusual)
                {
                    used = tracker.Rewrite(p + at, length, data = into, out made);
                    Assert.True(made <= BodyTracker.SpaceFor(length), "a rewritten body exceeds its room");
                }

                if (used < 0)
                {
                    break;
                }

                body.Append(Latin(new(data, made)));
                at += used;
            }
        }

        string text = body.ToString();
        return tracker.Done ? new(head, text, _head.Chunked ? Unchunked(text) : text, at) : new(head, null, null, 0);
    }

    /// <summary>RFC 9112, 7.1, without extensions and without any leniency.</summary>
    private static string Unchunked(string body)
    {
        var data = new StringBuilder();
        for (int at = 0; ;)
        {
            int end = body.IndexOf("\r\n", at, StringComparison.Ordinal);
            int size = int.Parse(body.AsSpan(at..end), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
            if (size == 0)
            {
                Assert.Matches(Trailers(), body[(end + 2)..]);
                return data.ToString();
            }

            data.Append(body, end + 2, size);
            at = end + size + 4;
            Assert.True(body.AsSpan(at - 2, 2) is "\r\n", "a chunk has no line end");
        }
    }

    private void RequireOneReading(string head)
    {
        Assert.Matches(_head.Relaxed ? WholeLines() : StrictLines(), head);
        string[] framing = [.. FramingField().Matches(head).Select(match => match.Groups[1].Value)];
        Assert.Equal(_head.Chunked || _head.ContentLength >= 0 ? 1 : 0, framing.Length);
        Assert.True(framing is not [var value] || (_head.Chunked
            ? value.Equals("chunked", StringComparison.OrdinalIgnoreCase)
            : long.Parse(value, NumberStyles.None, CultureInfo.InvariantCulture) == _head.ContentLength),
            "a peer would see another end");
    }

    private string DataInFrames(Message message, bool request)
    {
        var connection = new Http2Connection(_tools, static () => new Http2Stream(), 1, 0, client: request);
        var stream = new Http2Stream();
        if (!request)
        {
            // GET / over http, with the authority "a".
            ReadOnlySpan<byte> asked = (byte[])
            [
                .. Http2Connection.Preface, .. FrameText.Frame(FrameType.Settings, 0, 0, []),
                .. FrameText.Frame(FrameType.Headers, (FrameFlags)5, 1, [0x82, 0x86, 0x84, 1, 1, 97]),
            ];
            while ((stream = connection.Next(ref asked, 0).Stream) is null)
            {
                Assert.False(asked.IsEmpty, "the request opened no stream");
            }
        }

        byte[] all = Encoding.Latin1.GetBytes(message.Head + message.Body);
        Assert.Equal(all.Length, default(MessageWriter).Take(
            new Http2Frames(connection, stream), all, int.MaxValue, _scratch));
        Assert.True(stream.LocalEnded, "the stream does not end with the message");
        var data = new StringBuilder();
        for (var output = connection.Output.Bytes[(request ? Http2Connection.Preface.Length : 0)..]; !output.IsEmpty;)
        {
            var frame = FrameHeader.Read(output);
            data.Append(frame.Type == FrameType.Data ? Latin(output.Slice(FrameHeader.Size, frame.Length)) : "");
            output = output[(FrameHeader.Size + frame.Length)..];
        }

        connection.Output.Clear();
        return data.ToString();
    }

    [GeneratedRegex(@"\A([!-~]+ [!-~]+ HTTP/\d\.\d|HTTP/\d\.\d \d{3} [^\0\r\n]*)\r\n"
        + @"([-!#-'*+.0-9^-z|~]+: [^\0\r\n]*\r\n)*\r\n\z")]
    private static partial Regex StrictLines();

    [GeneratedRegex(@"\A([^ \t\r\n][^\n]*\r\n)+\r\n\z")]
    private static partial Regex WholeLines();

    [GeneratedRegex(@"\A((?!content-length:)[!-9;-@\[-~]+: [^\0\r\n]*\r\n)*\r\n\z")]
    private static partial Regex Trailers();

    [GeneratedRegex(@"\n(?:content-length|transfer-encoding): ([^\r]*)")]
    private static partial Regex FramingField();
}
