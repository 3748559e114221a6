using Buoy.Http;
using Buoy.Http.Http2;
using Buoy.Http.Http3;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// The bytes of a stream, read as a request and as a unidirectional stream. How they are cut changes nothing, and a
/// request that passes has the length that it states and no field that could split an HTTP/1.1 message.
/// </summary>
internal sealed class Http3Target : IFuzzTarget
{
    private readonly RequestReader _reader = new(new Http2Scratch(new Http2Limits { Head = 1024 }));

    public static byte[] Frame(int type, byte[] payload)
    {
        byte[] header = new byte[Http3Frames.MaxHeader];
        return [.. header[..Http3Frames.WriteHeader(header, type, payload.Length)], .. payload];
    }

    public IEnumerable<byte[]> Examples() =>
    [
        .. Enumerable.Range(0, 40).Select(static i => Frame(Http3Frames.Headers, QpackTarget.Section(new Random(i)))),
        [0, 4, 2, 6, 9, 13, 1, 5, 7, 1, 5], [2, 0x20], [3, 0x7f, 0x80, 1],
    ];

    public byte[] Grow(byte[] input, Random random) => [.. input, .. random.Next(3) switch
    {
        0 => Frame(Http3Frames.Headers, QpackTarget.Section(random)),
        1 => Frame(Http3Frames.Data, new byte[random.Next(7)]),
        _ => Frame(random.Next(16), [(byte)random.Next(8)]),
    }];

    public void Check(byte[] input)
    {
        foreach (int size in (int[])[1, 7])
        {
            Assert.True(AsRequest(input, input.Length + 1) == AsRequest(input, size), "the request depends on cuts");
            Assert.True(AsControl(input, input.Length + 1) == AsControl(input, size), "the error depends on cuts");
        }
    }

    public static Http3Error AsControl(byte[] input, int size)
    {
        var (streams, idle) = (new ControlStreams(), 0);
        return input.Chunk(size).Select(p => streams.Read(2, Guarded.Next(p), false, ref idle))
            .FirstOrDefault(static e => e != 0);
    }

    /// <summary>The error, or else the message and the trailers in hex.</summary>
    public (Http3Error Error, string Message) AsRequest(byte[] input, int size)
    {
        int idle = 0;
        _reader.Clear();
        var error = input.Chunk(size).Append([]).Select(p => _reader.Read(Guarded.Next(p), p.Length == 0, ref idle))
            .FirstOrDefault(static e => e != 0);
        if (error != Http3Error.None || _reader.IsTooLong)
        {
            Assert.False(_reader.HasEnded);
            return (error, "");
        }

        var head = new StoredHeaders(_reader.Message.Bytes);
        Assert.True(head.Length + _reader.BodyLength == _reader.Message.Length && _reader.HasEnded);
        Assert.True(_reader.IsConnect || head.Find("content-length"u8) is not [_, ..] stated
            || long.Parse(stated) == _reader.BodyLength);
        for (var fields = head.Fields; fields.Next(out var name, out var value);)
        {
            Assert.False(name.ContainsAny("\r\n\0 :"u8) || value.ContainsAny("\r\n\0"u8));
            Assert.False(name.SequenceEqual("transfer-encoding"u8));
        }

        return (error, $"{Convert.ToHexString(_reader.Message.Bytes)} {Convert.ToHexString(_reader.Trailers.Bytes)}");
    }
}
