using System.Globalization;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>A balancer as the daemon sees it.</summary>
/// <param name="path">Of its listening socket.</param>
/// <param name="fd">The connection to it.</param>
internal sealed class BalancerLink(string path, int fd, SpliceOutbox outbox)
{
    public string Path => path;

    public int Fd => fd;

    public SpliceOutbox Outbox => outbox;

    /// <summary>Where it listens.</summary>
    public SpliceEntry[] Binds { get; set; } = [];

    /// <summary>Its last answer to <see cref="SpliceMessageKind.Census"/>.</summary>
    public SpliceEntry[] Census { get; set; } = [];

    /// <summary>Its last <see cref="SpliceMessageKind.Findings"/>; null: it knows nothing.</summary>
    public List<BackendFinding>? Findings { get; set; }

    /// <summary>It has said that it was stopped.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>Its messages stay unread until the outbox is empty.</summary>
    public bool IsPaused { get; set; }

    public bool IsGone { get; set; }

    public bool Serves(Endpoint front) => Array.Exists(Binds, b => b.Accepts(front));
}

/// <summary>The sockets in the run folder at which balancers wait for a daemon.</summary>
public static class BalancerSockets
{
    private const string Prefix = "splice-";

    /// <summary>Between its bind and its listen a socket refuses, so another thread would remove it.</summary>
    private static readonly Lock Listening = new();
    private static int s_made;

    /// <summary>A listener for a balancer that is about to start; the caller's to close. Null: none.</summary>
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

        // Whoever connects can make the balancer hand its clients over.
        if (fd >= 0 && ControlSocket.ChangeMode(path, 0b110_000_000) != 0)
        {
            ControlSocket.Close(fd);
            return null;
        }

        return fd >= 0 ? fd : null;
    }

    /// <summary>Connects to those that are not known yet, and removes those at which nobody listens.</summary>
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
            // The run folder was removed, and the sockets with it.
        }

        return found;
    }
}
