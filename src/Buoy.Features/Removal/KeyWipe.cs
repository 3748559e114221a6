namespace Buoy.Features.Removal;

/// <summary>
/// Deletes the cluster's private keys on a node that leaves. A file stays if it has a key that the cluster lacks,
/// because this may be the only copy.
/// </summary>
/// <param name="known">The digests of the keys that a node that stays has stored.</param>
internal sealed class KeyWipe(IReadOnlySet<string> known)
{
    /// <summary>Returns a line for each file with a key, which says what became of it.</summary>
    public List<string> Delete(IEnumerable<string> files) => [.. files.Distinct().Select(Wipe).OfType<string>()];

    /// <summary>Returns a line for each file that <see cref="Delete"/> would leave.</summary>
    public List<string> Kept(IEnumerable<string> files) =>
        [.. files.Select(path => WhyKept(path, PrivateKeys.In(path))).OfType<string>()];

    public static string DeleteFile(string path)
    {
        try
        {
            File.Delete(path);
            return $"deleted {path}";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"WARNING: could not delete {path}: {e.Message}";
        }
    }

    private string? Wipe(string path)
    {
        try
        {
            var keys = PrivateKeys.In(path);
            return keys.Count == 0 ? null : WhyKept(path, keys) ?? DeleteFile(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"WARNING: could not read {path}: {e.Message}";
        }
    }

    private string? WhyKept(string path, List<string> keys)
    {
        if (!keys.TrueForAll(known.Contains))
        {
            return $"kept {path}: it may be the only copy of a private key";
        }

        if (keys.Count > 0 && new DriveInfo(path).DriveType == DriveType.Network)
        {
            return $"kept {path}: other machines may read it too";
        }

        return null;
    }
}
