using System.Buffers.Binary;
using System.Collections;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Membership.Heartbeat;

/// <summary>
/// The daemon's side of the heartbeat process. It starts the process, and restarts it if it exits. It passes the ring's
/// sockets to it and, from the daemon's event loop, supplies it with heartbeats for as long as the daemon is allowed to
/// stall.
/// </summary>
internal sealed class HeartbeatSupervisor : IDisposable
{
    /// <summary>The delay before the process is started again, in ms.</summary>
    private const int RestartDelayMs = 1000;

    /// <summary>
    /// How long, in ms, other nodes must tolerate missing heartbeats from a process without real-time priority. This
    /// value was measured to be safe.
    /// </summary>
    private const int OrdinaryGraceMs = 300;

    private readonly EventLoop _loop;
    private readonly IReadOnlyList<string> _command;
    private readonly RingTransport _transport;
    private readonly DatagramCrypto _crypto;
    private readonly uint _self;
    private readonly Action<bool, string> _log;
    private readonly byte[] _packet = new byte[HeartbeatWire.MaxPacket];
    private readonly byte[] _message = new byte[16];
    private TotemParameters? _parameters;
    private HeartbeatSchedule? _plan;
    private PidFd? _process;
    private int _socket = -1;
    private int _graceMs = OrdinaryGraceMs;
    private long _routes = -1;
    private DatagramKey? _key;
    private EventLoop.LoopTimer? _timer;

    /// <param name="command">
    /// The command line that runs <see cref="HeartbeatProcess.Run"/>: this program's path, then its subcommand.
    /// </param>
    /// <param name="log">Called for each log line, with whether it is a warning and its text.</param>
    public HeartbeatSupervisor(
        EventLoop loop, IReadOnlyList<string> command, RingTransport transport, DatagramCrypto seal, uint self,
        Action<bool, string> log)
    {
        _loop = loop;
        _command = command;
        _transport = transport;
        _crypto = seal;
        _self = self;
        _log = log;
    }

    /// <summary>The process ID, or 0 if no heartbeat process is running.</summary>
    public int Pid => _process?.Pid ?? 0;

    /// <summary>Sends heartbeats with these timing parameters from now on. Null stops the heartbeat process.</summary>
    public void Use(TotemParameters? parameters)
    {
        _parameters = parameters;
        _plan = parameters is null ? null : new HeartbeatSchedule(parameters.ProbeInterval, parameters.StallLimit);
        _routes = -1;
        if (parameters is null)
        {
            End();
        }
        else if (_socket < 0)
        {
            Start();
        }
        else
        {
            Poll();
        }
    }

    /// <summary>
    /// Stops the process without its final message to the other nodes, as when this node leaves the ring cleanly.
    /// </summary>
    public void End()
    {
        if (_socket >= 0)
        {
            _ = DescriptorPassing.Send(_socket, [HeartbeatWire.End], []);
            Forget();
        }
    }

    /// <summary>
    /// Closes the socket as the daemon's exit would. The process then reports that exit to the other nodes.
    /// </summary>
    public void Dispose()
    {
        _parameters = null;
        Forget();
    }

    private void Start()
    {
        if (_parameters is null)
        {
            return;
        }

        var (mine, its) = DescriptorPassing.SocketPair(packets: true);
        try
        {
            _process = SpawnedProcess.Start(_command[0], [.. _command.Skip(1)], Inherited(), 1, 2, [its]);
        }
        catch (LinuxException e)
        {
            ProcessControl.Close(mine);
            _log(true, $"heartbeat: {e.Message}: a daemon that stalls for {_parameters.Token} ms will look dead");
            _timer = _loop.Schedule(RestartDelayMs, Start);
            return;
        }
        finally
        {
            ProcessControl.Close(its);
        }

        _ = ProcessControl.MakeNonBlocking(mine);
        _socket = mine;
        _routes = -1;
        _loop.Add(mine, PollEvents.Readable, _ => OnReadable());
        Poll();
    }

    private void OnReadable()
    {
        int n = DescriptorPassing.Receive(_socket, _packet, []);
        if (n == 9 && _packet[0] == HeartbeatWire.Granted)
        {
            OnGranted(BinaryPrimitives.ReadInt32LittleEndian(_packet.AsSpan(1)),
                BinaryPrimitives.ReadInt32LittleEndian(_packet.AsSpan(5)));
        }
        else if (n is 0 or < -ControlSocket.EAgain)
        {
            _log(true, $"heartbeat: process {Pid} exited: starting another one");
            Forget();
            _timer = _loop.Schedule(RestartDelayMs, Start);
        }
    }

