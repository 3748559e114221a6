using System.Globalization;
using System.Net;
using System.Text;
using Buoy.Balancer.State;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Replication;

namespace Buoy.Balancer.Host;

/// <summary>
/// The socket through which a cluster daemon supervises this balancer. Every daemon connects to it, including the one
/// that started this process, and all get the same messages. It runs on the main thread, so a busy control thread
/// delays no heartbeat.
/// </summary>
/// <param name="serves">Called with true when this node becomes active, and with false when it becomes passive.</param>
internal sealed class SupervisorLink(EventLoop loop, IDataPlane plane, IControlPlane control, Action<bool> serves)
{
    public const string Variable = "BUOY_ATTACH_FD";

    /// <summary>
    /// How long to wait for a daemon to reconnect. One that only restarts is usually back within this time.
    /// </summary>
    private const int LeaveMs = 1000;

    private readonly byte[] _packet = new byte[64 << 10];
    private IPAddress[] _draining = [];

    /// <summary>
    /// A shard may send the heartbeat, so this lock keeps the descriptor from being closed meanwhile.
    /// </summary>
    private readonly Lock _sending = new();
    private int _listener = -1, _daemon = -1;
    private bool _isReady, _sharesListeners;

    /// <summary>Messages that are still to be sent, because no daemon is connected or it is not reading.</summary>
    private bool _owesReload, _owesStopped;

    public bool IsListening => _listener >= 0;

    /// <summary>A floating IP has moved away, and still has connections on this node.</summary>
    public bool IsDraining => _draining.Length > 0;

    /// <summary>See <see cref="SupervisorPacket.Superseded"/>.</summary>
    public required Action Superseded { get; init; }

    /// <summary>
    /// Opens the link and reads what the daemon has already sent, because the runtime state is needed before the first
    /// client.
    /// </summary>
    public void Open()
    {
        if (Inherited(Variable) is { } listener)
        {
            _listener = listener;
            loop.Add(listener, PollEvents.Readable, _ => Accept());
            Accept();
        }
    }

    /// <param name="sharesListeners">
    /// Whether the daemon gets copies of the listening sockets, so that clients wait in the backlog if this process
    /// dies.
    /// </param>
    public void ReportReady(bool sharesListeners)
    {
        _isReady = true;
        _sharesListeners = sharesListeners;
        Introduce();
    }

    /// <summary>Any thread may call it.</summary>
    public void SendHeartbeat(long errors) => Send(SupervisorPacket.Heartbeat, text: $"{errors}");

    public void RequestReload()
    {
        _owesReload = true;
        Flush();
    }

    public void ReportStopped()
    {
        _owesStopped = true;
        Flush();
    }

    public void ReportClientsLeft() => Send(SupervisorPacket.ClientsLeft);

    public void Flush()
    {
        _owesReload = _owesReload && !Send(SupervisorPacket.Reload);
        _owesStopped = _owesStopped && !Send(SupervisorPacket.Stopped);
    }

    /// <summary>A master's workers share the listener, so the daemon's next connection reaches the new one.</summary>
    public void LeaveToNextWorker()
    {
        Close(ref _listener);
        Close(ref _daemon);
    }

    private static int? Inherited(string variable)
    {
        if (int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out int fd)
            && ControlSocket.Adopt(fd) == 0)
        {
            return fd;
        }

        return null;
    }

    private void Accept()
    {
        while (true)
        {
            int fd = loop.Accept(_listener);
            if (fd < 0)
            {
                return;
            }

            Attach(fd);
        }
    }

    private void Attach(int fd)
    {
        Close(ref _daemon);
        _daemon = fd;
        loop.Add(fd, PollEvents.Readable, _ => Read());
        Read();
        Introduce();
    }

    private void Introduce()
    {
        if (!_isReady)
        {
            return;
        }

        // Sockets that are bound to an interface are left out, because the next process would not recognise them.
        foreach (int[] part in plane.Listening.Where(s => _sharesListeners && s.Interface.Length == 0)
            .Select(static s => s.Fd).Chunk(DescriptorPassing.MaxPerMessage))
        {
            Send(SupervisorPacket.Listeners, part);
        }

        Send(SupervisorPacket.Ready);
    }

    private void Read()
    {
        Span<byte> packet = _packet;
        List<int> passed = [];
        int n;
        for (; (n = DescriptorPassing.Receive(_daemon, packet, passed)) > 0; passed.Clear())
        {
            switch ((SupervisorPacket)packet[0])
            {
                case SupervisorPacket.State when passed is [var socket]:
                    control.Replicate(socket);
                    continue;
                case SupervisorPacket.Output when passed is [var pipe]:
                    ProcessControl.RedirectOutput(pipe);
                    break;
                case SupervisorPacket.Serve or SupervisorPacket.Wait:
                    serves(packet[0] == (byte)SupervisorPacket.Serve);
                    break;
                case SupervisorPacket.Draining:
                    _draining = [.. Encoding.ASCII.GetString(packet[1..n]).Split(' ')
                        .Select(static word => IPAddress.TryParse(word, out var a) ? a : null).OfType<IPAddress>()];
                    plane.DrainAddresses(_draining, closesIdle: false);
                    break;
                case SupervisorPacket.Superseded:
                    CloseIdleClients(when: true);
                    Superseded();
                    break;
            }

            passed.ForEach(ProcessControl.Close);
        }

        if (n != -ControlSocket.EAgain)
        {
            Close(ref _daemon);

            // Without a daemon, no configuration change would reach this process, so it should not keep its draining
            // clients.
            loop.Schedule(LeaveMs, () => CloseIdleClients(when: _daemon < 0));
        }
    }

    private void CloseIdleClients(bool when)
    {
        if (when && IsDraining)
        {
            plane.DrainAddresses(_draining, closesIdle: true);
        }
    }

    private bool Send(SupervisorPacket kind, int[]? passed = null, string text = "")
    {
        lock (_sending)
        {
            return _daemon >= 0
                && DescriptorPassing.Send(_daemon, [(byte)kind, .. Encoding.ASCII.GetBytes(text)], passed) > 0;
        }
    }

    private void Close(ref int fd)
    {
        lock (_sending)
        {
            if (fd >= 0)
            {
                loop.Remove(fd);
                ProcessControl.Close(fd);
                fd = -1;
            }
        }
    }
}
