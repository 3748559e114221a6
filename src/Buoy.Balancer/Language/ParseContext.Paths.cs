namespace Buoy.Balancer.Language;

/// <content><c>default-path</c>: the directory against which relative paths are resolved.</content>
internal partial class ParseContext
{
    private string _pathMode = "current";
    private string _pathOrigin = "";

    /// <summary>
    /// Converts a path from the configuration to one that can be opened, applying <c>default-path</c>.
    /// </summary>
    public string FilePath(string path)
    {
        string name = ByteText.ToSystem(path);
        if (name.StartsWith('/') || name.Length == 0)
        {
            return name;
        }

        return _pathMode switch
        {
            "config" => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(Place.File)) ?? "/", name),
            "parent" => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(Place.File)) ?? "/", "..", name),
            "origin" => Path.Combine(ByteText.ToSystem(_pathOrigin), name),
            _ => name,
        };
    }

    /// <summary><c>ca-base</c>, or null if it is not set.</summary>
    public string? AuthorityBase { get; set; }

    /// <summary><c>crt-base</c>, or null if it is not set.</summary>
    public string? CertificateBase { get; set; }

    /// <summary><c>key-base</c>. If it is null, keys are in the same directory as certificates.</summary>
    public string? KeyBase { get; set; }

    /// <summary>
    /// Resolves a relative path against a base directory such as <c>crt-base</c>, or by <c>default-path</c> if that is
    /// null.
    /// </summary>
    public string FilePath(string path, string? directory)
    {
        if (directory is null || path.StartsWith('/'))
        {
            return FilePath(path);
        }

        return $"{directory}/{path}";
    }

    /// <summary>Parses a <c>default-path</c> line (configuration manual 3.1).</summary>
    public void DefaultPath()
    {
        string mode = this[1];
        const string Modes = "expected current, config, parent or origin.";
        if (mode.Length == 0)
        {
            Alert($"missing default-path mode '' for 'default-path', {Modes}");
        }
        else if (mode is not ("current" or "config" or "parent" or "origin"))
        {
            Alert($"unsupported default-path mode '{mode}' for 'default-path', {Modes}");
        }
        else if (mode == "origin" && this[2].Length == 0)
        {
            Alert("'default-path origin' expects a directory as an argument.");
        }
        else
        {
            _pathMode = mode;
            _pathOrigin = this[2];
        }
    }
}
