namespace Buoy.Linux.Files;

/// <summary>
/// Reads the files that a configuration names, and records each one, including those that were only checked for. So the
/// list is exact, whichever keyword named a file. With a <see cref="FileTree"/>, its files are read in place of those
/// on the disk. Outside <see cref="Record"/> these are plain file operations.
/// </summary>
public static class ReferencedFiles
{
    /// <summary>
    /// A balancer's environment variables: the path at which it writes its <see cref="FileList"/>, and the index of
    /// the <see cref="FileTree"/> that it loads.
    /// </summary>
    public const string ListVariable = "BUOY_FILE_LIST", StagingVariable = "BUOY_STAGING";

    /// <summary>Gives a check the tree that serves now.</summary>
    public const string ServedVariable = "BUOY_SERVED_TREE";

    /// <summary>The file in which a balancer keeps the last addresses of the names in its ACLs.</summary>
    public const string NamesVariable = "BUOY_KNOWN_NAMES";

    [ThreadStatic]
    private static FileList? _list;

    [ThreadStatic]
    private static FileTree? _tree;

    /// <summary>The paths of the tree's entries, by their directory.</summary>
    [ThreadStatic]
    private static ILookup<string?, string>? _children;

    /// <summary>
    /// Told on this thread why <see cref="InputFile"/> has refused a file. The keywords have HAProxy's messages for a
    /// file that cannot be read, and those give no reason.
    /// </summary>
    [field: ThreadStatic]
    public static Action<string>? Refused { get; set; }

    /// <summary>Throws <see cref="IOException"/> if the tree cannot be read.</summary>
    /// <param name="into">Gets the files, or is null if nobody needs them.</param>
    /// <param name="staging">The index of a <see cref="FileTree"/>, or null for none.</param>
    public static T Record<T>(FileList? into, string? staging, Func<T> load)
    {
        _tree = staging is null ? null : FileTree.Read(staging);
        _children = _tree?.Entries.Keys.ToLookup(Path.GetDirectoryName);
        _list = into;
        try
        {
            return load();
        }
        finally
        {
            _list = null;
            _tree = null;
            _children = null;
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

    public static byte[] ReadAllBytes(string path) =>
        ReadUnlisted(Noted(path) ?? throw new FileNotFoundException($"Could not find file '{path}'.", path));

    /// <inheritdoc cref="InputFile.AsUtf8"/>
    public static byte[] ReadUtf8(string path) => InputFile.AsUtf8(ReadAllBytes(path));

    /// <summary>Whether the tree has its own copy of a file.</summary>
    public static bool IsStored(string path) => IsPath(path) && _tree?[FullPath(path)]?.Kind == TreeKind.File;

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

    public static bool IsDirectory(string path)
    {
        if (_tree is null || !IsPath(path))
        {
            return Directory.Exists(path);
        }

        string full = FullPath(path);
        return _tree[full]?.Kind switch
        {
            TreeKind.Directory => true,
            TreeKind.File or TreeKind.Absent => false,
            _ => Directory.Exists(path) || _children![full].Any(static file => _tree[file]!.Kind == TreeKind.File),
        };
    }

    public static string[] GetFiles(string path)
    {
        Noted(path);
        string full = IsPath(path) ? FullPath(path) : "";
        bool readsDisk = _tree?[full]?.Kind != TreeKind.Directory && Directory.Exists(path);
        var all = (readsDisk ? Directory.GetFiles(full) : []).Union(_children?[full] ?? []);
        return [.. all.Where(IsListed).Select(file => Path.Join(path, Path.GetFileName(file)))];
    }

    private static bool IsListed(string file) => _tree?[file]?.Kind switch
    {
        null or TreeKind.File => true,
        TreeKind.Live => File.Exists(file),
        _ => false,
    };

    /// <summary>Lists a path, and returns the file to read for it. Null if the tree says that there is none.</summary>
    private static string? Noted(string path)
    {
        if (!IsPath(path) || (_tree is null && _list is null))
        {
            return path;
        }

        string full = FullPath(path);
        if (_tree?[full] is not { Kind: not TreeKind.Live } entry)
        {
            _list?.Add(full);
            return _list?.Copies?.Find(full) ?? path;
        }

        string? source = _tree.SourceOf(full);
        _list?.Add(full, source ?? "/dev/null");
        _list?.StoredTimes[full] = entry.ChangedAt;
        return source;
    }

    private static string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static bool IsPath(string path) => path.Length > 0 && !path.Contains('\0');
}