    private void OnGranted(int realTime, int memory)
    {
        _graceMs = realTime == 0 ? 0 : OrdinaryGraceMs;
        string priority = realTime == 0 ? "with real-time priority"
            : $"without real-time priority ({new LinuxException("sched_setscheduler", realTime).Message})";
        string locked = memory == 0 ? ""
            : $"; its memory can be paged out ({new LinuxException("mlockall", memory).Message})";
        string wait = _graceMs <= _parameters!.Token ? ""
            : $": others wait {_graceMs} ms for this node, not {_parameters.Token}";
        _log(wait.Length > 0, $"heartbeat: process {Pid} sends heartbeats for this daemon, {priority}{locked}{wait}");
    }

    private void Poll()
    {
        _timer?.Cancel();
        if (_plan is not { } plan || _socket < 0)
        {
            return;
        }

        if (_routes != _transport.Generation)
        {
            SendRoutes();
            plan.Renew();
        }

        if (_key != _crypto.Current)
        {
            _key = _crypto.Current;
            SendProtected(HeartbeatWire.Last, 0, new HeartbeatMessage(_self, 0, IsLast: true));
            plan.Renew();
        }

        var (first, count) = plan.Owed(EventLoop.Now);
        for (int i = 0; i < count; i++)
        {
            SendProtected(HeartbeatWire.HeartbeatKind, first + i, new HeartbeatMessage(_self, _graceMs, IsLast: false));
        }

        _timer = _loop.Schedule(plan.PollMs, Poll);
    }

    private void SendProtected(byte kind, long slot, HeartbeatMessage voucher)
    {
        int head = kind == HeartbeatWire.HeartbeatKind ? 9 : 1;
        _packet[0] = kind;
        BinaryPrimitives.WriteInt64LittleEndian(_packet.AsSpan(1), slot);
        int length = MessageCodec.Encode(voucher, _message);
        length = _crypto.ProtectHeartbeat(_message.AsSpan(0, length), _packet.AsSpan(head), voucher.IsLast);

        // Ignore errors. If the process does not read, no heartbeats are sent for this daemon, which other nodes see as
        // a failure.
        _ = DescriptorPassing.Send(_socket, _packet.AsSpan(0, head + length), []);
    }

    private void SendRoutes()
    {
        _key = null;
        var sockets = new List<int>();
        int count = 0;
        foreach (var (fd, to) in _transport.Everybody(_self))
        {
            if (!sockets.Contains(fd))
            {
                sockets.Add(fd);
            }

            HeartbeatWire.WriteRoute(
                _packet.AsSpan(HeartbeatWire.RoutesHeaderSize + (count++ * HeartbeatWire.RouteSize)),
                sockets.IndexOf(fd),
                to);
        }

        _packet[0] = HeartbeatWire.Routes;
        BinaryPrimitives.WriteInt32LittleEndian(_packet.AsSpan(1), _parameters!.ProbeInterval);
        BinaryPrimitives.WriteInt32LittleEndian(_packet.AsSpan(5), count);
        int length = HeartbeatWire.RoutesHeaderSize + (count * HeartbeatWire.RouteSize);
        bool sent = DescriptorPassing.Send(_socket, _packet.AsSpan(0, length), [.. sockets]) > 0;
        _routes = sent ? _transport.Generation : -1;
    }

    private void Forget()
    {
        _timer?.Cancel();
        if (_socket >= 0)
        {
            _loop.Remove(_socket);
            ProcessControl.Close(_socket);
            _socket = -1;
        }

        if (_process is { } ended)
        {
            _process = null;
            _loop.Add(ended.Fd, PollEvents.Readable, _ =>
            {
                ended.TryReap();
                _loop.Remove(ended.Fd);
                ended.Dispose();
            });
        }
    }

    /// <summary>
    /// Returns the process's environment. Concurrent GC is turned off, because the heap stays empty and needs no
    /// background thread.
    /// </summary>
    private static List<string> Inherited()
    {
        List<string> all = ["DOTNET_gcConcurrent=0"];
        foreach (DictionaryEntry e in Environment.GetEnvironmentVariables())
        {
            all.Add($"{e.Key}={e.Value}");
        }

        return all;
    }
}
