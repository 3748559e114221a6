using Buoy.Balancer.Language;

namespace Buoy.Balancer.Engine.Clients;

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

/// <summary>The names and messages of <see cref="ConnectionError"/>.</summary>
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

    public static string Text(ConnectionError error) => HaproxyTexts.ConnectionError((int)error);
}
