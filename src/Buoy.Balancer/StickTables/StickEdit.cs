namespace Buoy.Balancer.StickTables;

/// <summary>What this process has done to one element of an entry, and has not sent yet.</summary>
/// <param name="Written">The value that it was set to, or null if it was not set.</param>
/// <param name="Added">The amount that was added after that.</param>
internal record struct StickEdit(long? Written, long Added);

/// <summary>
/// The change history of one element of an entry, which several active nodes need to agree on its value.
/// </summary>
internal struct StickHistory
{
    public StickEdit Edit;

    /// <summary>The time stamp of the latest write on any node, or 0 if there was none.</summary>
    public long WrittenAt;
}
