using Buoy.Linux.Files;

namespace Buoy.Agents.Balancer;

/// <summary>
/// Going back may need a file that an apply may not write, because git or certbot owns it. The balancer then loads a
/// stored copy in its place, from a tree with the same paths as the root. The tree lasts until the next apply or
/// reload, also across restarts.
/// </summary>
/// <param name="directory">Has a tree for each resource that uses stored copies.</param>
public sealed class StoredCopies(string directory)
{
    public string TreeOf(string resource) =>
        Path.Combine(directory, Uri.EscapeDataString(BalancerContext.NameOf(resource)));

    /// <summary>Makes a process that starts with this environment load the resource's stored copies, if any.</summary>
    public void Use(string resource, IDictionary<string, string> environment)
    {
        if (Directory.Exists(TreeOf(resource)))
        {
            environment[ReferencedFiles.StagingVariable] = TreeOf(resource);
        }
    }

    /// <summary>Returns why they could not be removed, or null.</summary>
    public string? Drop(string resource)
    {
        try
        {
            Remove(TreeOf(resource));
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"the stored copies cannot be removed: {e.Message}";
        }
    }

    /// <summary>The tree is renamed first, so that no crash leaves a part of it in use.</summary>
    public static void Remove(string tree)
    {
        string old = tree + "%old";
        if (Directory.Exists(old))
        {
            Directory.Delete(old, recursive: true);
        }

        if (Directory.Exists(tree))
        {
            Directory.Move(tree, old);
            Directory.Delete(old, recursive: true);
        }
    }
}
