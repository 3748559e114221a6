using System.Net;
using System.Net.Sockets;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Network.Announcing;

/// <summary>Accepts TCP connections at the port that a provider's load balancer probes, while this node is active.
/// </summary>
/// <param name="changed">Called when <see cref="IsAnnounced"/> becomes true.</param>
public sealed class ProbeAnnouncer(EventLoop loop, AddressFamily family, ushort port, Action changed) : IAnnouncer
{
    /// <summary>Google's load balancer wants two good probes by default, Azure's one.</summary>
    private const int EnoughProbes = 2;

    /// <summary>The listen backlog. It is short, so that the port soon stops responding if the daemon hangs.</summary>
    private const int Backlog = 8;

    private int _listener = -1, _probes;

    public bool IsAnnounced => _probes >= EnoughProbes;

    public void Claim(ulong epoch)
    {
        if (_listener < 0)
        {
            var any = family == AddressFamily.InterNetwork ? IPAddress.Any : IPAddress.IPv6Any;
            int fd = ControlSocket.ListenTcp(new IPEndPoint(any, port), Backlog);
            _listener = fd >= 0 ? fd : throw new LinuxException($"listen at probe_port {port}", -fd);
            loop.Add(_listener, PollEvents.Readable, _ => Accept());
        }
    }

    public void Withdraw()
    {
        if (_listener >= 0)
        {
            loop.Remove(_listener);
            ControlSocket.Close(_listener);
        }

        _listener = -1;
        _probes = 0;
    }

    public void Repair()
    {
        // No other program can close the port.
    }

    public void Dispose() => Withdraw();

    private void Accept()
    {
        int probe = loop.Accept(_listener);
        if (probe >= 0)
        {
            ControlSocket.Close(probe);
            if (!IsAnnounced && ++_probes == EnoughProbes)
            {
                changed();
            }
        }
    }
}
