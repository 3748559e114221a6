using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Buoy.Linux;

/// <summary>
/// Writes to the system log as syslog(3) does, but never blocks. Each line is prefixed with the time and the program's
/// name and pid. After the log daemon restarts, the next line reconnects.
/// </summary>
/// <param name="program">The tag.</param>
/// <param name="path">The log's socket.</param>
public sealed class SystemLog(string program, string path = "/dev/log") : IDisposable
{
    private readonly string _tag = $"{program}[{Environment.ProcessId}]: ";
    private Socket? _socket;

    /// <summary>
    /// Sends a line for each text, all with the same prefix. Returns false if no log daemon is listening or its buffer
    /// is full; lines are then lost, as is normal for a datagram log.
    /// </summary>
    /// <param name="priority">The facility times eight, plus the severity.</param>
    public bool WriteEach(int priority, string prefix, IReadOnlyList<string> texts)
    {
        // The format is "Dec  2 09:08:07": a one-digit day is padded with a blank (RFC 3164, 4.1.2).
        var now = DateTime.Now;
        string time = string.Create(CultureInfo.InvariantCulture, $"{now:MMM} {now.Day,2} {now:HH:mm:ss}");
        string head = $"<{priority}>{time} {_tag}{prefix}";
        bool areAllTaken = true;
        foreach (string text in texts)
        {
            byte[] datagram = Encoding.UTF8.GetBytes(head + text);
            areAllTaken &= (_socket is not null && TrySend(datagram)) || (TryConnect() && TrySend(datagram));
            if (_socket is null)
            {
                return false;
            }
        }

        return areAllTaken;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _socket?.Dispose();
        _socket = null;
    }

    private bool TrySend(byte[] datagram)
    {
        _socket!.Send(datagram, SocketFlags.None, out var error);
        if (error is not (SocketError.Success or SocketError.WouldBlock))
        {
            Dispose();
        }

        return error == SocketError.Success;
    }

    private bool TryConnect()
    {
        if (_socket is not null)
        {
            return false; // the socket is connected, but its buffer is full
        }

        try
        {
            _socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { Blocking = false };
            _socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException)
        {
            // No log daemon runs here, or no descriptor is free. The other log targets are still written.
            Dispose();
            return false;
        }
    }
}
