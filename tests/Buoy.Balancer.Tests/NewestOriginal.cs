using Buoy.Tests;

namespace Buoy.Balancer.Tests;

/// <summary>The haproxy in the root that <c>tests/originals.sh</c> makes.</summary>
internal static class NewestOriginal
{
    /// <summary>What runs it; skips the calling test where there is none.</summary>
    public static string Require()
    {
        string root = Environment.GetEnvironmentVariable("BUOY_ORIGINALS") is { Length: > 0 } named
            ? named : Path.Combine(SharedData.Repository, "..", "sid");
        Assert.SkipUnless(File.Exists(Path.Combine(root, "usr/sbin/haproxy")), "tests/originals.sh has made no root");
        return Path.Combine(SharedData.Repository, "tests", "newest.sh");
    }
}
