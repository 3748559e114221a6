using System.Globalization;
using System.Text;

namespace Buoy.Balancer.Control.Cli;

/// <summary>show cache (management manual 9.3).</summary>
internal static class CliCache
{
    public static CliReply Show(CliContext c, string[] words)
    {
        var s = new StringBuilder();
        long now = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        foreach (var cache in c.Plane.State.Config.Caches)
        {
            // HAProxy prints memory addresses here. These are made up, and serve only to distinguish the entries.
            int number = System.Runtime.CompilerServices.RuntimeHelpers.GetHashCode(cache);
            s.Append(CultureInfo.InvariantCulture,
                $"0x{number:x12}: {cache.Config.Name} (shctx:0x{number + 1:x12}, available "
                    + $"blocks:{cache.Config.Blocks})\n");
            long entry = number + 1L;
            foreach (var e in cache.List(now).OrderBy(static e => e.Hash))
            {
                s.Append(CultureInfo.InvariantCulture, $"0x{++entry:x12} hash:{e.Hash} ")
                    .Append(CultureInfo.InvariantCulture,
                        $"vary:0x{(uint)e.Vary.Coding:x8}{e.Vary.Referer:x8} size:{e.Length} ")
                    .Append(CultureInfo.InvariantCulture,
                        $"({e.Blocks} blocks), refcount:0, expire:{e.Expires - now}\n");
            }
        }

        return new CliReply(s.ToString());
    }
}
