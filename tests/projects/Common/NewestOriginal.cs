namespace Buoy.Tests;

/// <summary>The haproxy in the root that <c>tests/originals.sh</c> makes.</summary>
internal static class NewestOriginal
{
    public static string Root => Environment.GetEnvironmentVariable("BUOY_ORIGINALS") is { Length: > 0 } named
        ? named : Path.Combine(SharedData.Repository, "..", "sid");

    /// <summary>What runs it; skips the calling test where the root lacks <paramref name="program"/>.</summary>
    public static string Require(string program = "usr/sbin/haproxy")
    {
        Assert.SkipUnless(File.Exists(Path.Combine(Root, program)), $"tests/originals.sh has not installed {program}");
        return Path.Combine(SharedData.Repository, "tests/tools/newest.sh");
    }

    /// <summary>Likewise for HAProxy 3.4, which is the reference only for the keywords that 3.2 lacks.</summary>
    public static string RequireRelease34()
    {
        _ = Require("opt/haproxy-3.4/usr/sbin/haproxy");
        return Path.Combine(SharedData.Repository, "tests/tools/haproxy-3.4.sh");
    }
}
