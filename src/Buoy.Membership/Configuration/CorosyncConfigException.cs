namespace Buoy.Membership.Configuration;

/// <summary>An error in corosync.conf, with its location, what was found and what was expected.</summary>
public sealed class CorosyncConfigException(string file, int line, string found, string expected)
    : Exception($"{file}:{line}: {found}; expected {expected}")
{
    /// <summary>The file's path, as the caller gave it.</summary>
    public string File { get; } = file;

    /// <summary>The 1-based line number, or 0 if the error concerns the whole file.</summary>
    public int Line { get; } = line;

    public string Found { get; } = found;

    public string Expected { get; } = expected;
}
