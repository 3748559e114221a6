using Buoy.Tls;

namespace Buoy.Balancer.Logging;

/// <summary>The client's TLS data for a log line.</summary>
/// <param name="Version">The value of %sslv.</param>
public readonly record struct TlsLog(string Version, TlsConnection Connection)
{
    /// <summary>
    /// Writes the fields that <c>option httpslog</c> has before the version and cipher (configuration manual 8.2.4).
    /// </summary>
    internal static void WriteSummary(ref LogText into, TlsConnection? tls)
    {
        if (tls is null)
        {
            into.Add("0/-/-/-/0 -"u8);
            return;
        }

        into.Add("0/"u8);
        into.AddHex((long)tls.Error, 16);
        into.Add("/"u8);
        into.Add(tls.CertificateError);
        into.Add("/"u8);
        into.Add(tls.AuthorityError);
        into.Add(tls.IsResumed ? "/1 "u8 : "/0 "u8);
        into.Add(tls.ServerNameBytes is [_, ..] name ? name : "-"u8);
    }
}
