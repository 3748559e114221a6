using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>
/// The timeouts and keepalive settings for one peer, from the balancer's configuration. 0 means "not set".
/// </summary>
/// <param name="TimeoutMs">How long the peer may keep the connection waiting.</param>
/// <param name="FinTimeoutMs">The timeout that applies once the peer has been sent a FIN.</param>
/// <param name="KeepIdle">Seconds of silence before the first keepalive probe.</param>
/// <param name="KeepInterval">Seconds between probes.</param>
/// <param name="KeepCount">Unanswered probes after which the peer is dead.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
public readonly record struct SplicePeerSettings(
    uint TimeoutMs, uint FinTimeoutMs, ushort KeepIdle = 0, ushort KeepInterval = 0, ushort KeepCount = 0);

/// <summary>
/// The settings that apply to a connection on whichever node it continues. The struct is sent between nodes and stored
/// in a BPF map, so its layout is fixed.
/// </summary>
/// <param name="Client">The settings for the client.</param>
/// <param name="Server">The settings for the server.</param>
/// <param name="ServerKey">
/// The key by which another balancer finds the backend and the server, or 0 if it is unknown.
/// </param>
/// <param name="BegunAt">When the connection was accepted, in milliseconds since 1970.</param>
/// <param name="StripsEcn">Whether ECN is stripped, because only one peer uses it.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1, Size = 56)]
public readonly record struct SpliceSettings(
    SplicePeerSettings Client, SplicePeerSettings Server, ulong ServerKey, long BegunAt, bool StripsEcn = false)
{
    /// <summary>The shorter of the two timeouts, or 0 if neither is set.</summary>
    public uint IdleSeconds => (uint)((Math.Min(Client.TimeoutMs - 1, Server.TimeoutMs - 1) + 1 + 999L) / 1000);
}
