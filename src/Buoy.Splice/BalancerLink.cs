using System.Globalization;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice;

/// <summary>The daemon's connection to one balancer.</summary>
/// <param name="path">The path of the balancer's listening socket.</param>
/// <param name="fd">The descriptor of the connection to the balancer.</param>
internal sealed class BalancerLink(string path, int fd, SpliceOutbox outbox)
{
    public string Path => path;

    public int Fd => fd;

    public SpliceOutbox Outbox => outbox;

    /// <summary>The addresses on which the balancer listens.</summary>
    public SpliceEntry[] Binds { get; set; } = [];

    /// <summary>The balancer's last response to <see cref="SpliceMessageKind.Census"/>.</summary>
    public SpliceEntry[] Census { get; set; } = [];

    /// <summary>
    /// The balancer's last <see cref="SpliceMessageKind.Findings"/>, or null if it has no information.
    /// </summary>
    public List<BackendFinding>? Findings { get; set; }

    /// <summary>Whether the balancer has reported that it was stopped.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>Whether the balancer's messages stay unread until the outbox is empty.</summary>
    public bool IsPaused { get; set; }

    public bool IsGone { get; set; }

    public bool Serves(Endpoint front) => Array.Exists(Binds, b => b.Accepts(front));
}

/// <summary>The Unix sockets in the run directory on which balancers wait for a daemon to connect.</summary>
public static class BalancerSockets
{
    private const string Prefix = "splice-";

    /// <summary>
    /// A socket refuses connections between its bind and its listen. This lock keeps another thread from removing it as
    /// stale in that time.
    /// </summary>
    private static readonly Lock Listening = new();
    private static int s_made;

    /// <summary>
    /// Creates a listening socket for a balancer that is about to start. The caller must close it. Returns null on
    /// failure.
    /// </summary>
    public static int? Listen(string directory)
    {
        string name = string.Create(
            CultureInfo.InvariantCulture, $"{Prefix}{EventLoop.Now:x}-{Interlocked.Increment(ref s_made)}");
        string path = Path.Combine(directory, name);
        int fd;
        lock (Listening)
        {
            fd = ControlSocket.ListenUnix(path, 8, packets: true);
        }

        // Only the owner may connect, because whoever connects can make the balancer hand its clients over.
        if (fd >= 0 && ControlSocket.ChangeMode(path, 0b110_000_000) != 0)
        {
            ControlSocket.Close(fd);
            return null;
        }

        return fd >= 0 ? fd : null;
    }

    /// <summary>
    /// Connects to the sockets that are not known yet, and removes the sockets on which nobody listens.
    /// </summary>
    public static List<(string Path, int Fd)> Connect(string directory, Func<string, bool> known)
    {
        var found = new List<(string, int)>();
        try
        {
            string[] paths;
            lock (Listening)
            {
                paths = Directory.GetFiles(directory, Prefix + "*");
            }

            foreach (string path in paths.Where(p => !known(p)))
            {
                int fd = ControlSocket.ConnectUnix(path, packets: true);
                if (fd >= 0)
                {
                    found.Add((path, fd));
                }
                else if (fd == -ControlSocket.EConnRefused)
                {
                    File.Delete(path);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The run directory was removed, and the sockets with it.
        }

        return found;
    }
}
