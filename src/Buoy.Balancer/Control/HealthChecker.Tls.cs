using Buoy.Balancer.Health;
using Buoy.Linux;
using Buoy.Tls;

namespace Buoy.Balancer.Control;

/// <content>
/// Checks over TLS (<c>check-ssl</c>, <c>http-check connect ssl</c>): a handshake between the connection and the
/// check's first step, and records instead of clear bytes from there on.
/// </content>
public sealed partial class HealthChecker
{
    private const string HandshakeFailure = "SSL handshake failure", FatalError = "SSL fatal error";

    private static byte[] Encrypt(TlsClientSession tls, byte[] data)
    {
        // A session that is broken says so when it is read.
        _ = tls.Write(data);
        return tls.Take();
    }

    /// <summary>Nothing can be sent any more. Why may stand in an alert that came before.</summary>
    private static CheckEffect Broken(ServerCheck c, TlsClientSession tls, int errno)
    {
        if (c.Shaking)
        {
            return c.Run!.OnHandshakeFailed(HandshakeFailure);
        }

        Span<byte> last = stackalloc byte[ReadSize];
        tls.Put(last[..Math.Max(0, ControlSocket.Receive(c.Fd, last))]);
        return c.Run!.OnClosed(tls.Read(last) == -2 ? FatalError : ControlSocket.ErrorText(errno));
    }

    /// <summary>Goes on with the handshake: at its begin, and whenever records came.</summary>
    private void Shake(ServerCheck c, TlsClientSession tls)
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
            c.Shaking = false;
            Opened(c, run);
            if (ReferenceEquals(c.Tls, tls))
            {
                // The server's first words may have come with its last record of the handshake.
                Deliver(c, run, tls, 0);
            }
        }
    }

    /// <summary>Records came, or the connection's end (<paramref name="errno"/> above 0: by an error).</summary>
    private void Received(ServerCheck c, CheckRun run, TlsClientSession tls, ReadOnlySpan<byte> records, int errno)
    {
        tls.Put(records);
        if (!c.Shaking)
        {
            Deliver(c, run, tls, errno);
        }
        else if (c.Ended)
        {
            Act(c, run.OnHandshakeFailed(HandshakeFailure));
        }
        else
        {
            Shake(c, tls);
        }
    }

    /// <summary>Tells the run what the records say.</summary>
    private void Deliver(ServerCheck c, CheckRun run, TlsClientSession tls, int errno)
    {
        // What was received at once, and a record that was not whole before.
        var clear = new byte[2 * ReadSize];
        int length = 0, n;
        while ((n = tls.Read(clear.AsSpan(length))) > 0 && (length += n) < clear.Length)
        {
        }

        c.Ended |= n is 0 or -2;
        if (length > 0)
        {
            OnPlaintext(c, run, clear.AsSpan(0, length));
        }
        else if (c.Ended)
        {
            Act(c, run.OnClosed(n == -2 ? FatalError : errno > 0 ? ControlSocket.ErrorText(errno) : null));
        }
    }
}
