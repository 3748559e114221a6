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
        return Path.Combine(SharedData.Repository, "tests", "newest.sh");
    }
}
