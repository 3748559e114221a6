using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;

namespace Buoy.Tls;

/// <summary>
/// Loads OpenSSL and reports whether it is available. A configuration without TLS runs without it.
/// </summary>
public static class TlsLibrary
{
    private static readonly Lazy<string?> Found = new(
        () => Load(static () => OpenSsl.OPENSSL_init_ssl(OpenSsl.InitNoAtExit, 0)));

    /// <summary>
    /// The reason why TLS is not available on this machine, with advice, or null if OpenSSL is loaded.
    /// </summary>
    public static string? Problem => Found.Value;

    /// <summary>
    /// OpenSSL's version, such as <c>3.0.19</c>, or null if it is not available. Reading this loads OpenSSL.
    /// </summary>
    public static unsafe string? Version
    {
        get
        {
            if (Problem is not null)
            {
                return null;
            }

            return Marshal.PtrToStringUTF8((nint)OpenSsl.OpenSSL_version(6));
        }
    }

    /// <summary>
    /// Computes any digest that OpenSSL knows, into a buffer of 64 bytes. Returns its length, or 0 after a failure.
    /// </summary>
    public static int Digest(string name, ReadOnlySpan<byte> data, Span<byte> into)
    {
        if (Problem is null
            && OpenSslCertificates.EVP_Q_digest(
                0, name, 0, data, (nuint)data.Length, into[..64], out nuint length) == 1)
        {
            return (int)length;
        }

        return 0;
    }

    /// <summary>
    /// Clears the thread's error queue; call it before SSL_read. The .NET runtime's cryptography leaves its errors in
    /// the same queue, and OpenSSL would take one of them for a failure of this connection (SSL_get_error(3)). Peeking
    /// first is cheaper than always clearing.
    /// </summary>
    internal static void ClearErrors()
    {
        if (OpenSslRecords.ERR_peek_error() != 0)
        {
            OpenSsl.ERR_clear_error();
        }
    }

    /// <summary>Makes the first call of a library, which loads it.</summary>
    internal static string? Load(Func<int> first)
    {
        try
        {
            if (first() == 1)
            {
                return null;
            }

            return "OpenSSL could not be initialised (is its configuration file, openssl.cnf, right?).";
        }
        catch (Exception e) when (e is DllNotFoundException or EntryPointNotFoundException)
        {
            return $"TLS needs OpenSSL 3, and {OpenSsl.Ssl} cannot be loaded on this machine. "
                + "Install it: package libssl3 (Debian, Ubuntu) or openssl-libs (Fedora, RHEL).";
        }
    }
}
