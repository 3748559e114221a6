using System.Buffers.Binary;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Membership.Heartbeat;

/// <summary>
/// The heartbeat process (<c>buoy heartbeat</c>), which only the cluster daemon starts. It sends heartbeats that the
/// daemon has encrypted and authenticated in advance, over the ring's own sockets. It allocates nothing once it runs,
/// so garbage collection never pauses it. It has real-time priority and locked memory if the kernel grants them. See
/// LIFECYCLE.md.
/// </summary>
public sealed class HeartbeatProcess : IDisposable
{
    /// <summary>The inherited descriptor of the socket to the daemon.</summary>
    public const int Descriptor = 3;

    /// <summary>
    /// The real-time priority: above ordinary threads and the lowest real-time programs, but below the kernel's own
    /// threads (50).
    /// </summary>
    private const int Priority = 40;

    private readonly int _daemon;
    private readonly HeartbeatQueue _heartbeats = new();
    private readonly byte[] _packet = new byte[HeartbeatWire.MaxPacket];
    private readonly byte[] _last = new byte[HeartbeatQueue.MaxLength];
    private readonly List<int> _passed = new(DescriptorPassing.MaxPerMessage);
    private readonly List<UdpSocket> _sockets = new(DescriptorPassing.MaxPerMessage);
    private (int Socket, UdpEndpoint To)[] _routes = [];
    private int _lastLength;

    /// <summary>Takes the descriptor of the socket to the daemon, which must preserve message boundaries.</summary>
    public HeartbeatProcess(int daemon) => _daemon = daemon;

    /// <summary>
    /// The entry point. Runs until the daemon exits or asks it to stop. Returns 64 if it was not started by the daemon.
    /// </summary>
    public static int Run(string[] args)
    {
        if (args.Length > 0 || DescriptorPassing.LocalAddress(Descriptor).Length == 0)
        {
            Console.Error.WriteLine(
                "buoy heartbeat: only the cluster daemon starts this, if corosync.conf enables totem.heartbeat");
            return 64;
        }

        // Ignore stop signals. A signal to all processes of the service also stops the daemon, and this process then
        // exits.
        foreach (int signal in (int[])[ProcessControl.SigTerm, ProcessControl.SigInt, ProcessControl.SigHup])
        {
            ProcessControl.Ignore(signal);
        }

        using var process = new HeartbeatProcess(Descriptor);
        process.Introduce(RealTime.UseFifo(Priority), RealTime.LockMemory());
        while (process.Step(EventLoop.Now))
        {
        }

        return 0;
    }

    /// <summary>
    /// Sends the heartbeat that is due, then waits for the daemon or the next slot. Returns false if the process should
    /// exit.
    /// </summary>
    public bool Step(long now)
    {
        Send(_heartbeats.Take(now));
        return !RealTime.WaitReadable(_daemon, _heartbeats.WaitMs(now)) || Receive();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _sockets.ForEach(static s => s.Dispose());
        ProcessControl.Close(_daemon);
    }

    private void Introduce(int realTime, int memory)
    {
        if (realTime != 0)
        {
            _ = ProcessControl.RaisePriority();
        }

        Span<byte> packet = stackalloc byte[9];
        packet[0] = HeartbeatWire.Granted;
        BinaryPrimitives.WriteInt32LittleEndian(packet[1..], realTime);
        BinaryPrimitives.WriteInt32LittleEndian(packet[5..], memory);
        _ = DescriptorPassing.Send(_daemon, packet, []);
    }

    private bool Receive()
    {
        _passed.Clear();
        int n = DescriptorPassing.Receive(_daemon, _packet, _passed);
        if (n is -ControlSocket.EIntr or -ControlSocket.EAgain)
        {
            return true;
        }

        if (n <= 0)
        {
            // The daemon has exited. Report that to the other nodes, so that they need not wait for a timeout.
            Send(_last.AsSpan(0, _lastLength));
            return false;
        }

        var packet = _packet.AsSpan(0, n);
        switch (packet[0])
        {
            case HeartbeatWire.Routes:
                TakeRoutes(packet);
                break;
            case HeartbeatWire.HeartbeatKind:
                _ = _heartbeats.Keep(BinaryPrimitives.ReadInt64LittleEndian(packet[1..]), packet[9..]);
                break;
            case HeartbeatWire.Last when n - 1 <= _last.Length:
                packet[1..].CopyTo(_last);
                _lastLength = n - 1;
                break;
            case HeartbeatWire.End:
                return false;
        }

        return true;
    }

    /// <summary>
    /// Takes the new sockets and destinations after the links have changed. This is the only method that allocates.
    /// </summary>
    private void TakeRoutes(ReadOnlySpan<byte> packet)
    {
        _sockets.ForEach(static s => s.Dispose());
        _sockets.Clear();
        int count = BinaryPrimitives.ReadInt32LittleEndian(packet[5..]);
        _routes = new (int, UdpEndpoint)[count];
        for (int i = 0; i < count; i++)
        {
            _routes[i] =
                HeartbeatWire.ReadRoute(packet[(HeartbeatWire.RoutesHeaderSize + (i * HeartbeatWire.RouteSize))..]);
        }

        foreach (int fd in _passed)
        {
            int number = _sockets.Count;
            _sockets.Add(UdpSocket.Adopt(fd, Array.Exists(_routes, r => r.Socket == number && r.To.Address.IsV6)));
        }

        _heartbeats.Begin(BinaryPrimitives.ReadInt32LittleEndian(packet[1..]));
    }

    private void Send(ReadOnlySpan<byte> datagram)
    {
        if (datagram.IsEmpty)
        {
            return;
        }

        foreach (var (socket, to) in _routes)
        {
            // Ignore errors. The peer misses this heartbeat, and the daemon's own sends report the cause.
            _ = _sockets[socket].Send(datagram, to);
        }
    }
}
