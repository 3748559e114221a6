namespace Buoy.Balancer.State;

/// <summary>
/// The limits that close connections or refuse traffic, and that HAProxy lacks (limits.md, "Guards").
/// </summary>
internal enum Guard { Http2Frames, Http2Headers, Http3Frames, QuicHandshakes, TlsRecords, UdpFlows }

/// <summary>Logs the name of a guard when it acts, because the session's own log line would blame the peer.</summary>
internal sealed class GuardLog
{
    /// <summary>The minimum interval between two reports of one guard, so that a flood does not fill the log.</summary>
    private const int ReportEveryMs = 1000;
    private readonly long[] _mutedUntil = new long[Enum.GetValues<Guard>().Length];

    public Action<string>? Write { get; set; }

    /// <summary>Logs that a guard has acted. Thread-safe.</summary>
    public void Report(Guard guard, string proxy, System.Net.IPEndPoint? peer = null)
    {
        ref long silentUntil = ref _mutedUntil[(int)guard];
        long now = Environment.TickCount64;
        long until = Volatile.Read(ref silentUntil);
        if (now >= until && Interlocked.CompareExchange(ref silentUntil, now + ReportEveryMs, until) == until)
        {
            Write?.Invoke($"Guard {Describe(guard)} (proxy '{proxy}'{(peer is null ? "" : $", client {peer}")}).");
        }
    }

    private static string Describe(Guard guard) => guard switch
    {
        Guard.Http2Frames => "h2-frames closed a connection that sent too many frames without content",
        Guard.Http2Headers => "h2-headers closed a connection whose header block was far beyond tune.bufsize",
        Guard.Http3Frames => "h3-frames closed a connection that sent too many frames without content",
        Guard.QuicHandshakes => "quic-handshakes delayed a client, because too many handshakes are under way",
        Guard.TlsRecords => "tls-records closed a connection that sent too many records without content",
        _ => "udp-flows dropped the datagram of a new client, because the section has reached its maxconn",
    };
}
