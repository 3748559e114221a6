using System.Runtime.InteropServices;

namespace Buoy.Splice;

/// <summary>What the balancer's configuration says of one peer. 0 means "not set".</summary>
/// <param name="TimeoutMs">How long the peer may keep the connection waiting.</param>
/// <param name="FinTimeoutMs">The same once it has been sent a FIN.</param>
/// <param name="KeepIdle">Seconds of silence before the first keepalive probe.</param>
/// <param name="KeepInterval">Seconds between probes.</param>
/// <param name="KeepCount">Unanswered probes after which the peer is dead.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
public readonly record struct SplicePeerSettings(
    uint TimeoutMs, uint FinTimeoutMs, ushort KeepIdle = 0, ushort KeepInterval = 0, ushort KeepCount = 0);

/// <summary>
/// What holds for a connection wherever it goes on. Its bytes travel between nodes and stay in a BPF map, so the layout
/// is fixed.
/// </summary>
/// <param name="Client">For the client.</param>
/// <param name="Server">For the server.</param>
/// <param name="ServerKey">By which another balancer finds the backend and the server; 0: unknown.</param>
/// <param name="BegunAt">When it was accepted, ms since 1970; 0: unknown.</param>
/// <param name="StripsEcn">Only one end knows ECN.</param>
[StructLayout(LayoutKind.Sequential, Pack = 1, Size = 56)]
public readonly record struct SpliceSettings(
    SplicePeerSettings Client, SplicePeerSettings Server, ulong ServerKey, long BegunAt, bool StripsEcn = false)
{
    /// <summary>The one time-out that nodes of release 0.1.0 know.</summary>
    public uint IdleSeconds => (uint)((Math.Min(Client.TimeoutMs - 1, Server.TimeoutMs - 1) + 1 + 999L) / 1000);

    /// <summary>Of a connection that such a node has handed over.</summary>
    public static SpliceSettings OfIdleSeconds(uint seconds)
    {
        var each = new SplicePeerSettings((uint)Math.Min(seconds * 1000L, uint.MaxValue), 0);
        return new SpliceSettings(each, each, 0, 0);
    }
}
