namespace Buoy.Balancer.Engine;

/// <summary>
/// The reason why a connection failed before its stream began. The numbers are those of fc_err (manual 7.3.3).
/// </summary>
internal enum ConnectionError
{
    None = 0,
    ProxyAbort = 11,
    ProxyError = 12,
    ProxyTimeout = 13,
    ProxyTruncated = 14,
    ProxyNotHeader = 15,
    ProxyInvalid = 16,
    ProxyBadProtocol = 17,
    NetScalerAbort = 18,
    NetScalerError = 19,
    NetScalerTimeout = 20,
    NetScalerTruncated = 21,
    NetScalerBadMagic = 22,
    NetScalerBadProtocol = 23,
    TlsAbort = 24,
    TlsError = 25,
    TlsTimeout = 26,
    TlsAuthority = 30,
    TlsCertificate = 31,
    TlsUnexpectedName = 32,
    TlsOtherName = 33,
    TlsHandshake = 34,
}

/// <summary>The messages of <see cref="ConnectionError"/>.</summary>
internal static class ConnectionErrors
{
    private static readonly string[] Names =
    [
        "PRX_EMPTY", "PRX_ABORT", "PRX_TIMEOUT", "PRX_TRUNCATED", "PRX_NOT_HDR", "PRX_BAD_HDR", "PRX_BAD_PROTO",
        "CIP_EMPTY", "CIP_ABORT", "CIP_TIMEOUT", "CIP_TRUNCATED", "CIP_BAD_MAGIC", "CIP_BAD_PROTO", "SSL_EMPTY",
        "SSL_ABORT", "SSL_TIMEOUT", "SSL_TOO_MANY", "SSL_NO_MEM", "SSL_RENEG", "SSL_CA_FAIL", "SSL_CRT_FAIL",
        "SSL_MISMATCH", "SSL_MISMATCH_SNI", "SSL_HANDSHAKE",
    ];

    /// <summary>fc_err_name.</summary>
    public static string Name(ConnectionError error)
    {
        if (error == ConnectionError.None)
        {
            return "";
        }

        return Names[error - ConnectionError.ProxyAbort];
    }

    public static string Text(ConnectionError error) => error switch
    {
        ConnectionError.None => "Success",
        ConnectionError.ProxyAbort => "Connection closed while waiting for PROXY protocol header",
        ConnectionError.ProxyError => "Connection error while waiting for PROXY protocol header",
        ConnectionError.ProxyTimeout => "Timeout while waiting for PROXY protocol header",
        ConnectionError.ProxyTruncated => "Truncated PROXY protocol header received",
        ConnectionError.ProxyNotHeader => "Received something which does not look like a PROXY protocol header",
        ConnectionError.ProxyInvalid => "Received an invalid PROXY protocol header",
        ConnectionError.ProxyBadProtocol => "Received an unhandled protocol in the PROXY protocol header",
        ConnectionError.NetScalerAbort => "Connection closed while waiting for NetScaler Client IP header",
        ConnectionError.NetScalerError => "Connection error while waiting for NetScaler Client IP header",
        ConnectionError.NetScalerTimeout => "Timeout while waiting for a NetScaler Client IP header",
        ConnectionError.NetScalerTruncated => "Truncated NetScaler Client IP header received",
        ConnectionError.NetScalerBadMagic => "Received an invalid NetScaler Client IP magic number",
        ConnectionError.NetScalerBadProtocol => "Received an unhandled protocol in the NetScaler Client IP header",
        ConnectionError.TlsAbort => "Connection closed during SSL handshake",
        ConnectionError.TlsError => "Connection error during SSL handshake",
        ConnectionError.TlsTimeout => "Timeout during SSL handshake",
        ConnectionError.TlsAuthority => "SSL client CA chain cannot be verified",
        ConnectionError.TlsCertificate => "SSL client certificate not trusted",
        ConnectionError.TlsUnexpectedName =>
            "Server presented an SSL certificate different from the configured one",
        ConnectionError.TlsOtherName => "Server presented an SSL certificate different from the expected one",
        ConnectionError.TlsHandshake => "SSL handshake failure",
        _ => "Unknown connection error",
    };
}
