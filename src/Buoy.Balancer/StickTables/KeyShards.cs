using System.IO.Hashing;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.StickTables;

/// <summary>
/// Assigns keys to the <c>shards</c> of a peers section. The manual does not name the hash. This one gives the same
/// numbers as HAProxy's <c>show table</c>, so that Buoy and HAProxy can be peers.
/// </summary>
/// <param name="table">The table's full name.</param>
internal sealed class KeyShards(string table, int count)
{
    private readonly long _seed = (long)XxHash64.HashToUInt64(ByteText.Bytes(table));

    /// <summary>Returns the key's shard number, which starts at 1.</summary>
    public int Of(ReadOnlySpan<byte> key) => (int)(XxHash64.HashToUInt64(key, _seed) % (ulong)count) + 1;
}
