using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>
/// Fetches for the client and server connections, the configured timeouts, and the captured request line (manual 7.3.2,
/// 7.3.3).
/// </summary>
internal static unsafe class SideFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("fc_dst", "", SampleType.Ipv4, SampleSource.ClientAddress, ClientDestination) { NeedsStream = true },
        new("fc_dst_port", "", SampleType.Sint, SampleSource.ClientAddress, ClientDestinationPort)
            { NeedsStream = true },
        new("fc_http_major", "", SampleType.Sint, SampleSource.ClientAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => Major(c.ClientMajor, ref s)),
        new("quic_enabled", "", SampleType.Bool, SampleSource.InternalState, QuicEnabled),
        new("bc_http_major", "", SampleType.Sint, SampleSource.ServerAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => c.Server >= 0 && Major(c.ServerMajor, ref s)),
        new("bc_src", "", SampleType.Sint, SampleSource.ServerAddress,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                SocketSamples.Address(c.LoadServer().ServerSource, ref s)),
        new("bc_src_port", "", SampleType.Sint, SampleSource.ServerAddress,
            (SampleScope c, SampleArguments _, ref Sample s) => SocketSamples.Port(c.LoadServer().ServerSource, ref s)),
        new("bc_dst", "", SampleType.Sint, SampleSource.ServerAddress,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                SocketSamples.Address(c.LoadServer().ServerDestination, ref s)),
        new("bc_dst_port", "", SampleType.Sint, SampleSource.ServerAddress,
            (SampleScope c, SampleArguments _, ref Sample s) =>
                SocketSamples.Port(c.LoadServer().ServerDestination, ref s)),
        new("fe_client_timeout", "", SampleType.Sint, SampleSource.Frontend, ClientTimeout),
        new("be_server_timeout", "", SampleType.Sint, SampleSource.Backend, ServerTimeout),
        new("be_tunnel_timeout", "", SampleType.Sint, SampleSource.Backend, TunnelTimeout),
        new("fe_defbe", "", SampleType.Str, SampleSource.Frontend, DefaultBackend),
        new("capture.req.method", "", SampleType.Str, SampleSource.Request, KeptMethod) { NeedsStream = true },
        new("capture.req.uri", "", SampleType.Str, SampleSource.Request, KeptUri) { NeedsStream = true },
        new("capture.req.ver", "", SampleType.Str, SampleSource.Request,
            (SampleScope c, SampleArguments _, ref Sample s) => c.Stream?.Line is { Present: true } line
                ? Version(c, line.Minor, ref s) : Version(c, c.Request, ref s)) { NeedsStream = true },
        new("capture.res.ver", "", SampleType.Str, SampleSource.Request,
            (SampleScope c, SampleArguments _, ref Sample s) => c.Stream?.ResponseMinor is int minor && minor >= 0
                ? Version(c, minor, ref s) : Version(c, c.Response, ref s)) { NeedsStream = true },
    ];

    private static bool Version(SampleScope scope, int minor, ref Sample sample) =>
        sample.SetCopy(scope, minor == 0 ? "HTTP/1.0"u8 : "HTTP/1.1"u8);

    /// <summary>fc_dst: the destination address of the client connection itself.</summary>
    private static bool ClientDestination(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        SocketSamples.Address(scope.LoadConnectionDestination(), ref sample);

    private static bool ClientDestinationPort(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        SocketSamples.Port(scope.LoadConnectionDestination(), ref sample);

    /// <summary>
    /// quic_enabled: true only if QUIC is really listening. Configurations make Alt-Svc depend on it, so a bind that
    /// was skipped must not count.
    /// </summary>
    private static bool QuicEnabled(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetBool(scope.State is { Quic.IsListening: true });
        return true;
    }

    private static bool Major(int major, ref Sample sample)
    {
        sample.SetInteger(major);
        return true;
    }

    private static bool ClientTimeout(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        scope.Frontend >= 0 && Timeout(scope.Config?.Proxies[scope.Frontend].Timeouts.Client, ref sample);

    private static bool ServerTimeout(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        BackSide(scope) >= 0 && Timeout(scope.Config?.Proxies[BackSide(scope)].Timeouts.Server, ref sample);

    private static bool TunnelTimeout(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        BackSide(scope) >= 0 && Timeout(scope.Config?.Proxies[BackSide(scope)].Timeouts.Tunnel, ref sample);

    /// <summary>Returns the stream's backend, or its frontend while it has no backend.</summary>
    private static int BackSide(SampleScope scope) => scope.Backend >= 0 ? scope.Backend : scope.Frontend;

    private static bool Timeout(int? milliseconds, ref Sample sample)
    {
        sample.SetInteger(milliseconds ?? 0);
        return true;
    }

    private static bool DefaultBackend(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        scope.Config is { } config && scope.Frontend >= 0
        && config.Proxies[scope.Frontend].DefaultBackend is { } backend && backend >= 0
        && sample.SetCopy(scope, config.Proxies[backend].Name);

    private static bool KeptMethod(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.Stream?.Line is { Present: true } line)
        {
            return sample.SetCopy(scope, line.Method);
        }

        return scope.Request.Present && sample.SetCopy(scope, scope.Request.MethodBytes);
    }

    private static bool KeptUri(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (scope.Stream?.Line is { Present: true } line)
        {
            return sample.SetCopy(scope, HttpMessage.PathOf(line.Uri)) && sample.Length > 0;
        }

        return scope.Request.Present && sample.SetCopy(scope, scope.Request.PathAndQuery) && sample.Length > 0;
    }

    private static bool Version(SampleScope scope, HttpMessage m, ref Sample sample) =>
        m.Present && sample.SetCopy(scope, m.Minor == 0 ? "HTTP/1.0"u8 : "HTTP/1.1"u8);
}
