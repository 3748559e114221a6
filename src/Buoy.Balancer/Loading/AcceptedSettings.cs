using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Checks the syntax of global settings that have no parser of their own. This includes those without effect in Buoy,
/// because a file that HAProxy refuses must not pass as valid.
/// </summary>
internal static class AcceptedSettings
{
    private const string Switches =
        " no-memory-trimming noepoll noevports nogetaddrinfo nokqueue nopoll noreuseport nosplice "
        + "busy-polling set-dumpable strict-limits insecure-fork-wanted insecure-setuid-wanted "
        + "h1-accept-payload-with-any-method ";

    private const string Integers = " maxsslconn maxsslrate maxpipes maxzlibmem fd-hard-limit tune.buffers.limit "
        + "tune.buffers.reserve tune.http.cookielen tune.http.logurilen tune.maxaccept tune.maxpollevents "
        + "tune.maxrewrite "
        + "tune.pipesize tune.rcvbuf.client tune.rcvbuf.server tune.recv_enough tune.runqueue-depth tune.sndbuf.client "
        + "tune.sndbuf.server tune.ssl.cachesize tune.ssl.capture-buffer-size tune.ssl.default-dh-param ";

    /// <summary>The integer settings for which HAProxy 3.2 accepts a size unit.</summary>
    private const string Sizes = " tune.pipesize tune.rcvbuf.client tune.rcvbuf.server tune.recv_enough "
        + "tune.sndbuf.client tune.sndbuf.server ";

    /// <summary>Numbers whose lines are checked in another way, or not at all.</summary>
    private const string OtherIntegers = " ssl-security-level tune.h2.fe.initial-window-size tune.http.maxhdr "
        + "tune.h2.fe.max-concurrent-streams tune.h2.initial-window-size tune.h2.max-concurrent-streams "
        + "tune.pattern.cache-size tune.ssl.capture-cipherlist-size ocsp-update.mindelay ocsp-update.maxdelay "
        + "tune.ssl.ocsp-update.mindelay tune.ssl.ocsp-update.maxdelay ";

    private const string Choices = " tune.idle-pool.shared tune.listener.multi-queue tune.sched.low-latency ";

    private const string OneWord = " ssl-security-level tune.h2.fe.initial-window-size "
        + "tune.h2.fe.max-concurrent-streams ssl-default-bind-ciphers ssl-default-bind-ciphersuites "
        + "ssl-default-server-ciphers ssl-default-server-ciphersuites ssl-default-bind-curves ssl-default-bind-sigalgs "
        + "ssl-default-bind-client-sigalgs ssl-default-server-curves ssl-default-server-sigalgs "
        + "ssl-default-server-client-sigalgs ssl-server-verify profiling.tasks "
        + "tune.h2.initial-window-size tune.h2.max-concurrent-streams tune.http.maxhdr ";

    /// <summary>Other supported settings whose values are read from <see cref="GlobalConfig.Kept"/>.</summary>
    private const string Others = " ssl-default-server-options tune.idle-pool.shared tune.ssl.keylog "
        + "tune.ssl.capture-cipherlist-size httpclient.resolvers.prefer httpclient.resolvers.id httpclient.ssl.verify "
        + "httpclient.ssl.ca-file pp2-never-send-local ssl-skip-self-issued-ca "
        + "tune.disable-fast-forward tune.disable-zero-copy-forwarding tune.pattern.cache-size ";

