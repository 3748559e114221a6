namespace Buoy.Balancer.State;

/// <summary>The limits that end or refuse traffic, and that HAProxy lacks (limits.md, "Guards").</summary>
internal enum Guard { Http2Frames, Http2Headers, Http3Frames, QuicHandshakes, TlsRecords, UdpFlows }

/// <summary>Names a guard in the log when it acts, because a session's own line blames the peer.</summary>
internal sealed class GuardLog
{
    /// <summary>For each guard: a flood must not fill the log.</summary>
    private const int ReportEveryMs = 1000;
    private readonly long[] _mutedUntil = new long[Enum.GetValues<Guard>().Length];

    public Action<string>? Write { get; set; }

    /// <summary>Any thread may call it.</summary>
    public void Report(Guard guard, string proxy, System.Net.IPEndPoint? peer = null)
    {
        ref long silentUntil = ref _mutedUntil[(int)guard];
        long now = Environment.TickCount64, until = Volatile.Read(ref silentUntil);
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
