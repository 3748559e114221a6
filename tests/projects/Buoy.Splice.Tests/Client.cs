using System.Net.Sockets;

namespace Buoy.Splice.Tests;

/// <summary>Sends bytes that say where they stand, and checks each that comes back.</summary>
internal sealed class Client(Socket socket) : IDisposable
{
    public void Ask(int from, int bytes)
    {
        byte[] sent = new byte[bytes], got = new byte[bytes];
        for (int i = 0; i < bytes; i++)
        {
            sent[i] = (byte)((from + i) * 2654435761u >> 24);
        }

        var sender = Task.Factory.StartNew(() => socket.Send(sent), TaskCreationOptions.LongRunning);
        for (int at = 0; at < bytes;)
        {
            int n = socket.Receive(got, at, bytes - at, SocketFlags.None);
            Assert.True(n > 0, $"the connection ended after {at} bytes");
            at += n;
        }

        sender.Wait();
        Assert.True(got.AsSpan().SequenceEqual(sent), "other bytes came back");
    }

    public void SendEnd() => socket.Shutdown(SocketShutdown.Send);

    public void ReadEnd() => Assert.Equal(0, socket.Receive(new byte[10]));

    public void Dispose() => socket.Dispose();
}