    /// <summary>Checks the current line. Adds an alert and returns false if it is invalid.</summary>
    public static bool Check(LoadingContext context)
    {
        string k = context.Keyword;
        string a = context[1];
        if (In(Switches, k))
        {
            return context.AtMost(k == "set-dumpable" && a is "on" or "off" or "libs" ? 1 : 0);
        }

        if ((In(Integers, k) || In(Choices, k) || In(OneWord, k)) && !context.AtMost(1))
        {
            return false;
        }

        string? wrong = null;
        if (TlsParsers.CertificateFiles.Knows(k))
        {
            wrong = TlsParsers.CertificateFiles.Apply(context);
        }
        else if (TlsParsers.OcspUpdateParser.Knows(k))
        {
            wrong = TlsParsers.OcspUpdateParser.Check(context);
        }
        else if (k == "acme.scheduler" && context.Words is not [_, "auto" or "off"])
        {
            wrong = $"'{k}' expects 'auto' or 'off' but got '{a}'.";
        }
        else if (k is "ssl-default-bind-options" or "ssl-default-server-options")
        {
            if (a.Length == 0)
            {
                wrong = $"'{k}' expects at least one option, such as ssl-min-ver TLSv1.2.";
            }
            else if (context.Words.Skip(1).FirstOrDefault(option => !SslOption(k, option)) is { } unknown)
            {
                wrong = $"unknown option '{unknown}' on global statement '{k}'.";
            }
        }
        else if (In(Choices, k) || k == "profiling.tasks")
        {
            bool known = a is "on" or "off"
                || (k, a) is ("profiling.tasks", "auto") or ("tune.idle-pool.shared", "full");
            if (!known)
            {
                wrong = $"'{k}' expects {(k == "profiling.tasks" ? "auto, " : "")}on or off, but got '{a}'.";
            }
        }
        else if (k == "ssl-server-verify" && a.Length > 0 && a is not ("none" or "required"))
        {
            wrong = $"'{k}' expects none or required.";
        }
        else if (k == "tune.http.maxhdr" && a.Length > 0 && context.Number(a) is < 1 or > 32767)
        {
            wrong = $"'{k}' expects a numeric value between 1 and 32767";
        }
        else if (k == "tune.ssl.default-dh-param" && a.Length > 0 && context.Number(a) < 1024)
        {
            wrong = $"'{k}' expects at least 1024 bits, but got '{a}'.";
        }
        else if (k == "tune.idletimer" && context.Duration(a, out _) is null)
        {
            wrong = $"'{k}' expects a time, but got '{a}'.";
        }
        else if (a.Length == 0)
        {
            wrong = MissingArgumentError(k);
        }

        if (wrong is not null)
        {
            context.Alert(wrong);
        }

        return wrong is null;
    }

    /// <summary>Returns the message for a setting without an argument, or null if that is not an error.</summary>
    private static string? MissingArgumentError(string k)
    {
        if (In(Integers, k) || k is "ssl-server-verify" or "tune.http.maxhdr")
        {
            return $"'{k}' expects an integer argument.";
        }

        if (k.EndsWith("sigalgs", StringComparison.Ordinal))
        {
            return $"'{k}' expects a list of signature algorithms, separated by colons.";
        }

        if (k.EndsWith("-curves", StringComparison.Ordinal))
        {
            return $"'{k}' expects a list of curves, separated by colons.";
        }

        if (k.Contains("-ciphers", StringComparison.Ordinal))
        {
            return $"'{k}' expects a list of ciphers, separated by colons.";
        }

        return k == "server-state-base" ? $"'{k}' expects one argument: a directory path." : null;
    }

    /// <summary>
    /// Returns the value to store for a line that has passed the check. A number is stored as plain digits.
    /// </summary>
    public static string Value(LoadingContext context) => context.Words switch
    {
        [var k, var size] when In(Sizes, k) => $"{context.Size(size)}",
        [var k, var size] when k.StartsWith("tune.vars.", StringComparison.Ordinal) => $"{context.Size(size)}",
        ["tune.h2.header-table-size", var number] => $"{context.StrictNumber(number)}",
        [var k, var number] when In(Integers, k) || In(OtherIntegers, k) => $"{context.LongNumber(number)}",
        _ => string.Join(' ', context.Words.Skip(1)),
    };

    /// <summary>
    /// Returns true if this class checks the keyword. Its value is stored as text and read later, for example by
    /// <see cref="TuningConfig"/>.
    /// </summary>
    public static bool Knows(string keyword)
    {
        if (In(Switches, keyword) || In(Integers, keyword) || In(OneWord, keyword) || In(Others, keyword))
        {
            return true;
        }

        return TlsParsers.OcspUpdateParser.Knows(keyword)
            || TlsParsers.CertificateFiles.Knows(keyword)
            || keyword is "acme.scheduler" or "server-state-base" or "ssl-default-bind-options";
    }

    private static bool In(string list, string word) => list.Contains($" {word} ", StringComparison.Ordinal);

    private static bool SslOption(string keyword, string option) =>
        option is "no-sslv3" or "no-tlsv10" or "no-tlsv11" or "no-tlsv12" or "no-tlsv13" or "no-tls-tickets"
            or "prefer-client-ciphers" or "force-sslv3" or "force-tlsv10" or "force-tlsv11" or "force-tlsv12"
            or "force-tlsv13" or "ssl-min-ver" or "ssl-max-ver" or "SSLv3" or "TLSv1.0" or "TLSv1.1" or "TLSv1.2"
            or "TLSv1.3" or "allow-0rtt" or "tls-tickets"
        || (option is "renegotiate" or "no-renegotiate" && keyword == "ssl-default-server-options")
        || (option is "strict-sni" or "no-strict-sni" && keyword == "ssl-default-bind-options");
}
