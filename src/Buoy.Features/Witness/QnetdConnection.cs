using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Membership.Qnetd;

namespace Buoy.Features.Witness;

/// <summary>
/// Either side of a connection between corosync-qdevice and corosync-qnetd. It starts in plain text and may switch to
/// TLS. It reads outside the event loop and posts each message to the loop; the next message is read once that one has
/// been handled.
/// </summary>
/// <param name="secure">
/// Performs the TLS handshake. Returns the stream to continue with, and the name in the peer's certificate.
/// </param>
internal sealed class QnetdConnection(
    EventLoop loop, Socket socket, Func<Stream, Task<(SslStream Stream, string Name)>> secure) : IDisposable
{
    private Stream _stream = new NetworkStream(socket, ownsSocket: true);
    private Task _writing = Task.CompletedTask;
    private bool _handshakeRequested;
    private bool _disposed;

    /// <summary>Called on the event loop for each received message.</summary>
    public required Action<QnetdMessage> Received { get; init; }

    /// <summary>Called on the event loop after the TLS handshake, with the name in the peer's certificate.</summary>
    public required Action<string> Secured { get; init; }

    /// <summary>
    /// Called on the event loop with the reason when the connection has closed, unless this side disposed it.
    /// </summary>
    public required Action<string> Closed { get; init; }

    /// <summary>Begins to read.</summary>
    public void Begin() => _ = Run();

    /// <summary>Sends a message, after those before it.</summary>
    public void Send(QnetdMessage message) => _writing = Write(_writing, message.Encode());

    /// <summary>Requests a TLS handshake before the next message is read. Call it from a message handler.</summary>
    public void Secure() => _handshakeRequested = true;

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed = true;
        _stream.Dispose();
    }

    private async Task Run()
    {
        string why = "closed by the peer";
        try
        {
            while (await Read() is { } message)
            {
                await OnLoop(() => Received(message));
                if (_handshakeRequested)
                {
                    _handshakeRequested = false;
                    await _writing;
                    var (stream, name) = await secure(_stream);
                    _stream = stream;
                    await OnLoop(() => Secured(name));
                }
            }
        }
        catch (Exception e) when (e is IOException or AuthenticationException or SocketException
            or ObjectDisposedException or CryptographicException)
        {
            why = e.Message;
        }

        loop.Post(() =>
        {
            if (!_disposed)
            {
                Dispose();
                Closed(why);
            }
        });
    }

    /// <summary>Reads exactly one message and no byte more, because a TLS handshake may follow at once.</summary>
    private async Task<QnetdMessage?> Read()
    {
        byte[] head = new byte[QnetdMessage.HeaderBytes];
        if (await _stream.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false) < head.Length)
        {
            return null;
        }

        int length = BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(2));
        byte[] message = new byte[Math.Clamp(length, 0, QnetdMessage.MaxBytes) + head.Length];
        head.CopyTo(message, 0);
        await _stream.ReadExactlyAsync(message.AsMemory(head.Length));
        return QnetdMessage.Read(message, out _);
    }

    private async Task Write(Task before, byte[] bytes)
    {
        try
        {
            await before;
            await _stream.WriteAsync(bytes);
        }
        catch (Exception e) when (e is IOException or SocketException or ObjectDisposedException)
        {
            // The read loop fails too, and reports the error.
        }
    }

    private Task OnLoop(Action action)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        loop.Post(() =>
        {
            if (!_disposed)
            {
                action();
            }

            done.SetResult();
        });
        return done.Task;
    }
}
