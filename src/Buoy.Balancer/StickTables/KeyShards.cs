using System.IO.Hashing;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// <c>shards</c> of a peers section. The manual does not name the hash; this one gives the numbers of HAProxy's
/// <c>show table</c>, so that both can be peers.
/// </summary>
/// <param name="table">Its full name.</param>
internal sealed class KeyShards(string table, int count)
{
    private readonly long _seed = (long)XxHash64.HashToUInt64(ByteText.Bytes(table));

    /// <summary>From 1 on.</summary>
    public int Of(ReadOnlySpan<byte> key) => (int)(XxHash64.HashToUInt64(key, _seed) % (ulong)count) + 1;
}
