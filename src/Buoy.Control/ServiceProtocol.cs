namespace Buoy.Control;

/// <summary>
/// The protocol of <see cref="Socket"/>, the daemon's socket for process groups and notifications. Both directions
/// carry frames of <c>[length:4][kind:1][body]</c>, little endian, where the length covers kind and body. A connection
/// is in at most one group.
/// </summary>
public static class ServiceProtocol
{
    /// <summary>Bytes before the body.</summary>
    public const int HeadSize = 5;

    /// <summary>Largest message of a process group, bytes.</summary>
    public const int MaxPayload = (1 << 20) - 256;

    /// <summary>To the daemon: join the group that the body names (1 to 128 bytes).</summary>
    public const byte Join = 1;

    /// <summary>To the daemon: leave the group.</summary>
    public const byte Leave = 2;

    /// <summary>To the daemon: a message for the group.</summary>
    public const byte Multicast = 3;

    /// <summary>
    /// To the daemon: subscribe to changes of cmap. The body is <c>[prefix:1]</c> and the key or prefix.
    /// </summary>
    public const byte TrackMap = 4;

    /// <summary>To the daemon: send the quorum state now and whenever it changes.</summary>
    public const byte TrackQuorum = 5;

    /// <summary>
    /// To the daemon: keep this process available. The body has the name, the policy (quit, restart, quorum-quit,
    /// quorum-restart), the interval in ms, the number of the warning signal, and then the command that restarts the
    /// process with its arguments, all separated by zero bytes.
    /// </summary>
    public const byte Register = 6;

    /// <summary>
    /// To the daemon: the process is ready to start. Its health is monitored once <see cref="MayRun"/> has been sent.
    /// </summary>
    public const byte Begin = 7;

    /// <summary>To the daemon: the process is alive.</summary>
    public const byte Alive = 8;

    /// <summary>To the daemon: the process is no longer to be watched.</summary>
    public const byte End = 9;

    /// <summary>To the client: a message: <c>[node:4][pid:4][payload]</c>.</summary>
    public const byte Deliver = 65;

    /// <summary>
    /// To the client: the group has changed. The body has three 2-byte counts (members, left, joined), and then
    /// <c>[node:4][pid:4][reason:4]</c> for each process.
    /// </summary>
    public const byte Changed = 66;

    /// <summary>To the client: its request was refused. The body is the reason as text.</summary>
    public const byte Refused = 67;

    /// <summary>To the client: <c>[event:1]</c> (0 create, 1 modify, 2 delete), then key, type and value, a zero byte
    /// after each.</summary>
    public const byte MapChange = 68;

    /// <summary>To the client: the quorum: <c>[quorate:1][ring seq:8][ring rep:4]</c> and the members, 4 bytes
    /// each.</summary>
    public const byte Quorum = 69;

    /// <summary>
    /// To the client: the process is registered. The body is <c>[instance:4]</c>, which is 1 for the first start and
    /// more after restarts.
    /// </summary>
    public const byte Registered = 70;

    /// <summary>
    /// To the client: the process may run, because the node is quorate or the policy does not need quorum.
    /// </summary>
    public const byte MayRun = 71;

    /// <summary>The socket's path, in the same directory as the control socket.</summary>
    public static string Socket => Path.Combine(ControlPaths.RunDirectory, SocketName);

    /// <summary>The socket's file name.</summary>
    public const string SocketName = "services.sock";
}
