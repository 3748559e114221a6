using System.Text;
using Buoy.Http;
using Buoy.Http.Http2;
using CsCheck;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>Requests are decoded, answers become frames, and damage does no harm.</summary>
public sealed class MessageTests
{
    /// <summary>One for each connection: samples run side by side.</summary>
    private static Http2Scratch Tools => new(new Http2Limits { Block = 20_000 });

    /// <summary>A packed request as an HTTP/1.1 server gets it.</summary>
    internal static unsafe string LinesOf(ReadOnlySpan<byte> request)
    {
        fixed (byte* lines = new byte[request.Length])
        {
            var w = new HeaderWriter(lines);
            w.Request(new StoredHeaders(request));
            return Encoding.Latin1.GetString(lines, w.Length);
        }
    }

    private static Http2Connection Connect(FrameText text, params string[] lines)
    {
        var connection = new Http2Connection(Tools, static () => new Http2Stream(), 1, 0);
        ReadOnlySpan<byte> begin =
            [.. Http2Connection.Preface, .. text.Write("SETTINGS"), .. lines.SelectMany(text.Write)];
        while (connection.Next(ref begin, 0).Kind != Http2EventKind.None)
        {
        }

        connection.Output.Clear();
        return connection;
    }

    [Theory]
    [InlineData("be", 5, false)] // Merely too long: it gets its 400.
    [InlineData("be", 8000, true)]
    [InlineData("7e00", 8000, true)]
    public void Field_OfTheTable_NamedAgainAndAgain_EndsTheConnection(string field, int times, bool ends)
    {
        var text = new FrameText();
        var connection = Connect(text);
        byte[] block =
        [
            0x82, 0x86, 0x84, 0x40, 0x7f, 0xa1, 0x1e, .. Enumerable.Repeat((byte)'x', 4000), 0,
            .. Convert.FromHexString(string.Concat(Enumerable.Repeat(field, times / field.Length * 2))),
        ];
        ReadOnlySpan<byte> input =
            FrameText.Frame(FrameType.Headers, FrameFlags.EndHeaders | FrameFlags.EndStream, 1, block);
        Assert.Equal(ends ? Http2EventKind.Failed : Http2EventKind.Request, connection.Next(ref input, 0).Kind);
        var output = connection.Output.Bytes;
        Assert.Equal(ends ? ["GOAWAY ENHANCE_YOUR_CALM"] : [], FrameText.Read(ref output));
    }

    [Theory]
    [InlineData("END_STREAM get x-a=b", "GET http://a.test/ HTTP/1.1|host: a.test|x-a: b||")]
    [InlineData("END_STREAM get -:authority host=b.test", "GET http://b.test/ HTTP/1.1|host: b.test||")]
    [InlineData("END_STREAM get host=b.test", "GET http://a.test/ HTTP/1.1|host: a.test||")]
    [InlineData("END_STREAM get -:authority", "GET / HTTP/1.1||")]
    [InlineData(
        "END_STREAM get cookie=a cookie=b x-a=b", "GET http://a.test/ HTTP/1.1|host: a.test|x-a: b|cookie: a; b||")]
    [InlineData("post", "POST http://a.test/ HTTP/1.1|host: a.test||")]
    [InlineData("post content-length=5", "POST http://a.test/ HTTP/1.1|host: a.test|content-length: 5||")]
    [InlineData("END_STREAM :method=OPTIONS :scheme=https :path=*", "OPTIONS * HTTP/1.1||")]
    [InlineData(":method=CONNECT :authority=a.test:443", "CONNECT a.test:443 HTTP/1.1|host: a.test:443||")]
    [InlineData(
        "get -:method :method=CONNECT :protocol=websocket sec-websocket-version=13",
        "GET http://a.test/ HTTP/1.1|host: a.test|sec-websocket-version: 13|connection: upgrade|upgrade: websocket"
        + "|sec-websocket-key: AgAAAAAAAAAq+JT+cvNuPA==||")]
    public void Request_OfAStream_GoesToHttp1AsLines(string fields, string expected)
    {
        var text = new FrameText();
        var connection = Connect(text);
        ReadOnlySpan<byte> input = text.Write($"HEADERS 1 {fields}");
        var met = connection.Next(ref input, 0);
        Assert.Equal(Http2EventKind.Request, met.Kind);
        Assert.Equal(expected, LinesOf(met.Bytes).Replace("\r\n", "|"));
    }

