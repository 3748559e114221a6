namespace Buoy.Replication;

/// <summary>
/// The first byte of each packet on a balancer's supervisor socket. Released values never change, and unknown ones are
/// skipped.
/// </summary>
public enum SupervisorPacket : byte
{
    /// <summary>To a balancer, with a pipe that becomes its standard output and error.</summary>
    Output = (byte)'O',

    /// <summary>To a balancer, with the socket of a <see cref="FrameLink"/> for the runtime state.</summary>
    State = (byte)'F',

    /// <summary>To a balancer: clients reach its node.</summary>
    Serve = (byte)'S',

    /// <summary>To a balancer: its node is passive.</summary>
    Wait = (byte)'W',

    /// <summary>To a balancer: a space-separated list of the floating IPs that drain on its node follows.</summary>
    Draining = (byte)'D',

    /// <summary>To a balancer: a reload is replacing it, or has replaced a later process.</summary>
    Superseded = (byte)'N',

    /// <summary>From a balancer, with some of its listening sockets.</summary>
    Listeners = (byte)'L',

    /// <summary>From a balancer: it accepts clients, and has sent all its listening sockets.</summary>
    Ready = (byte)'R',

    /// <summary>From a balancer: no shard hangs. The number of its internal errors follows, in decimal.</summary>
    Heartbeat = (byte)'.',

    /// <summary>From a balancer that got SIGUSR2.</summary>
    Reload = (byte)'U',

    /// <summary>From a balancer that has closed its listening sockets.</summary>
    Stopped = (byte)'X',

    /// <summary>
    /// From a balancer that has stopped: the HTTP clients that it drains can send it no further request.
    /// </summary>
    ClientsLeft = (byte)'K',
}
