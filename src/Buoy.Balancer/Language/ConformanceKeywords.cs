using System.Text.RegularExpressions;

namespace Buoy.Balancer.Language;

/// <summary>The keywords that tests/balancer/conformance/probes compares with HAProxy.</summary>
public static partial class ConformanceKeywords
{
    /// <summary>
    /// The keywords. Each is prefixed by its context, as in "global log" and "server check", except for proxy keywords.
    /// </summary>
    public static IEnumerable<string> All => """
        acl backlog bind cookie declare default-server default_backend dynamic-cookie-key errorfile fullconn hash-type
        http-reuse load-server-state-from-file log log-format maxconn mode monitor monitor-uri redirect retries retry-on
        server server-state-file-name server-template stick-table unique-id-format unique-id-header use-server
        use_backend; action: accept add-header auth capture del-header deny redirect reject replace-header replace-path
        return set-header set-log-level set-path set-var set-var-fmt track-sc use-service; balance: first hash hdr
        leastconn random rdp-cookie roundrobin source static-rr uri url_param; bind: accept-proxy alpn ca-file crt
        crt-list default-crt expose-fd group level mode name namespace no-alpn ssl ssl-min-ver strict-sni tfo user v4v6
        v6only verify; capture: request response; compression: algo minsize-req minsize-res type; converter: regsub;
        fcgi-app: path-info; fetch: dst dst_port hdr hdr_beg hdr_dom hdr_end hdr_reg hdr_sub http_auth method path
        path_beg path_dir path_end path_reg path_sub req.hdr req.ssl_hello_type req.ssl_sni req_ssl_hello_type
        req_ssl_sni sc_http_req_rate src ssl_fc stopping var; global: ca-base chroot crt-base daemon gid grace group
        h1-case-adjust hard-stop-after insecure-fork-wanted log log-send-hostname lua-load master-worker maxconn
        mworker-max-reloads nbthread pidfile server-state-base server-state-file spread-checks ssl-default-bind-ciphers
        ssl-default-bind-ciphersuites ssl-default-bind-options ssl-default-server-ciphers
        ssl-default-server-ciphersuites ssl-default-server-options ssl-dh-param-file ssl-server-verify stats
        tune.bufsize tune.maxrewrite tune.ssl.default-dh-param tune.ssl.maxrecord ulimit-n unix-bind user; http-check:
        connect expect send; log-forward: maxconn; option: abortonclose allbackups clitcpka contstats dontlog-normal
        dontlognull forwarded forwardfor http-buffer-request http-keep-alive http-server-close httpchk httpclose httplog
        idle-close-on-response log-health-checks mysql-check redis-check redispatch srvtcpka ssl-hello-chk tcp-check
        tcpka tcplog transparent; peers: disabled; resolvers: accepted_payload_size hold nameserver parse-resolv-conf
        resolve_retries timeout; server: addr backup ca-file check check-send-proxy check-sni check-ssl cookie downinter
        fall fastinter id init-addr inter maxconn minconn namespace no-ssl on-marked-down port proto proxy-v2-options
        resolve-prefer resolvers rise send-proxy send-proxy-v2 slowstart sni source ssl verify verifyhost weight; stats:
        admin auth enable hide-version realm refresh scope show-desc show-legends show-node uri; stick: match on
        store-request store-response; tcp-check: connect expect send send-binary send-lf; tcp-request: connection
        content inspect-delay; timeout: check client client-fin connect http-keep-alive http-request queue server
        server-fin tarpit tunnel; userlist: user
        """.Split(';').Select(static family => family.Split(':')).SelectMany(static family =>
            family[^1].Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries)
                .Select(word => family.Length > 1 ? $"{family[0].Trim()} {word}" : word));

    /// <summary>
    /// Returns the keywords in a file's lines that no conformance test covers. All branches of conditional blocks are
    /// included.
    /// </summary>
    public static string[] MissingIn(IEnumerable<string> lines)
    {
        List<string> used = [];
        string section = "";
        foreach (string line in lines)
        {
            string[] words = [.. LineReader.Split(line, static _ => "_").Words
                .SkipWhile(static w => w is "no" or "default").Select(static w => Arguments().Replace(w, ""))];
            if (words is [var first, ..] && Keywords.Sections.ContainsKey(first))
            {
                section = first is "defaults" or "frontend" or "backend" or "listen" ? "" : first;
            }
            else if (words is [[not '.', ..], ..])
            {
                used.AddRange(section.Length > 0 ? [$"{section} {words[0]}"] : OfProxy(words));
                used.AddRange(Samples().Matches(string.Join(' ', words)).SelectMany(static m => m.Groups[2].Captures
                    .Select(static c => $"converter {c}").Prepend($"fetch {m.Groups[1]}")));
            }
        }

        return [.. used.Except(All).Order(StringComparer.Ordinal)];
    }

    private static IEnumerable<string> OfProxy(string[] words) => words switch
    {
        ["bind", ..] => words.Where(Keywords.Bind.ContainsKey).Select(static w => $"bind {w}"),
        ["server" or "server-template" or "default-server", ..] => words.Skip(words[0] == "default-server" ? 1 : 3)
            .Where(Keywords.Server.ContainsKey).Select(static w => $"server {w}"),
        ["http-request" or "http-response" or "http-after-response", var action, ..] => [$"action {action}"],
        ["tcp-request" or "tcp-response", not "inspect-delay", var action, ..] => [$"action {action}"],
        ["option" or "timeout" or "stats" or "balance" or "stick" or "capture" or "compression" or "http-check"
            or "tcp-check" or "tcp-request" or "tcp-response", var second, ..] => [$"{words[0]} {second}"],
        _ => [words[0]],
    };

    [GeneratedRegex(@"\([^)]*\)|(?<=^track-sc)\d+")]
    private static partial Regex Arguments();

    [GeneratedRegex(@"(?:^(?:acl|stick) \S+ | (?:\{|set-var|track-sc|capture|sni) |%\[)([a-z][\w.+-]*)(?:,([\w.-]+))*")]
    private static partial Regex Samples();
}
