using System.Net;
using System.Net.Sockets;

namespace Buoy.Features.Demo.Lab;

/// <summary>
/// Relays connections between a Unix socket and a TCP address. Two relays bring the lab's stats page out of its
/// namespaces: one in the client's host, from a Unix socket to the floating IP, and one outside, from 127.0.0.1 to that
/// socket.
/// </summary>
internal static class LabRelay
{
    /// <summary>
    /// <c>lab relay unix:PATH tcp:ADDRESS:PORT</c> or the other way round: listens on the first address and connects to
    /// the second. Prints <c>ready</c> when it listens.
    /// </summary>
    public static int Run(string[] args)
    {
        var listener = Listen(Parse(args[0]));
        Console.Out.WriteLine("ready");
        Serve(listener, Parse(args[1]), CancellationToken.None).GetAwaiter().GetResult();
        return 0;
    }

    /// <summary>Opens the listening socket. Connections queue up until <see cref="Serve"/> is called.</summary>
    public static Socket Listen(EndPoint from)
    {
        var listener = New(from);
        listener.Bind(from);
        listener.Listen(64);
        return listener;
    }

    /// <summary>Relays until cancelled, and closes the listener.</summary>
    public static async Task Serve(Socket from, EndPoint to, CancellationToken cancel)
    {
        using var listener = from;
        try
        {
            while (true)
            {
                _ = Connection(await listener.AcceptAsync(cancel).ConfigureAwait(false), to);
            }
        }
        catch (OperationCanceledException)
        {
            return;
        }
    }

    private static EndPoint Parse(string text)
    {
        if (text.StartsWith("unix:", StringComparison.Ordinal))
        {
            return new UnixDomainSocketEndPoint(text[5..]);
        }

        return IPEndPoint.Parse(text[4..]);
    }

    private static Socket New(EndPoint e)
    {
        if (e is UnixDomainSocketEndPoint)
        {
            return new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        }

        return new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    }

    private static async Task Connection(Socket client, EndPoint to)
    {
        using var a = client;
        using var b = New(to);
        try
        {
            await b.ConnectAsync(to).ConfigureAwait(false);
            using var x = new NetworkStream(a);
            using var y = new NetworkStream(b);
            await Task.WhenAny(x.CopyToAsync(y), y.CopyToAsync(x)).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            // The target is unreachable, as during a failover. The browser sees a closed connection and tries again.
            return;
        }
    }
}
