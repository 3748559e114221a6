using Buoy.Balancer.Tests.Engine.Http2;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>Made-up field blocks, of names and values that mean something to a proxy.</summary>
internal static class Fields
{
    private static readonly string[] Names =
    [
        ":method", ":scheme", ":path", ":authority", ":status", ":protocol", "host", "cookie", "content-length",
        "transfer-encoding", "te", "connection", "upgrade", "sec-websocket-key", "expect", "x", "X", "",
    ];

    private static readonly string[] Values =
    [
        "", "0", "5", "5, 5", "-1", "99999999999999999999", "GET", "HEAD", "CONNECT", "OPTIONS", "*", "/", "/a b",
        "https", "a.test", "a.test:443", "u@a.test", "websocket", "chunked", "trailers", "100", "101", "200", "204",
        "304", " a", "a\r\nb: c", "a=b",
    ];

    private static readonly string[] Beginnings =
    [
        "", ":status=200", ":method=POST :scheme=http :path=/ :authority=a.test", ":method=CONNECT :authority=a:1",
        ":method=CONNECT :protocol=websocket :scheme=https :path=/ :authority=a.test",
    ];

    public static byte[] Block(Random random)
    {
        var writer = new HpackWriter();
        if (random.Next(8) == 0)
        {
            writer.SetSize(random.Next(1 << random.Next(13)));
        }

        foreach (string field in Any(Beginnings).Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            Add(field.Split('=')[0], random.Next(8) == 0 ? Value() : field.Split('=')[1]);
        }

        for (int n = random.Next(4); n > 0; n--)
        {
            Add(Any(Names), Value());
        }

        return writer.TakeBlock();

        string Any(string[] words) => words[random.Next(words.Length)];
        string Value() => random.Next(10) == 0 ? new string('a', random.Next(1 << random.Next(13))) : Any(Values);
        void Add(string name, string value) => writer.Add(name, value, (FieldForm)random.Next(4), random.Next(4) == 0);
    }
}