    [Fact]
    public void Request_ThatIsTooLong_HasNoHeaders()
    {
        var text = new FrameText();
        var connection = Connect(text);
        string field = $"x-a={new string('a', 9000)}";
        ReadOnlySpan<byte> input =
            [.. text.Write($"HEADERS 1 OPEN get {field}"), .. text.Write($"CONTINUATION 1 {field}")];
        var met = connection.Next(ref input, 0);
        Assert.Equal(Http2EventKind.Request, met.Kind);
        Assert.True(met.Bytes.IsEmpty);
    }

    /// <summary>What an answer in HTTP/1.1 becomes, in whatever pieces it is written.</summary>
    [Theory]
    [InlineData("GET", "HTTP/1.1 200 OK|Content-Length: 5|Connection: close||hello", "200 content-length=5 +hello.")]
    [InlineData("GET", "HTTP/1.1 200 OK|content-length: 0||", "200 content-length=0.")]
    [InlineData("HEAD", "HTTP/1.1 200 OK|content-length: 5||", "200 content-length=5.")]
    [InlineData("GET", "HTTP/1.1 304 Not Modified|etag: x||", "304 etag=x.")]
    [InlineData("GET", "HTTP/1.1 100 Continue||HTTP/1.1 204 None|x: y||", "100 204 x=y.")]
    [InlineData("GET", "HTTP/1.1 200 OK|x: y||until the end", "200 x=y +until the end .")]
    [InlineData(
        "GET", "HTTP/1.1 200 OK|transfer-encoding: chunked||5|hello|6| world|0||", "200 +hello world .")]
    [InlineData(
        "GET", "HTTP/1.1 200 OK|transfer-encoding: chunked||5|hello|0|grpc-status: 0|x: y||",
        "200 +hello grpc-status=0 x=y.")]
    [InlineData("CONNECT", "HTTP/1.1 200 OK||bytes", "200 +bytes .")]
    public void Answer_InHttp1_IsOneOfFrames(string method, string answer, string expected)
    {
        byte[] data = Encoding.Latin1.GetBytes(answer.Replace("|", "\r\n"));
        int head = data.AsSpan().LastIndexOf("\r\n\r\n"u8);
        head = answer.Contains("chunked") ? data.AsSpan().IndexOf("\r\n\r\n"u8) : head;
        Gen.Int[1, 7].Array[1, 20].SampleFixed(cuts =>
        {
            var text = new FrameText();
            var connection = Connect(
                text, method == "CONNECT" ? "HEADERS 1 :method=CONNECT :authority=a:1"
                    : $"HEADERS 1 END_STREAM get -:method :method={method}");
            var stream = connection.Streams[0];
            var writer = default(MessageWriter);
            var frames = new Http2Frames(connection, stream);
            byte[] scratch = new byte[1000];
            int first = Math.Min(data.Length, head + 4 + cuts[0] - 1);
            Assert.Equal(first, writer.Take(frames, data.AsSpan(0, first), 1000, scratch));
            for (int at = first, i = 0; at < data.Length; i++)
            {
                int length = Math.Min(cuts[i % cuts.Length], data.Length - at);
                Assert.Equal(length, writer.Take(frames, data.AsSpan(at, length), 1000, scratch));
                at += length;
            }

            writer.End(frames, scratch);
            Assert.True(stream.LocalEnded);
            Assert.Equal(expected, Tell(connection.Output.Bytes));
        });
    }

