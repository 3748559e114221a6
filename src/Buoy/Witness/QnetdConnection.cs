using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Buoy.Linux;
using Buoy.Membership.Qnetd;

namespace Buoy.Witness;

/// <summary>
/// A connection between corosync-qdevice and corosync-qnetd, from either side: plain at first, then perhaps with TLS.
/// It reads beside the loop and hands each message to it; the next is read when that one has been handled.
/// </summary>
/// <param name="secure">Does the handshake: the stream to go on with, and the name in the other's certificate.</param>
internal sealed class QnetdConnection(
    EventLoop loop, Socket socket, Func<Stream, Task<(SslStream Stream, string Name)>> secure) : IDisposable
{
    private Stream _stream = new NetworkStream(socket, ownsSocket: true);
    private Task _writing = Task.CompletedTask;
    private bool _secures;
    private bool _disposed;

    /// <summary>A message came; on the loop.</summary>
    public required Action<QnetdMessage> Received { get; init; }

    /// <summary>TLS stands, with whom; on the loop.</summary>
    public required Action<string> Secured { get; init; }

    /// <summary>It has ended, and why; on the loop, unless it was ended here.</summary>
    public required Action<string> Closed { get; init; }

    /// <summary>Begins to read.</summary>
    public void Begin() => _ = Run();

    /// <summary>Sends a message, after those before it.</summary>
    public void Send(QnetdMessage message) => _writing = Write(_writing, message.Encode());

    /// <summary>From a message's handler: the handshake comes next.</summary>
    public void Secure() => _secures = true;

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
                if (_secures)
                {
                    _secures = false;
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

    /// <summary>Not a byte more than the message: a handshake may follow at once.</summary>
    private async Task<QnetdMessage?> Read()
    {
        byte[] head = new byte[QnetdMessage.HeadBytes];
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
            // The reader learns of it as well, and tells.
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
