using Buoy.Features.Apply.Commits;

namespace Buoy.Features.Apply.Sharing;

/// <summary>Compares and joins versions, file by file. It does no I/O.</summary>
internal static class FileMerge
{
    /// <summary>Returns the files of a recipe, and those that both sides have changed in different ways.</summary>
    public static (FileSet Files, List<string> Contested) Of(
        FileRecipe recipe, FileSet onto, FileSet source, FileSet? basis)
    {
        if (basis is null)
        {
            return (onto.With(source, recipe.Paths), []);
        }

        var changed = source.ChangedSince(basis);
        var contested = changed.Intersect(onto.ChangedSince(basis)).Intersect(source.ChangedSince(onto)).ToList();
        return (onto.With(source, recipe.SourceWins ? changed : changed.Except(contested)), contested);
    }

    public static List<ChangedFile> Changes(FileSet files, FileSet earlier, Func<string, bool> isConfiguration)
    {
        var now = files.Digests();
        var before = earlier.Digests();
        return files.ChangedSince(earlier).ConvertAll(path =>
            new ChangedFile(path, now.GetValueOrDefault(path, ""), isConfiguration(path))
            {
                Was = before.GetValueOrDefault(path, ""),
            });
    }
}
