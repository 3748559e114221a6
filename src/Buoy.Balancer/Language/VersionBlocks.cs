namespace Buoy.Balancer.Language;

/// <summary>
/// Buoy 0.1.0 identified as HAProxy 2.6, so it never read the lines under <c>.if version_atleast(3.0)</c> and the like.
/// A file that it started with must still start. This record tracks such blocks, each by the location of its
/// <c>.if</c>.
/// </summary>
/// <param name="AsReleased">The blocks to evaluate for 2.6.</param>
internal sealed record VersionBlocks(HashSet<SourcePlace> AsReleased)
{
    public const string ReleasedVersion = "2.6.12";

    /// <summary>The blocks whose condition has a different result for 2.6.</summary>
    public HashSet<SourcePlace> Differing { get; } = [];

    /// <summary>The blocks in <see cref="Differing"/> that contain a line with an error.</summary>
    public HashSet<SourcePlace> Refused { get; } = [];
}
