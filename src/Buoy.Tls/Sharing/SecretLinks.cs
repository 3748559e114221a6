using System.Text;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Tls.Sharing;

/// <summary>
/// One side's connections between a node's daemon and its balancers. Each side first sends all the secrets that it has,
/// and then each new one. Neither side ever blocks on the other.
/// </summary>
/// <param name="came">Receives each secret that the other side sends.</param>
public sealed class SecretLinks(EventLoop loop, Action<SharedSecret> came) : IDisposable
{
    private const int MaxLine = 1 << 18;
    private readonly Dictionary<int, (List<byte> In, List<byte> Out)> _links = [];

    /// <summary>Takes over a connection, and queues the known secrets for it.</summary>
    public void Add(int fd, IEnumerable<SharedSecret> known)
    {
        _links[fd] = ([], [.. known.SelectMany(static s => Encoding.ASCII.GetBytes(s.Line))]);
        loop.Add(fd, PollEvents.Readable | PollEvents.Writable, _ => OnReady(fd));
    }

    /// <summary>Sends a secret on all connections.</summary>
    public void Broadcast(SharedSecret secret)
    {
        foreach (var (fd, link) in _links)
        {
            link.Out.AddRange(Encoding.ASCII.GetBytes(secret.Line));
            Send(fd, link.Out);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _links.Keys.ToList().ForEach(Close);

    /// <summary>
    /// Sends as much as the socket accepts. A failure is ignored here: it shows up when reading, after the other side's
    /// last messages.
    /// </summary>
    private void Send(int fd, List<byte> waiting)
    {
        waiting.RemoveRange(0, waiting.Count == 0 ? 0 : Math.Max(0, ControlSocket.Send(fd, [.. waiting])));
        loop.Modify(fd, PollEvents.Readable | (waiting.Count > 0 ? PollEvents.Writable : 0));
    }

    private void OnReady(int fd)
    {
        var (text, waiting) = _links[fd];
        Send(fd, waiting);
        Span<byte> buffer = stackalloc byte[16384];
        int n = ControlSocket.Receive(fd, buffer);
        if ((n <= 0 && n != -ControlSocket.EAgain) || text.Count > MaxLine)
        {
            Close(fd);
            return;
        }

        text.AddRange(buffer[..Math.Max(0, n)]);
        while (true)
        {
            int end = text.IndexOf((byte)'\n');
            if (end < 0)
            {
                break;
            }

            var secret = SharedSecret.Read(Encoding.ASCII.GetString([.. text[..end]]));
            text.RemoveRange(0, end + 1);

            // A line that cannot be parsed comes from a later release, and is skipped.
            if (secret is not null)
            {
                came(secret);
            }
        }
    }

    private void Close(int fd)
    {
        _links.Remove(fd);
        loop.Remove(fd);
        ControlSocket.Close(fd);
    }
}
