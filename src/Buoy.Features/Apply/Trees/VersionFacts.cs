using Buoy.Features.Apply.Commits;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;

namespace Buoy.Features.Apply.Trees;

/// <summary>Describes versions for the commits, and makes one from others. For <see cref="FileWorker"/>'s thread.
/// </summary>
internal static class VersionFacts
{
    /// <param name="earlier">What it is compared with. Null if there is nothing.</param>
    public static PackedFiles Of(FileSet files, string version, FileSet? earlier, TreeBuilder builder)
    {
        var changes = FileMerge.Changes(files, earlier ?? new([]), builder.IsConfiguration);
        var paths = changes.Select(static file => file.Path).ToHashSet();
        return new()
        {
            Version = version,
            Content = files.ContentDigest(),
            Permissions = files.PermissionsDigest(),
            Changes = changes,
            Bytes = files.Items.Where(item => paths.Contains(item.Path)).Sum(static item => item.Content?.Length ?? 0L),
        };
    }

    /// <summary>A result that the store has already is not written again, so an undo needs no room.</summary>
    public static PackedFiles Compose(ComposeFiles order, FileStore store, TreeBuilder builder)
    {
        var recipe = order.Recipe;
        FileSet Load(string version) => FileSet.Read(store.Load(version));
        var head = store.Has(order.Head) ? Load(order.Head) : null;
        var source = Load(recipe.Source);
        if (recipe.Base == recipe.Onto)
        {
            return Of(source, recipe.Source, head, builder);
        }

        var onto = recipe.Onto == order.Head ? head ?? Load(recipe.Onto) : Load(recipe.Onto);
        var (files, contested) = FileMerge.Of(recipe, onto, source, recipe.Base is null ? null : Load(recipe.Base));
        string content = files.ContentDigest();
        var result = (content == onto.ContentDigest(), content == source.ContentDigest()) switch
        {
            (true, _) => Of(onto, recipe.Onto, head, builder),
            (_, true) => Of(source, recipe.Source, head, builder),
            _ => Of(files, store.Save(files.ToBytes()), head, builder),
        };
        return result with { Contested = contested };
    }
}
