using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Host;

/// <summary>Loads a configuration, and writes the list of its files if the cluster daemon has asked for that.</summary>
internal static class FileListingLoader
{
    public static LoadResult Run(IReadOnlyList<string> paths, LoadOptions options)
    {
        try
        {
            return Load(paths, options);
        }
        catch (IOException e)
        {
            // The disk is no substitute, because it may have an edit that was refused.
            return new(null, [new(Severity.Alert, $"the committed files cannot be read: {e.Message}")]);
        }
    }

    private static LoadResult Load(IReadOnlyList<string> paths, LoadOptions options)
    {
        string? staging = Environment.GetEnvironmentVariable(ReferencedFiles.StagingVariable);
        if (Environment.GetEnvironmentVariable(ReferencedFiles.ListVariable) is not { Length: > 0 } target)
        {
            return ReferencedFiles.Record(null, staging, () => ConfigurationLoader.Load(paths, options));
        }

        bool keepsCopies = staging is null && Environment.GetEnvironmentVariable(LoadedCopies.Variable) is not null;
        var list = new FileList { Copies = keepsCopies ? new(target) : null };
        var loaded = ReferencedFiles.Record(list, staging, () => ConfigurationLoader.Load(paths, options));

        // ACME replicates its certificates itself, and /dev/null has no content to watch.
        list.Live.UnionWith((loaded.Config?.Acme ?? []).Select(static c => Path.GetFullPath(c.File)));
        foreach (string path in list.Live.Append("/dev/null"))
        {
            list.Remove(path);
        }

        try
        {
            list.Write(target);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full /run must not keep a balancer from serving. The daemon reports that it has no list.
        }

        if (loaded.Config is not { } config)
        {
            return loaded;
        }

        return loaded with { Config = config with { Files = new LoadedFiles(list, paths) } };
    }
}
