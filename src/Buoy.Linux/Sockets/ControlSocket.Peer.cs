namespace Buoy.Linux.Sockets;

/// <summary>Identifies the peer of a Unix socket.</summary>
public static unsafe partial class ControlSocket
{
    /// <summary>
    /// Returns the peer's process ID at the time it connected (SO_PEERCRED), or 0 if it is not available.
    /// </summary>
    public static uint PeerProcess(int fd) => Credentials(fd)?.Process ?? 0;

    /// <summary>Returns the peer's user ID at the time it connected, or null if it is not available.</summary>
    public static uint? PeerUser(int fd) => Credentials(fd)?.User;

    private static (uint Process, uint User)? Credentials(int fd)
    {
        int* credentials = stackalloc int[3];
        int length = 12;
        if (getsockopt(fd, 1, 17, credentials, &length) < 0)
        {
            return null;
        }

        return ((uint)credentials[0], (uint)credentials[1]);
    }
}
