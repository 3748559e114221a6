using System.Runtime.InteropServices;
using Buoy.Linux;

namespace Buoy.Tls;

/// <summary>The keys that a connection to a server agreed on, for the next one.</summary>
public sealed class TlsSession : SafeHandle
{
    private TlsSession(nint session)
        : base(0, ownsHandle: true) => SetHandle(session);

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    internal nint Pointer => handle;

    /// <summary>One for another connection. OpenSSL changes a session that is in use, so threads share none.</summary>
    public TlsSession? Copy() => CopyOf(handle);

    /// <summary>Null where it cannot be resumed.</summary>
    internal static TlsSession? CopyOf(nint session)
    {
        if (session != 0 && OpenSslRecords.SSL_SESSION_is_resumable(session) == 1
            && OpenSslRecords.SSL_SESSION_dup(session) is not 0 and var copy)
        {
            return new TlsSession(copy);
        }

        return null;
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        OpenSslRecords.SSL_SESSION_free(handle);
        return true;
    }
}
