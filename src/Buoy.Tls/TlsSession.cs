using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;

namespace Buoy.Tls;

/// <summary>The TLS session of a connection to a server, which the next connection can resume.</summary>
public sealed class TlsSession : SafeHandle
{
    private TlsSession(nint session)
        : base(0, ownsHandle: true) => SetHandle(session);

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    internal nint Pointer => handle;

    /// <summary>
    /// Returns a copy for another connection. OpenSSL modifies a session that is in use, so threads must not share one.
    /// </summary>
    public TlsSession? Copy() => CopyOf(handle);

    /// <summary>Returns a copy of an OpenSSL session, or null if it cannot be resumed.</summary>
    internal static TlsSession? CopyOf(nint session)
    {
        if (session == 0 || OpenSslRecords.SSL_SESSION_is_resumable(session) != 1)
        {
            return null;
        }

        nint copy = OpenSslRecords.SSL_SESSION_dup(session);
        return copy != 0 ? new TlsSession(copy) : null;
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        OpenSslRecords.SSL_SESSION_free(handle);
        return true;
    }
}