    /// <summary>Fields, "+" before a body, "." where the stream ends.</summary>
    private static string Tell(ReadOnlySpan<byte> output)
    {
        var told = new StringBuilder();
        var decoder = new HpackDecoder();
        bool body = false;
        while (!output.IsEmpty)
        {
            var frame = FrameHeader.Read(output);
            var payload = output.Slice(FrameHeader.Size, frame.Length);
            output = output[(FrameHeader.Size + frame.Length)..];
            if (frame.Type == FrameType.Data)
            {
                told.Append(body || payload.IsEmpty ? "" : " +").Append(HpackWriter.Latin(payload));
                told.Append(payload.IsEmpty ? " " : "");
                body = true;
            }
            else
            {
                told.Append(told.Length == 0 ? "" : " ").Append(
                    HpackTests.Read(decoder, payload)!.Replace(":status: ", "").Replace(": ", "=").Replace('|', ' '));
            }

            told.Append(frame.Has(FrameFlags.EndStream) ? "." : "");
        }

        return told.ToString();
    }

    [Fact]
    public void Answer_WithoutRoom_WaitsForTheWindow()
    {
        var text = new FrameText();
        var connection = Connect(text, "SETTINGS INITIAL_WINDOW_SIZE=3", "HEADERS 1 END_STREAM get");
        var stream = connection.Streams[0];
        var writer = default(MessageWriter);
        var frames = new Http2Frames(connection, stream);
        var answer = "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello"u8;
        int taken = writer.Take(frames, answer, 1000, new byte[100]);
        Assert.Equal(answer.Length - 2, taken);
        Assert.Equal(0, writer.Take(frames, answer[taken..], 1000, new byte[100]));

        // Smaller windows make it negative (6.9.2).
        ReadOnlySpan<byte> input =
            [.. text.Write("SETTINGS INITIAL_WINDOW_SIZE=0"), .. text.Write("WINDOW_UPDATE 1 4")];
        Assert.Equal(Http2EventKind.Room, connection.Next(ref input, 0).Kind);
        Assert.Equal(1, stream.SendWindow);
        Assert.Equal(1, writer.Take(frames, answer[taken..], 1000, new byte[100]));
        Assert.False(stream.LocalEnded);
    }

    /// <summary>
    /// A client that keeps its window full gets a larger one where its server takes all, else it does not.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Window_OfAnUpload_GrowsWithItsServer(bool fast)
    {
        var text = new FrameText();
        var connection = Connect(text, "SETTINGS ACK", "HEADERS 1 post");
        var stream = connection.Streams[0];
        for (int i = 0; i < (fast ? 200 : 40); i++)
        {
            ReadOnlySpan<byte> input = text.Write($"DATA 1 zeros={Math.Min(16384, stream.ReceiveWindow)}");
            var met = connection.Next(ref input, 0);
            Assert.Equal(Http2EventKind.Data, met.Kind);
            connection.Take(stream, fast ? met.Bytes.Length : met.Bytes.Length / 2);
        }

        Assert.Equal(fast ? 1536 * 1024 : 16384, stream.Window);
        Assert.InRange(stream.Untaken + stream.ReceiveWindow, 0, stream.Window);
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(16000)]
    [InlineData(65000)]
    public void Window_OfAnUploadThatComesInBursts_Grows(int takenAtOnce)
    {
        var text = new FrameText();
        var connection = Connect(text, "SETTINGS ACK", "HEADERS 1 post");
        var stream = connection.Streams[0];
        for (int roundTrip = 0; roundTrip < 9; roundTrip++)
        {
            while (stream.ReceiveWindow > 0)
            {
                ReadOnlySpan<byte> input = text.Write($"DATA 1 zeros={Math.Min(16384, stream.ReceiveWindow)}");
                Assert.Equal(Http2EventKind.Data, connection.Next(ref input, 0).Kind);
            }

            while (stream.Untaken > 0)
            {
                connection.Take(stream, Math.Min(takenAtOnce, stream.Untaken));
            }
        }

        Assert.Equal(1536 * 1024, stream.Window);
    }

