namespace Buoy.Balancer.Language;

/// <content><c>default-path</c>: where relative paths of files that are named in the configuration begin.</content>
internal partial class ParseContext
{
    private string _pathMode = "current";
    private string _pathOrigin = "";

    /// <summary>The path, for the system, of a file that the configuration names.</summary>
    public string FilePath(string path)
    {
        if (ByteText.ToSystem(path) is var name && (name.StartsWith('/') || name.Length == 0))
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

    /// <summary>ca-base; null = not set.</summary>
    public string? AuthorityBase { get; set; }

    /// <summary>crt-base; null = not set.</summary>
    public string? CertificateBase { get; set; }

    /// <summary>key-base; null = keys are where certificates are.</summary>
    public string? KeyBase { get; set; }

    /// <summary>As above, where relative names begin at a folder of their own.</summary>
    public string FilePath(string path, string? directory)
    {
        if (directory is null || path.StartsWith('/'))
        {
            return FilePath(path);
        }

        return $"{directory}/{path}";
    }

    /// <summary>Reads the line (configuration manual 3.1).</summary>
    public void DefaultPath()
    {
        string mode = this[1];
        const string Modes = "supported modes include 'current', 'config', 'parent', and 'origin'.";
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
            (_pathMode, _pathOrigin) = (mode, this[2]);
        }
    }
}
