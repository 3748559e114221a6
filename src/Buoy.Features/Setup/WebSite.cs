using System.Net;
using System.Text.RegularExpressions;
using Buoy.Features.Floor;

namespace Buoy.Features.Setup;

/// <summary>The options of <c>buoy init --site</c> or <c>buoy site add</c>, as they were typed.</summary>
internal sealed record SiteOptions(string[] Names, string[] Servers, string? Cert, string? Key, string? Acme)
{
    public bool AreGiven => Names.Length > 0 || Servers.Length > 0 || (Cert ?? Key ?? Acme) is not null;

    /// <summary>What messages call one of the names.</summary>
    public string NamesAre { get; init; } = "--site";
}

/// <summary>
/// A web site and its haproxy.cfg. Names, servers and the mail address have only characters that mean nothing to that
/// file's parser, to a shell or to HTTP, so they need no quoting.
/// </summary>
/// <param name="Contact">The mail address for ACME, or null if no certificate is ordered.</param>
internal sealed partial record WebSite(
    IReadOnlyList<string> Names, IReadOnlyList<IPEndPoint> Servers, bool HasTls, string? Contact)
{
    public const string Certificate = "/etc/haproxy/site.pem";

    /// <summary>Without a timeout of its own a check has 2 s, and a slow first page would leave no server up.</summary>
    public const int CheckSeconds = 5;

    public const string AcmeName = "letsencrypt", AcmeMap = "virt@acme", ChallengePath = "/.well-known/acme-challenge/";

    public const string Experimental = "expose-experimental-directives", TlsOptions = "ssl alpn h2,http/1.1";

    /// <summary>The suites of TLS 1.2 that have forward secrecy, which all of TLS 1.3 have.</summary>
    public const string Ciphers = "ECDHE+AESGCM:ECDHE+CHACHA20:ECDHE+AES";

    public const string CiphersKeyword = "ssl-default-bind-ciphers";

    public const string HostSetter = "http-request set-header Host";

    private const string NameRefusal = "http-request deny deny_status 421 unless own_name";

    private const string Redispatch = "option redispatch 1", ConnectTimeout = "timeout connect 2s",
        ServerTimeout = "timeout server 1m", TunnelTimeout = "timeout tunnel 1h";

    /// <summary>The lines of the defaults that a site's backend depends on.</summary>
    public static string[] BackendDefaults => [Redispatch, ConnectTimeout, ServerTimeout, TunnelTimeout];

    public bool HasIpv6 { get; init; }

    public bool IsAllActive { get; init; }

    public int[] Ports => HasTls ? [80, 443] : [80];

    /// <summary>Throws <see cref="FormatException"/> with a message for the user.</summary>
    public static WebSite Parse(SiteOptions options)
    {
        if (options.Names.Length == 0)
        {
            throw new FormatException("--server, --cert, --key and --acme need --site, as in --site www.example.com");
        }

        if (options.Servers.Length == 0)
        {
            throw new FormatException("--site needs --server, as in --server 192.0.2.21:8080 192.0.2.22:8080");
        }

        if (options.Acme is not null && (options.Cert ?? options.Key) is not null)
        {
            throw new FormatException("--acme orders the certificate, so it excludes --cert and --key");
        }

        if (options is { Key: not null, Cert: null })
        {
            throw new FormatException("--key needs --cert, the certificate with its chain");
        }

        if (options.Acme is { } mail && !MailAddress().IsMatch(mail))
        {
            throw new FormatException($"--acme is '{mail}', expected a mail address, as in admin@example.com");
        }

        var names = options.Names.Select(name => ParseName(name, options)).Distinct();
        var servers = options.Servers.Select(static server => ParseServer(server, "--server")).Distinct();
        bool hasTls = (options.Cert ?? options.Acme) is not null;
        return new([.. names], [.. servers], hasTls, options.Acme);
    }

    /// <summary>Returns haproxy.cfg. docs/web-site.md shows it, and the recipes are added to it.</summary>
    /// <param name="certificate">The file that has the certificate and its key.</param>
    public string HaproxyCfg(string certificate = Certificate)
    {
        List<string> backend = ["backend web", .. NameCheck(), .. BackendLines("web")];
        IEnumerable<string>[] sections =
            [Global(), Defaults(), AcmeSection(), Redirect(), Frontend(certificate), backend];
        var texts = sections.Select(static lines => string.Concat(lines.Select(static line => line + "\n")));
        return string.Join('\n', texts.Where(static text => text.Length > 0));
    }

    /// <summary>The lines of its backend, without the header.</summary>
    /// <param name="stem">The servers' names are this word and a number.</param>
    public List<string> BackendLines(string stem) =>
    [
        "  balance roundrobin",
        "  # Every 2 s. A server that gives no response in time, or a status from 500, gets no clients.",
        "  option httpchk",
        $"  timeout check {CheckSeconds}s",
        $"  http-check send meth GET uri / ver HTTP/1.1 hdr Host {Names[0]}",
        "  http-check expect status 200-499",
        .. Servers.Select((server, index) => $"  server {stem}{index + 1} {server} check"),
    ];

    public List<string> AcmeSection() => Contact is null ? [] :
    [
        $"acme {AcmeName}",
        "  directory https://acme-v02.api.letsencrypt.org/directory",
        $"  contact {Contact}",
        $"  map {AcmeMap}",
    ];

    /// <summary>The rule that responds to a challenge, without its condition.</summary>
    public static string ChallengeResponse(string map) => "http-request return status 200 content-type text/plain "
        + $"lf-string \"%[path,field(-1,/)].%[path,field(-1,/),map({map})]\\n\"";

    public static string[] ForwardingLines(string scheme) =>
    [
        "  # Servers learn the client's address and protocol. What a client claims in these headers is dropped.",
        "  http-request del-header Forwarded",
        "  http-request del-header X-Real-IP",
        "  http-request del-header X-Forwarded- -m beg",
        "  # So are their spellings with _, which CGI and PHP read alike, and others that applications believe.",
        "  http-request del-header ^(x.forwarded.|(x.real|x.client|true.client|client).ip$|x.(original|rewrite).ur"
            + "|proxy$) -m reg",
        "  http-request set-header X-Forwarded-For %[src]",
        $"  http-request set-header X-Forwarded-Proto {scheme}",
    ];

    /// <summary>
    /// Whether a file is the one of these options. It may lack rules and ciphers, so that a command that has written
    /// fewer of them can still be repeated.
    /// </summary>
    public bool IsWrittenIn(string file)
    {
        string[] optional = ["#", "acl own_name ", "http-request del-header ", HostSetter, NameRefusal, CiphersKeyword];
        var found = new Queue<string>(file.Split('\n'));
        foreach (string line in HaproxyCfg().Split('\n'))
        {
            if (found.TryPeek(out string? next) && next == line)
            {
                found.Dequeue();
            }
            else if (!Array.Exists(optional, start => line.StartsWith($"  {start}", StringComparison.Ordinal)))
            {
                return false;
            }
        }

        return found.Count == 0;
    }

    public static string ParseName(string typed, SiteOptions options)
    {
        string given = $"{options.NamesAre} is '{typed}'";
        bool isOrdered = options.Acme is not null;
        if (typed.StartsWith("*.", StringComparison.Ordinal))
        {
            string advice = isOrdered
                ? "--acme proves a name by HTTP-01, which cannot obtain a wildcard. List each name, or get the "
                    + "certificate with certbot's DNS plugin and give --cert"
                : $"expected a name that clients use, such as www{typed[1..]}";
            throw new FormatException($"{given}: {advice}");
        }

        string name = SiteName.Canonical(typed);
        if (!HostName().IsMatch(name))
        {
            throw new FormatException($"{given}, expected a host name, as in www.example.com");
        }

        if (IPAddress.IsValid(name) && (options.Cert ?? options.Acme) is not null)
        {
            throw new FormatException($"{given}, expected the host name that the certificate is for");
        }

        if (isOrdered && !name.Contains('.'))
        {
            throw new FormatException($"{given}, but --acme needs a public name, as in www.example.com");
        }

        return name;
    }

    /// <summary>A host name is refused, because a balancer that cannot look it up does not start.</summary>
    /// <param name="label">What a message calls it.</param>
    public static IPEndPoint ParseServer(string typed, string label)
    {
        // .NET also takes short and octal forms, in which a mistyped 192.168.4:80 would be another machine.
        bool isValid = IPEndPoint.TryParse(typed, out var server) && server.Port > 0 && !typed.Contains('%');
        if (!isValid || (typed[0] != '[' && typed != $"{server}"))
        {
            throw new FormatException(
                $"{label} is '{typed}', expected IP:PORT, as in 192.0.2.21:8080 or [2001:db8::21]:8080");
        }

        return server!;
    }

    /// <summary>It stands in the backend, so that a route that is added by hand needs no further line.</summary>
    private string[] NameCheck() =>
    [
        "  # The site's names. Any other name gets 421, and reaches no server.",
        $"  acl own_name req.hdr(host),host_only -i {string.Join(' ', Names)}",
        $"  {NameRefusal}",
    ];

    /// <summary>For an address, a server might choose a private site, and a rule on the name would not apply.</summary>
    private string[] NameForAddress() =>
    [
        "  # A request for a bare address is one for the first site.",
        $"  {HostSetter} {Names[0]} unless {{ req.hdr(host),host_only -m reg ^[^[]*[a-z] }}",
    ];

    private IEnumerable<string> Global()
    {
        yield return "# buoy init wrote this file, and it is yours to edit. After a change: buoy apply";
        yield return "global";
        yield return "  log /dev/log local0";
        yield return "  stats socket /run/haproxy/admin.sock mode 660 level admin";
        yield return "  user haproxy";
        yield return "  group haproxy";
        yield return "  # TLS offers only ciphers with forward secrecy.";
        yield return $"  {CiphersKeyword} {Ciphers}";
        if (Contact is not null)
        {
            yield return "  # HAProxy counts ACME as experimental.";
            yield return $"  {Experimental}";
        }

        if (IsAllActive)
        {
            yield return "  # Stick tables add up what all nodes count.";
            yield return $"  {Check.NodeLimits.SumLine}";
        }
    }

    private static string[] Defaults() =>
    [
        "defaults",
        "  log global",
        "  mode http",
        "  option httplog",
        "  # If a server cannot be reached, the next try goes to another one.",
        $"  {Redispatch}",
        $"  {ConnectTimeout}",
        "  timeout client 1m",
        $"  {ServerTimeout}",
        "  # A WebSocket may be silent for an hour.",
        $"  {TunnelTimeout}",
        "  # A client has 10 s for a request's headers, and a minute between requests.",
        "  timeout http-request 10s",
        "  timeout http-keep-alive 1m",
    ];

    private List<string> Redirect()
    {
        if (!HasTls)
        {
            return [];
        }

        List<string> lines = ["# Port 80 only redirects. Rules for the site go into frontend https.", "frontend http"];
        lines.AddRange(Binds(80, ""));
        if (Contact is not null)
        {
            lines.Add("  # Let's Encrypt asks here before it issues or renews the certificate.");
            lines.Add($"  acl challenge path_beg {ChallengePath}");
            lines.Add($"  {ChallengeResponse(AcmeMap)} if challenge");
        }

        lines.Add("  http-request redirect scheme https code 301");
        return lines;
    }

    private List<string> Frontend(string certificate)
    {
        string scheme = HasTls ? "https" : "http";
        return
        [
            $"frontend {scheme}",
            .. Listeners(certificate),
            .. NameForAddress(),
            .. ForwardingLines(scheme),
            "  default_backend web",
        ];
    }

    private string[] Listeners(string certificate)
    {
        if (!HasTls)
        {
            return Binds(80, "");
        }

        if (Contact is null)
        {
            return Binds(443, $" ssl crt {certificate} alpn h2,http/1.1");
        }

        string order = $"  ssl-f-use crt {certificate} acme {AcmeName} domains {string.Join(',', Names)}";
        return [.. Binds(443, $" {TlsOptions}"), order];
    }

    /// <summary>Each family has its own socket, so that servers and logs see IPv4 clients in the usual form.</summary>
    private string[] Binds(int port, string settings)
    {
        string ipv4 = $"  bind :{port}{settings}";
        return HasIpv6 ? [ipv4, $"  bind [::]:{port} v6only{settings}"] : [ipv4];
    }

    [GeneratedRegex(@"\A(?=.{1,253}\z)([a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?(\.(?!\z)|\z))+\z")]
    private static partial Regex HostName();

    [GeneratedRegex(@"\A[A-Za-z0-9._+-]+@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+\z")]
    private static partial Regex MailAddress();
}
