namespace Buoy.Tests;

/// <summary>
/// Finds the data that tests compare with and that is not part of the project: the folder <c>shared</c> beside the
/// repository, or the one BUOY_CASES names. Where it is missing the test is skipped and says so. What <c>examples</c>
/// has is taken from there.
/// </summary>
internal static class SharedData
{
    /// <summary>The repository's root.</summary>
    public static string Repository { get; } = FindUp(AppContext.BaseDirectory, "Buoy.slnx")
        ?? throw new InvalidOperationException("the repository's root is not above the test");

    /// <summary>The folder, or null.</summary>
    public static string? Folder { get; } = Find();

    /// <summary>The root with the newest originals (tests/originals.sh), or null where there is none.</summary>
    public static string? NewestOriginals { get; } =
        (Environment.GetEnvironmentVariable("BUOY_ORIGINALS") is { Length: > 0 } named
            ? named.TrimEnd('/') : Path.Combine(Path.GetDirectoryName(Repository)!, "sid")) is var root
        && File.Exists(Path.Combine(root, "usr/sbin/crm_simulate")) ? root : null;

    /// <summary>Path of a file or folder in it; skips the calling test where there is none.</summary>
    public static string Require(string relative)
    {
        Assert.SkipWhen(Path.IsPathRooted(relative) && !Path.Exists(relative), $"{relative} is not installed");
        string example = Path.Combine(Repository, "examples", relative);
        if (Path.Exists(example))
        {
            return example;
        }

        string path = Path.Combine(Folder ?? "", relative);
        Assert.SkipUnless(
            Folder is not null && Path.Exists(path),
            $"{relative} is not beside the repository, and BUOY_CASES does not name it");
        return path;
    }

    /// <summary>Skips the calling test where a program is not installed.</summary>
    public static string RequireProgram(string name)
    {
        string? found = (Environment.GetEnvironmentVariable("PATH") + ":/usr/sbin:/sbin").Split(':')
            .Select(d => Path.Combine(d, name)).FirstOrDefault(File.Exists);
        Assert.SkipUnless(found is not null, $"{name} is not installed");
        return found!;
    }

    private static string? Find()
    {
        if (Environment.GetEnvironmentVariable("BUOY_CASES") is { Length: > 0 } named)
        {
            return Directory.Exists(named) ? named : null;
        }

        string beside = Path.Combine(Path.GetDirectoryName(Repository)!, "shared");
        return Directory.Exists(beside) ? beside : null;
    }

    private static string? FindUp(string? from, string name)
    {
        while (from is not null && !File.Exists(Path.Combine(from, name)))
        {
            from = Path.GetDirectoryName(from);
        }

        return from;
    }
}
