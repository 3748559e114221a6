namespace Buoy.Linux.Files;

/// <summary>
/// Reads the files that a configuration names, and records each one, including those that were only checked for. So the
/// list is exact, whichever keyword named a file. With a staging directory, files that are not installed yet are read
/// in place of the real ones. Outside <see cref="Record"/> these are plain file operations.
/// </summary>
public static class ReferencedFiles
{
    /// <summary>
    /// A balancer's environment variables: the path at which it writes its <see cref="FileList"/>, and the staging
    /// directory.
    /// </summary>
    public const string ListVariable = "BUOY_FILE_LIST", StagingVariable = "BUOY_STAGING";

    /// <summary>The suffix of a staged marker file, which means that the file of that name will not exist.</summary>
    public const string Absent = ".buoy-absent";

    [ThreadStatic]
    private static FileList? _list;

    [ThreadStatic]
    private static string? _staging;

    /// <summary>
    /// Told on this thread why <see cref="InputFile"/> has refused a file. The keywords have HAProxy's messages for a
    /// file that cannot be read, and those give no reason.
    /// </summary>
    [field: ThreadStatic]
    public static Action<string>? Refused { get; set; }

    /// <param name="into">Gets the files, or is null if nobody needs them.</param>
    /// <param name="staging">A directory tree with the same paths as the root, or null for none.</param>
    public static T Record<T>(FileList? into, string? staging, Func<T> load)
    {
        _list = into;
        _staging = staging;
        try
        {
            return load();
        }
        finally
        {
            _list = null;
            _staging = null;
        }
    }

    /// <summary>Records the name by which runtime commands refer to the file at this path.</summary>
    public static void Name(string name, string path)
    {
        if (IsPath(path))
        {
            _list?.Names.TryAdd(name, path);
        }
    }

    /// <summary>Notes that the configuration uses this environment variable, and gives its value back.</summary>
    public static string? Variable(string name, string? value)
    {
        _ = _list?.Variables.TryAdd(name, FileList.DigestOfValue(value));
        return value;
    }

    public static byte[] ReadAllBytes(string path) => ReadUnlisted(Noted(path));

    /// <summary>Reads a file that the configuration names, but that belongs to this node alone.</summary>
    public static byte[] ReadUnlisted(string path)
    {
        try
        {
            return InputFile.ReadBytes(path);
        }
        catch (InputRefusedException e)
        {
            Refused?.Invoke(e.Message);
            throw;
        }
    }

    public static string ReadAllText(string path) => string.Join('\n', ReadAllLines(path));

    public static string[] ReadAllLines(string path, System.Text.Encoding? encoding = null) =>
        InputFile.LinesOf(ReadAllBytes(path), encoding ?? System.Text.Encoding.UTF8);

    public static bool Exists(string path) => !IsDirectory(path) && File.Exists(Noted(path));

    public static bool IsDirectory(string path) => Directory.Exists(path) || Directory.Exists(Staged(path));

    public static string[] GetFiles(string path)
    {
        Note(path);
        string[] names = [.. new[] { path, Staged(path) }.Where(Directory.Exists).SelectMany(Directory.GetFiles!)
            .Select(static f => Path.GetFileName(f)).Distinct()];
        return [.. names.Except(names.Where(static n => n.EndsWith(Absent, StringComparison.Ordinal))
            .SelectMany(static n => (string[])[n, n[..^Absent.Length]])).Select(n => Path.Join(path, n))];
    }

    private static string? Staged(string path)
    {
        if (_staging is null || !IsPath(path))
        {
            return null;
        }

        return _staging + Path.GetFullPath(path);
    }

    private static string Noted(string path)
    {
        if (Staged(path) is { } staged && (File.Exists(staged) || File.Exists(staged + Absent)))
        {
            Note(path, staged);
            return staged;
        }

        Note(path);
        return path;
    }

    private static void Note(string path, string? source = null)
    {
        if (_list is not null && IsPath(path))
        {
            _list.Add(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)), source);
        }
    }

    private static bool IsPath(string path) => path.Length > 0 && !path.Contains('\0');
}
