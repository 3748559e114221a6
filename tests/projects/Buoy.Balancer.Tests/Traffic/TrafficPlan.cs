using System.Text;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>How a body is framed on the wire.</summary>
internal enum Framing
{
    None,
    Length,
    Chunks,

    /// <summary>Responses only: it ends with the connection.</summary>
    Close,
}

/// <summary>What a server does with a request.</summary>
internal enum Deed
{
    Answer,

    /// <summary>100 (where it was asked for) or 103, then the answer.</summary>
    Interim,

    /// <summary>Closes without a word.</summary>
    Silence,

    /// <summary>Sends what is no HTTP, and closes.</summary>
    Junk,

    /// <summary>Half of the body it announced, then closes.</summary>
    Half,

    /// <summary>The first time it closes without a word, the next time it answers.</summary>
    SecondTime,
}

/// <summary>What a client does once its request is out.</summary>
internal enum Leave
{
    Stays,

    /// <summary>Ends its sending side and reads on.</summary>
    HalfCloses,
}

/// <summary>A server's answer to one request.</summary>
internal sealed record Answer(
    Deed Deed, string StatusLine, IReadOnlyList<string> Fields, Framing Framing, int Size,
    IReadOnlyList<string> Trailers, bool Closes);

/// <summary>One request, with what its server will do.</summary>
internal sealed record Ask(
    int Number, string Method, string Target, string Version, IReadOnlyList<string> Fields, Framing Framing, int Size,
    IReadOnlyList<string> Trailers, bool Expects, int SplitAt, Leave Leave, Answer Answer)
{
    /// <summary>In a target: the number by which server, log and plan find each other.</summary>
    public static string Mark(int number) => $"n={number}.";
}

/// <summary>One client connection after the other, each with its requests; pipelined ones are sent at once.</summary>
internal sealed record Visit(IReadOnlyList<Ask> Asks, bool Pipelined);

/// <summary>
/// A configuration and what is sent through it, made of a seed: the same seed makes the same plan. Left out, because we
/// differ: http-reuse aggressive (ours shares a connection one request earlier); abortonclose with a client that
/// half-closes (ours gives up where the original goes on once the server has the request); a client that resets while
/// the server works (ours notices at once, the original when it has an answer); max-reuse (the original lets a
/// connection's own client pass it). A large answer behind a 103 (the original breaks it off); a client that
/// half-closes before a server that says nothing (400 or 502 there, as it happens to see it). Expect with balance
/// url_param (the original waits for the body itself). Names of trailers are compared without case, and with http-reuse
/// safe not whether a connection was new: we keep fewer.
/// </summary>
internal sealed class TrafficPlan
{
    private readonly Random _random;
    private int _number;
    private bool _aborts;
    private bool _readsParameter;

    public TrafficPlan(int seed)
    {
        _random = new Random(seed);
        Servers = _random.Next(2, 5);
        Configuration = MakeConfiguration();
        Visits = [.. Enumerable.Range(0, _random.Next(8, 14)).Select(_ => MakeVisit())];
    }

    public int Servers { get; }

    /// <summary>With PORT to bind, and @1, @2, … for the servers' addresses; @0 refuses connections.</summary>
    public string Configuration { get; }

    public IReadOnlyList<Visit> Visits { get; }

    private bool Chance(int percent) => _random.Next(100) < percent;

    private T One<T>(params T[] of) => of[_random.Next(of.Length)];

    private string MakeConfiguration()
    {
        var text = new StringBuilder("frontend f\n  bind 127.0.0.1:PORT\n  default_backend b\n");
        void Line(string line) => text.Append("  ").Append(line).Append('\n');
        Line("""log-format "%{+Q}r %ST %b/%s %tsc %rc %sq/%bq %CC|%CS %TR/%Tw/%Tc/%Tr/%Ta" """);
        Line("capture cookie SRV len 40");
        if (Chance(25))
        {
            Line(One("option httpclose", "option http-server-close", "option http-keep-alive"));
        }

        if (Chance(30))
        {
            Line(One("option forwardfor", "option forwardfor if-none", "option forwardfor except 127.0.0.0/8",
                "option forwardfor header X-From"));
        }

        text.Append("backend b\n");
        Line($"balance {One("roundrobin", "roundrobin", "static-rr", "leastconn", "first", "source", "uri", "url_param u", "hdr(X-Key)")}");
        if (Chance(30))
        {
            Line($"hash-type {One("consistent", "map-based djb2", "consistent crc32", "map-based sdbm avalanche")}");
        }

        Line($"http-reuse {One("never", "safe", "always")}");
        Line("timeout connect 100ms");
        if (Chance(25))
        {
            Line(One("option httpclose", "option http-server-close", "option http-pretend-keepalive"));
        }

        if (Chance(15))
        {
            Line("option abortonclose");
        }

        if (Chance(15))
        {
            Line("option http-buffer-request");
        }

        _readsParameter = text.ToString().Contains("url_param", StringComparison.Ordinal);
        _aborts = text.ToString().Contains("abortonclose", StringComparison.Ordinal);
        bool cookies = Chance(35);
        if (cookies)
        {
            Line($"cookie SRV "
                + $"{One("insert", "insert indirect", "insert indirect nocache", "rewrite", "prefix", "insert postonly")}");
        }

        Line($"retries {_random.Next(0, 4)}");
        if (Chance(50))
        {
            Line(One("option redispatch", "option redispatch 1"));
        }

        if (Chance(40))
        {
            Line($"retry-on "
                + $"{One("empty-response", "conn-failure empty-response", "all-retryable-errors", "503 empty-response", "junk-response")}");
        }

        if (Chance(30))
        {
            Line(One("http-request set-header X-Set %[path]", "http-request del-header X-Key",
                "http-response set-header X-Back %[status]",
                "http-response del-header x-one", "http-request add-header X-Key added"));
        }

        bool dead = Chance(20);
        for (int i = 1; i <= Servers; i++)
        {
            string options = (Chance(40) ? $" weight {_random.Next(1, 6)}" : "") + (cookies ? $" cookie c{i}" : "")
                + (i > 1 && Chance(10) ? " backup" : "");
            Line($"server s{i} @{(dead && i == Servers ? 0 : i)}{options}");
        }

        return text.ToString();
    }

