namespace Buoy.Features.Migrate;

/// <summary>The timing of keepalived's check of a real server. The defaults are those of keepalived.conf(5).</summary>
/// <param name="Retries">How often a failed check is repeated before the server is down.</param>
/// <param name="RetryMs">The pause before each retry.</param>
internal readonly record struct KeepalivedCheckTimes(int LoopMs, int Retries, int RetryMs, int TimeoutMs)
{
    private const int DefaultLoopMs = 60_000, DefaultHttpRetryMs = 3000, DefaultRetryMs = 1000, DefaultTimeoutMs = 5000;

    /// <summary>
    /// A setting in the check overrides one in its real server, and that overrides one in the virtual server.
    /// </summary>
    public static KeepalivedCheckTimes Of(
        KeepalivedStatement service, KeepalivedStatement server, KeepalivedStatement check)
    {
        KeepalivedStatement? Line(params string[] names) =>
            ((KeepalivedStatement?[])[check.Take(names), server.Take(names), service.Take(names)])
            .FirstOrDefault(static line => line is not null);
        int Time(string name, int byDefault)
        {
            int ms = Line(name)?.Milliseconds() ?? 0;
            return ms > 0 ? ms : byDefault;
        }

        int loopMs = Time("delay_loop", DefaultLoopMs);
        if (Line("delay_loop") is null)
        {
            service.Remark ??= "without a delay_loop, its servers are checked only once a minute, as by keepalived";
        }

        var (retries, retryMs) = check.Name switch
        {
            "HTTP_GET" or "SSL_GET" => (1, DefaultHttpRetryMs),
            "DNS_CHECK" => (3, loopMs),
            "MISC_CHECK" => (0, DefaultRetryMs),
            _ => (1, DefaultRetryMs),
        };
        return new(loopMs, Line("retry", "nb_get_retry")?.Number(0, 1000) ?? retries,
            Time("delay_before_retry", retryMs), Time("connect_timeout", DefaultTimeoutMs));
    }
}
