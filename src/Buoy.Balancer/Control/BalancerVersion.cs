using Buoy.Balancer.Language;

namespace Buoy.Balancer.Control;

/// <summary>The version and usage texts of the balancer.</summary>
internal static class BalancerVersion
{
    /// <summary>The version of HAProxy whose configuration language and interfaces the balancer implements.</summary>
    public const string Compatible = CompatibleRelease.Version + "-compatible";

    /// <summary>Buoy's own version.</summary>
    public static string Own => typeof(BalancerVersion).Assembly.GetName().Version?.ToString(3) ?? "0";

    public static string Text => $"HAProxy version {Compatible}\nBuoy version {Own}";

    public static string BuildOptions =>
        "Build options :\n  TARGET  = linux-glibc\n\n"
        + "Feature list : +ACCEPT4 +BACKTRACE +CPU_AFFINITY +CRYPT_H +EPOLL +GETADDRINFO +LIBCRYPT +LINUX_SPLICE "
        + $"+LINUX_TPROXY -LUA -NS +OPENSSL +PCRE2 +PRCTL +PROMEX {QuicSign}QUIC "
        + "+RT +SLZ +SYSTEMD +TFO +THREAD +TPROXY\n\n"
        + $"Built with multi-threading support (default={Environment.ProcessorCount}).\n"
        + $"Running on OpenSSL version : {TlsVersion}"
        + "\n\n"
        + "Available polling systems :\n   io_uring : pref=400,  test result "
        + $"{IoUringTestResult}\n"
        + "      epoll : pref=300,  test result OK\n"
        + $"Total: 2, will use {PollerName}.\n\n"
        + "Available services : prometheus-exporter\n\n"
        + "Available filters :\n\t[CACHE] cache\n\t[COMP] compression\n\t[TRACE] trace";

    private static char QuicSign => Linux.Ngtcp2.Problem is null ? '+' : '-';

    private static string TlsVersion => Tls.TlsLibrary.Version is { } tls ? $"OpenSSL {tls}" : "none is installed";

    private static string IoUringTestResult => Linux.IoUring.IsAllowed() ? "OK" : "FAILED";

    private static string PollerName => Engine.Pollers.Usual == Engine.PollerKind.IoUring ? "io_uring" : "epoll";

    public const string Usage =
        """
        Usage : haproxy [-f <cfgfile|cfgdir>]* [ -vdVD ] [ -n <maxconn> ] [ -N <maxpconn> ]
                [ -p <pidfile> ] [ -m <max megs> ] [ -C <dir> ] [-- <cfgfile>*]
                -v displays version ; -vv shows known build options.
                -d enters debug mode ; -db only disables background mode.
                -V enters verbose mode (disables quiet mode)
                -D goes daemon ; -C changes to <dir> before loading files.
                -W master-worker mode.
                -Ws master-worker mode with systemd notify support.
                -q quiet mode : don't display messages
                -c check mode : only check config files and exit
                -cc check condition : evaluate a condition and exit
                -n sets the maximum total # of connections (uses ulimit -n)
                -N sets the default, per-proxy maximum # of connections (0)
                -L set local peer name (default to hostname)
                -p writes pids of all children to this file
                -dr ignores server address resolution failures
                -dW fails if any warning is emitted
                -sf/-st [pid ]* finishes/terminates old pids.
                -x <unix_socket> get listening sockets from a unix socket
                -S <bind>[,<bind options>...] new master CLI
                -dV turns off the verification of servers' certificates (ssl-server-verify none)
                -dD warns of lines that are valid but suspicious
                -de, -dp, -dS, -dR act as noepoll, nopoll, nosplice, noreuseport
                -dI acts as insecure-fork-wanted ; -dF and -dZ turn off splice(2)
                -m, -dG, -dL, -dM are accepted without effect.
        """;
}
