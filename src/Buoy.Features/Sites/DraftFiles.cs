using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Features.Sites.Editing;
using Buoy.Linux.Files;

namespace Buoy.Features.Sites;

/// <summary>Reads a balancer's files for an edit, and tries the edit on a copy. Throws <see cref="FormatException"/>.
/// </summary>
/// <param name="paths">Files and directories, as the balancer's <c>-f</c> takes them.</param>
internal sealed class DraftFiles(IReadOnlyList<string> paths, LoadOptions options)
{
    public ConfigDraft Read()
    {
        Dictionary<string, string?> set = [];
        var loaded = ConfigurationLoader.Load(paths, options with { Export = (name, value) => set[name] = value });
        var config = loaded.Config
            ?? throw new FormatException($"the files on this node have errors:\n{Alerts(loaded)}");
        string? Variable(string name) => set.GetValueOrDefault(name, options.Variable(name));
        var texts = paths.SelectMany(FilesIn).Select(path => new ConfigText(path, InputFile.ReadBytes(path), Variable));
        var draft = new ConfigDraft(config, [.. texts]);
        if (draft.Files.Find(static file => file.Content.Contains((byte)0)) is { } wide)
        {
            throw new FormatException($"{wide.Path} is not in UTF-8 or ASCII, so it is not edited. Save it as UTF-8");
        }

        return draft;
    }

    /// <summary>Returns the parser's errors with the edited files, or null if it has none.</summary>
    public string? ErrorsWith(List<FileEdit> edits)
    {
        var directory = Directory.CreateTempSubdirectory("buoy-edit-");
        try
        {
            Dictionary<string, TreeEntry> copies = [];
            foreach (var edit in edits)
            {
                string copy = Path.Combine(directory.FullName, $"{copies.Count}");
                File.WriteAllBytes(copy, edit.After);
                copies[Path.GetFullPath(edit.Path)] = new(TreeKind.File, copy);
            }

            string index = Path.Combine(directory.FullName, "index");
            File.WriteAllBytes(index, new FileTree(copies).ToBytes(index));
            var loaded = ReferencedFiles.Record(null, index, () => ConfigurationLoader.Load(paths, options));
            return loaded.Config is null ? Alerts(loaded) : null;
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    private static IEnumerable<string> FilesIn(string path) => Directory.Exists(path)
        ? Directory.GetFiles(path, "*.cfg").Where(static f => Path.GetFileName(f)[0] != '.')
            .Order(StringComparer.Ordinal)
        : [path];

    private static string Alerts(LoadResult loaded) => string.Join('\n',
        loaded.Diagnostics.Where(static d => d.Severity == Severity.Alert).Select(static d => d.Text).Take(5));
}
