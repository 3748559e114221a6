using System.Numerics;

namespace Buoy.Network.NodeHealth;

/// <summary>
/// Estimates packet loss by how many of a neighbour's last 64 responses needed more than one request. An outage counts
/// once.
/// </summary>
internal sealed class PacketLoss
{
    /// <summary>A loss of 20 % each way gives 23 on average, and one of 5 % gives 6.</summary>
    private const int Heavy = 18, Light = 3;

    private ulong _repeated;
    private int _responses;

    /// <summary>Whether the loss is heavy. Once set, it stays set until the loss is light.</summary>
    public bool IsHeavy { get; private set; }

    public bool IsLight => _responses >= 2 * Heavy && BitOperations.PopCount(_repeated) <= Light;

    public void OnResponse(int requests)
    {
        _repeated = (_repeated << 1) | (requests > 1 ? 1ul : 0);
        _responses = Math.Min(_responses + 1, 64);
        IsHeavy = BitOperations.PopCount(_repeated) >= Heavy || (IsHeavy && !IsLight);
    }
}
