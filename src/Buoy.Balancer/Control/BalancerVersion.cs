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
        + "Available polling systems :\n      epoll : pref=300,  test result OK\nTotal: 1, will use epoll.\n\n"
        + "Available services : prometheus-exporter\n\n"
        + "Available filters :\n\t[CACHE] cache\n\t[COMP] compression\n\t[TRACE] trace";

    private static char QuicSign => Linux.Ngtcp2.Problem is null ? '+' : '-';

    private static string TlsVersion => Tls.TlsLibrary.Version is { } tls ? $"OpenSSL {tls}" : "none is installed";

    public const string Usage =
        """
        Usage : haproxy -f PATH [-f PATH ...] [OPTIONS] [-- FILE ...]

        Configuration:
          -f PATH          read this file, or the *.cfg files of this directory
          -C DIR           work in this directory
          -L NAME          this node's name in peers sections, instead of the host's
          -n NUMBER        the global maxconn
          -N NUMBER        the maxconn of frontends that have none

        Questions:
          -c               look for errors in the configuration, and start nothing
          -cc CONDITION    exit with 0 if this condition of '.if' is true, and with 1 if not
          -v, -vv          print the version; also the features and libraries

        The process:
          -D, -db          go into the background; stay in the foreground
          -W               run a master that reloads on SIGUSR2
          -Ws              likewise, and report to systemd
          -S ADDRESS       the master's socket for commands, with bind options after commas
          -p FILE          the pid file
          -q               print no messages
          -V               is accepted without effect

        Replacing a running balancer:
          -x SOCKET        take over its listeners through this stats socket
          -sf PID ...      then let it finish its connections
          -st PID ...      then stop it at once

        Diagnosis:
          -dD              warn of lines that are valid but suspicious
          -dW              treat warnings as errors (zero-warning)
          -dr              start although a server's name does not resolve
          -dV              trust any server's certificate (ssl-server-verify none)
          -dI              act as insecure-fork-wanted
          -de, -dp         act as noepoll, nopoll
          -dR              act as noreuseport
          -dS, -dF, -dZ    do without splice(2)
          -d               like -db
          -m, -dG, -dL and -dM are accepted without effect.
        """;
}
