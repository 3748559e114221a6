using System.Net.Sockets;
using System.Text;

namespace Buoy.Linux;

/// <summary>
/// Reports the service's state to systemd (sd_notify(3)). It does nothing if NOTIFY_SOCKET is not set.
/// </summary>
public static class SystemdNotifier
{
    /// <summary>Sends one state, such as <c>READY=1</c>. Returns the error message, or null on success.</summary>
    public static string? Send(string state)
    {
        if (Environment.GetEnvironmentVariable("NOTIFY_SOCKET") is not { Length: > 0 } path)
        {
            return null;
        }

        try
        {
            using var socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
            string name = path[0] == '@' ? "\0" + path[1..] : path;
            socket.SendTo(Encoding.UTF8.GetBytes(state), new UnixDomainSocketEndPoint(name));
            return null;
        }
        catch (SocketException e)
        {
            return $"cannot notify {path}: {e.Message}";
        }
    }
}
