using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Buoy.Linux;

/// <summary>
/// The system's log, as syslog(3) of the C library speaks to it, but never waiting: each line has the time and the
/// program's name and number before it, and after a restart of the log the next line connects anew.
/// </summary>
/// <param name="program">The tag.</param>
/// <param name="path">The log's socket.</param>
public sealed class SystemLog(string program, string path = "/dev/log") : IDisposable
{
    private readonly string _tag = $"{program}[{Environment.ProcessId}]: ";
    private Socket? _socket;

    /// <summary>
    /// Sends a line for each text, behind the same prefix. False: nobody takes them, or its buffer is full; a datagram
    /// log loses lines then, by nature.
    /// </summary>
    /// <param name="priority">Facility times eight, and severity.</param>
    public bool WriteEach(int priority, string prefix, IReadOnlyList<string> texts)
    {
        // "Dec  2 09:08:07": the day has a blank where it has one digit (RFC 3164, 4.1.2).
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
            return false; // connected, and full
        }

        try
        {
            _socket = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { Blocking = false };
            _socket.Connect(new UnixDomainSocketEndPoint(path));
            return true;
        }
        catch (SocketException)
        {
            // No log runs here, or no descriptor is free. The other targets are written.
            Dispose();
            return false;
        }
    }
}