    private Visit MakeVisit()
    {
        bool pipelined = Chance(12);
        int count = _random.Next(1, 5);
        var asks = new List<Ask>();
        for (int i = 0; i < count; i++)
        {
            asks.Add(MakeAsk(i == count - 1, pipelined));
        }

        return new Visit(asks, pipelined && count > 1);
    }

    private Ask MakeAsk(bool last, bool pipelined)
    {
        int n = _number++;
        string method = One("GET", "GET", "GET", "GET", "HEAD", "POST", "POST", "PUT", "DELETE", "OPTIONS");
        bool old = !pipelined && Chance(12);
        var fields = new List<string> { One("Host: h.example", "host: H.example:80", "HOST:  h.example ") };
        if (old && Chance(20))
        {
            fields.Clear();
        }

        foreach (string field in (string[])
            ["X-Key: " + One("a", "b", "c.d", "e, f"), "cookie: SRV=" + One("c1", "c2", "c9", "c1~v"),
                "Cookie: o=1; p=2",
            "Accept: */*", "x-empty:", "X-Forwarded-For: 192.0.2.1", "x-multi: 1\r\nX-Multi: 2",
            "X-One: \t spaced  value ",
            "Proxy-Connection: keep-alive", "Via: 1.1 x", "Connection: x-hop\r\nX-Hop: 1", "Keep-Alive: timeout=3"])
        {
            if (Chance(12))
            {
                fields.Add(field);
            }
        }

        if (!pipelined)
        {
            if (last && Chance(40))
            {
                fields.Add(One("Connection: close", "connection: Close"));
            }
            else if (old && Chance(60))
            {
                fields.Add("Connection: keep-alive");
            }
        }

        var framing = method is "POST" or "PUT" || (method == "DELETE" && Chance(30))
            ? !old && Chance(40) ? Framing.Chunks : Framing.Length : Framing.None;
        int size = framing == Framing.None ? 0 : One(0, 1, 10, 3000, 20_000, 90_000);
        bool expects = !_readsParameter && !old && !pipelined && size > 0 && Chance(15);
        var trailers = framing == Framing.Chunks && Chance(15) ? new[] { "X-Trailer: t" } : [];
        var leave = !last || pipelined ? Leave.Stays : Chance(10) && !_aborts ? Leave.HalfCloses : Leave.Stays;
        string path = $"/{One("a", "b/c", "d/e/f", "%41")}?u={_random.Next(6)}&{Ask.Mark(n)}";
        return new Ask(
            n, method, Chance(6) ? "http://h.example" + path : path, old ? "HTTP/1.0" : "HTTP/1.1", fields, framing,
            size, trailers,
            expects, Chance(20) ? _random.Next(1, 60) : 0, leave,
            MakeAnswer(method, pipelined, leave == Leave.HalfCloses));
    }

    private Answer MakeAnswer(string method, bool pipelined, bool leaves)
    {
        var deed = pipelined || leaves ? Deed.Answer : _random.Next(100) switch
        {
            < 80 => Deed.Answer,
            < 86 => Deed.Interim,
            < 89 => Deed.Silence,
            < 92 => Deed.Junk,
            < 95 => Deed.Half,
            _ => Deed.SecondTime,
        };
        string status = One(
            "200 OK", "200 OK", "200 OK", "200 OK", "204 No Content", "304 Not Modified", "302 Found", "404 Not Found",
            "500 Internal Server Error", "503 Service Unavailable", "200", "299 Some Thing");
        bool bare = status[..3] is "204" or "304";
        bool old = !pipelined && Chance(10);
        var framing = bare ? Framing.None
            : old ? One(Framing.Length, Framing.Close)
            : One(Framing.Length, Framing.Length, Framing.Length, Framing.Chunks, Framing.Chunks,
                pipelined ? Framing.Length : Framing.Close);
        if (deed == Deed.Half)
        {
            framing = bare || method == "HEAD" ? framing : One(Framing.Length, Framing.Chunks);
        }

        var fields = new List<string>();
        foreach (string field in (string[])
            ["Set-Cookie: " + One("SRV=app; path=/", "o=2"), "X-One: 1",
                "Cache-Control: " + One("private", "max-age=5"), "Server: test",
            "Connection: x-hop\r\nX-Hop: 2", "x-two:  2 ", "Date: Thu, 01 Jan 2015 00:00:00 GMT",
            "Keep-Alive: timeout=5"])
        {
            if (Chance(12))
            {
                fields.Add(field);
            }
        }

        // A response to HEAD ends without the close. Unannounced, that would race with the connection's next use.
        bool closes = framing == Framing.Close || (!pipelined && Chance(12));
        if (closes && (framing != Framing.Close || method == "HEAD"))
        {
            fields.Add("Connection: close");
        }
        else if (old && !closes)
        {
            fields.Add("Connection: keep-alive");
        }

        return new Answer(
            deed, $"{(old ? "HTTP/1.0" : "HTTP/1.1")} {status}", fields, framing,
            deed == Deed.Interim ? One(0, 3, 50, 3000) : One(0, 3, 50, 3000, 20_000, 100_000),
            framing == Framing.Chunks && Chance(15) ? ["X-Trailer: t"] : [], closes);
    }
}