    [Fact]
    public void Client_ThatIsAskedToLeave_IsServedUntilItHasReadThat()
    {
        var text = new FrameText();
        var connection = Connect(text, "HEADERS 1 END_STREAM get");
        connection.BeginLeaving();
        ReadOnlySpan<byte> input = [.. text.Write("HEADERS 3 END_STREAM get"), .. text.Write("PING farewell ACK"),
            .. text.Write("HEADERS 5 END_STREAM get")];
        Assert.Equal(Http2EventKind.Request, connection.Next(ref input, 0).Kind);
        Assert.Equal(Http2EventKind.None, connection.Next(ref input, 0).Kind);
        Assert.Equal([1, 3], connection.Streams.Select(s => s.Id));
        var output = connection.Output.Bytes;
        Assert.Equal(["GOAWAY NO_ERROR", "PING farewell", "GOAWAY NO_ERROR"], FrameText.Read(ref output));
    }

    private static readonly string[] Frames =
    [
        "HEADERS 1 post", "HEADERS 3 END_STREAM get x-a=b", "HEADERS 5 OPEN get", "CONTINUATION 5 x=y",
        "DATA 1 \"hello\"", "DATA 1 END_STREAM PADDED=4 \"x\"", "RST_STREAM 3 CANCEL", "SETTINGS INITIAL_WINDOW_SIZE=9",
        "WINDOW_UPDATE 0 9", "WINDOW_UPDATE 1 70000", "PING 12345678", "PRIORITY 7 1", "HEADERS 1 END_STREAM x=y",
        "HEADERS 7 get -:method :method=CONNECT :protocol=websocket", "GOAWAY 0", "FRAME 30 1 1 hex=00",
    ];

    /// <summary>
    /// Frames in any order with any damage, cut anywhere: one verdict, whatever the cuts, and no crash.
    /// </summary>
    [Fact]
    public void Frames_OfAnyKindAndDamage_HaveOneVerdictHoweverTheyAreCut() =>
        Gen.Select(Gen.Int[0, Frames.Length - 1].Array[1, 12], Gen.Select(Gen.Int[0, 500], Gen.Byte).Array[0, 4],
            Gen.Int[1, 60]).SampleFixed((which, damage, cut) =>
        {
            var text = new FrameText();
            byte[] data = [.. Http2Connection.Preface, .. text.Write("SETTINGS"),
                .. which.SelectMany(w => text.Write(Frames[w]))];
            foreach (var (at, value) in damage)
            {
                data[(Http2Connection.Preface.Length + 9 + at) % data.Length] = value;
            }

            Assert.Equal(Play(data, data.Length), Play(data, cut));
        }, iterations: 20_000);

    private static string Play(byte[] data, int cut)
    {
        var connection = new Http2Connection(Tools, static () => new Http2Stream(), 1, 0);
        var events = new StringBuilder();
        int start = 0;
        for (int end = 0; end < data.Length && !connection.IsOver;)
        {
            end = Math.Min(data.Length, end + cut);
            ReadOnlySpan<byte> input = data.AsSpan(start, end - start);
            while (connection.Next(ref input, 0) is { Kind: not Http2EventKind.None } met)
            {
                events.Append($"{met.Kind} {met.Stream?.Id} {Convert.ToHexString(met.Bytes)}\n");
                Assert.True(
                    met.Kind != Http2EventKind.Request || new StoredHeaders(met.Bytes).Length == met.Bytes.Length);
                if (met.Kind == Http2EventKind.Failed)
                {
                    break;
                }
            }

            start = end - input.Length;
        }

        Assert.True(connection.Streams.Count <= 100);
        return $"{events}{Convert.ToHexString(connection.Output.Bytes)}";
    }
}
