using Buoy.Balancer.Health;
using Buoy.Linux.Sockets;
using Buoy.Tls;

namespace Buoy.Balancer.Control;

/// <content>
/// Checks over TLS (<c>check-ssl</c>, <c>http-check connect ssl</c>). A handshake runs between connecting and the
/// check's first step, and all later data is sent in TLS records.
/// </content>
public sealed partial class HealthChecker
{
    private const string HandshakeFailure = "SSL handshake failure", FatalError = "SSL fatal error";

    private static byte[] Encrypt(TlsClientSession tls, byte[] data)
    {
        // An error is ignored here, because the next read of the session reports it.
        _ = tls.Write(data);
        return tls.Take();
    }

    /// <summary>
    /// Handles a failed send. The reason may be in a TLS alert that arrived earlier, so that is read first.
    /// </summary>
    private static CheckEffect Broken(ServerCheck c, TlsClientSession tls, int errno)
    {
        if (c.IsHandshaking)
        {
            return c.Run!.OnHandshakeFailed(HandshakeFailure);
        }

        Span<byte> last = stackalloc byte[ReadSize];
        tls.Put(last[..Math.Max(0, ControlSocket.Receive(c.Fd, last))]);
        return c.Run!.OnClosed(tls.Read(last) == -2 ? FatalError : ControlSocket.ErrorText(errno));
    }

    /// <summary>Advances the handshake. Called at its start, and whenever records have arrived.</summary>
    private void ContinueHandshake(ServerCheck c, TlsClientSession tls)
    {
        var run = c.Run!;
        var state = tls.Handshake();
        Queue(c, tls.Take());
        if (Flush(c) is { } broken)
        {
            Act(c, broken);
        }
        else if (state == HandshakeState.Failed)
        {
            Act(c, run.OnHandshakeFailed(
                tls.IsForAnotherName ? c.Server.Config.Tls.OtherName(c.Rule) : HandshakeFailure));
        }
        else if (state == HandshakeState.Done)
        {
            c.IsHandshaking = false;
            Opened(c, run);
            if (ReferenceEquals(c.Tls, tls))
            {
                // The server's first data may have arrived together with its last handshake record.
                Deliver(c, run, tls, 0);
            }
        }
    }

    /// <summary>
    /// Handles received records, or the close of the connection. An <paramref name="errno"/> above 0 means that it
    /// closed with an error.
    /// </summary>
    private void Received(ServerCheck c, CheckRun run, TlsClientSession tls, ReadOnlySpan<byte> records, int errno)
    {
        tls.Put(records);
        if (!c.IsHandshaking)
        {
            Deliver(c, run, tls, errno);
        }
        else if (c.Ended)
        {
            Act(c, run.OnHandshakeFailed(HandshakeFailure));
        }
        else
        {
            ContinueHandshake(c, tls);
        }
    }

    /// <summary>Decrypts the received records and passes the data to the check.</summary>
    private void Deliver(ServerCheck c, CheckRun run, TlsClientSession tls, int errno)
    {
        // The buffer holds one read, plus a record that was incomplete before.
        var clear = new byte[2 * ReadSize];
        int length = 0, n;
        do
        {
            n = tls.Read(clear.AsSpan(length));
            if (n > 0)
            {
                length += n;
            }
        }
        while (n > 0 && length < clear.Length);

        c.Ended |= n is 0 or -2;
        if (length > 0)
        {
            OnPlaintext(c, run, clear.AsSpan(0, length));
        }
        else if (n == -2)
        {
            Act(c, run.OnClosed(FatalError));
        }
        else if (c.Ended)
        {
            Act(c, run.OnClosed(errno > 0 ? ControlSocket.ErrorText(errno) : null));
        }
    }
}
