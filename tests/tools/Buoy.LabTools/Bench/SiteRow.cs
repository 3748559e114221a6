using System.Text;

namespace Buoy.Integration.Tests.Bench;

/// <summary>A row of <c>./buoy bench site</c>: a configuration as people run it, and its files.</summary>
/// <param name="Rules">Lines of the frontend, and sections behind it. @ is the directory of its files.</param>
internal sealed record SiteRow(string Name, string Rules)
{
    public const int PageSize = 8000;

    /// <summary>Clients ask for so many host names.</summary>
    public int Hosts { get; init; } = 300;

    /// <summary>Patterns in the file <c>bots</c>.</summary>
    public int Bots { get; init; }

    /// <summary>With TLS, and 500 checked servers instead of 4.</summary>
    public bool IsWhole { get; init; }

    /// <summary>No user agent comes twice, so no cache of results helps.</summary>
    public bool HasNewAgents { get; init; }

    private const string BotRule = "http-request deny if { req.fhdr(user-agent) -m reg -i -f @/bots }";

    /// <summary>The page is the same for each path, so all requests but the first for each host are hits.</summary>
    private const string CacheRules = """
        http-request set-uri /
        http-request cache-use pages
        http-response set-header cache-control max-age=3600 unless { res.cache_hit }
        http-response cache-store pages
        cache pages
        total-max-size 128
        max-age 3600
        """;

    private static string Log => $"log 127.0.0.1:{BenchSide.ServerPort} local0\noption httplog";

    public static SiteRow[] All() =>
    [
        new("empty", ""),
        new("httplog", Log),
        new("site", Site(1)) { IsWhole = true },
        new("site-10x", Site(10)) { IsWhole = true },
        new("agents", $"http-request deny if {{ req.fhdr(user-agent) -m reg -i ({Lines(20, Word, '|')}) }}"),
        new("hosts", HostRules(300)),
        new("hosts-10x", HostRules(3000)) { Hosts = 3000 },
        new("bots", BotRule) { Bots = 700 },
        new("bots-10x", BotRule) { Bots = 7000 },
        new("bots-new", BotRule) { Bots = 700, HasNewAgents = true },
        new("cache", CacheRules),
    ];

    public static string Host(int number) => $"www.{Word(number)}.example";

    /// <summary>The response to every request: markup and prose.</summary>
    public static byte[] Page()
    {
        var (random, page) = (new Random(1), new StringBuilder());
        while (page.Length < PageSize)
        {
            page.Append($"<li class=\"product\"><a href=\"/catalog/{random.Next(99999)}\">")
                .Append(Lines(random.Next(4, 20), _ => Word(random.Next(random.Next(400))), ' ')).Append("</a></li>\n");
        }

        return Encoding.ASCII.GetBytes("HTTP/1.1 200 OK\r\nServer: bench\r\nContent-Type: text/html\r\n"
            + $"Content-Length: {PageSize}\r\n\r\n{page.ToString(0, PageSize)}");
    }

    /// <summary>Writes its files into a directory, and returns the configuration.</summary>
    public string Prepare(string directory, int threads)
    {
        File.WriteAllText($"{directory}/bots", Lines(Bots, Bot) + "\n");
        if (IsWhole)
        {
            File.WriteAllText($"{directory}/tenants", Lines(10_000, i => $"{Host(i)} {i}") + "\n");
            File.WriteAllText($"{directory}/pem", TlsLoad.Certificate());
        }

        return $"""
            global
            nbthread {threads}
            maxconn 4000
            defaults
            mode http
            timeout connect 5s
            timeout client 60s
            timeout server 60s
            frontend site
            bind 127.0.0.1:{BenchSide.HttpPort} {(IsWhole ? "ssl crt @/pem ciphersuites TLS_AES_128_GCM_SHA256" : "")}
            default_backend web
            {Rules}
            backend web
            balance roundrobin
            option httpchk
            {Lines(IsWhole ? 500 : 4, i => $"server s{i} 127.0.0.1:{BenchSide.ServerPort} check")}

            """.Replace("@", directory, StringComparison.Ordinal);
    }

    private static string Site(int scale) => $$"""
        {{Log}}
        option forwardfor
        stick-table type string len 16 size 1m expire 10m store http_req_rate(10s)
        http-request track-sc0 req.cook(visitor)
        http-request deny deny_status 429 if { sc_http_req_rate(0) gt 100000 }
        {{Lines(10 * scale, Acls)}}
        {{Lines(5 * scale, i => $"http-request deny if {{ path_reg ^/store/[a-z]+/[0-9]+/{Word(i)}$ }}")}}
        {{Lines(5 * scale, i => $"http-request deny if {{ hdr_reg(user-agent) -i '{Bot(i)}' }}")}}
        http-request set-header x-tenant %[req.hdr(host),lower,map(@/tenants)]
        http-request set-header x-forwarded-proto https if { ssl_fc }
        http-request replace-path ^/store(/.*) \1
        http-response set-header x-frame-options DENY
        http-response del-header server
        compression algo gzip
        compression type text/html text/css
        """;

    private static string Acls(int i) => $$"""
        http-request deny if { src 198.51.100.{{i}} }
        http-request deny if { path_end .{{Word(i)}} }
        http-request redirect prefix https://{{Host(i)}} if { hdr(host) -i {{Word(i)}}.example }
        http-request redirect location /store/ if { path_beg /{{Word(i)}}/ }
        """;

    private static string HostRules(int count) =>
        Lines(count, i => $"use_backend b{i % 10} if {{ hdr(host) -i {Host(i)} }}") + "\n"
        + Lines(10, i => $"backend b{i}\nserver s 127.0.0.1:{BenchSide.ServerPort}");

    /// <summary>The shapes of public lists. One in fifty has an assertion.</summary>
    private static string Bot(int i) => i % 50 == 49 ? $"(?<!a){Word(i)}" : (i % 4) switch
    {
        0 => $@"\b{Word(i)}\b",
        1 => $"{Word(i)}[-_]?(bot|crawler)",
        2 => $@"^{Word(i)}/[0-9]+\.",
        _ => Word(i),
    };

    /// <summary>Three syllables, different for each number.</summary>
    private static string Word(int number)
    {
        static string Syllable(long n) => $"{"bcdfghjklmnprstv"[(int)(n % 16)]}{"aeiou"[(int)(n / 16 % 5)]}";
        long mixed = number * 316_427L;
        return Syllable(mixed) + Syllable(mixed / 80) + Syllable(mixed / 6400) + "nrst"[number % 4];
    }

    private static string Lines(int count, Func<int, string> line, char separator = '\n') =>
        string.Join(separator, Enumerable.Range(0, count).Select(line));
}
