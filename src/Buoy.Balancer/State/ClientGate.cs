using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.State;

/// <summary>
/// The paused sites and the blocked networks, as the shards see them. The control thread replaces each as a whole.
/// </summary>
internal sealed class ClientGate
{
    /// <summary>Null while no site is paused.</summary>
    public volatile PausedSites? Paused;

    /// <summary>Null while no network is blocked.</summary>
    public volatile NetworkSet? Blocked;

    /// <summary>
    /// The cluster's time in ms, less the monotonic clock. So a jump of the node's clock ends no pause and no block.
    /// </summary>
    public long BaseMs { get; set; } = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - Environment.TickCount64;

    /// <summary>The cluster's time, in seconds since 1970.</summary>
    public long Now => (BaseMs + Environment.TickCount64) / 1000;

    /// <param name="socketAddress">A sockaddr of any family.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Blocks(ReadOnlySpan<byte> socketAddress) => Blocked is { } blocked && Has(blocked, socketAddress);

    private static bool Has(NetworkSet blocked, ReadOnlySpan<byte> socketAddress) =>
        (int)BitConverter.ToUInt16(socketAddress) switch
        {
            DataSyscalls.AF_INET => blocked.Contains(BinaryPrimitives.ReadUInt32BigEndian(socketAddress[4..])),
            DataSyscalls.AF_INET6 => blocked.Contains(BinaryPrimitives.ReadUInt128BigEndian(socketAddress[8..])),
            _ => false,
        };
}
