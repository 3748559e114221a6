namespace Buoy.Control;

/// <summary>The properties appear in the JSON of the status, so they must never be renamed.</summary>
/// <param name="Until">Null if only <c>buoy site resume</c> ends it.</param>
/// <param name="Backends">Those that served the site just before its pause.</param>
public sealed record PausedSite(string Name, DateTimeOffset? Until, IReadOnlyList<string> Backends)
{
    /// <summary>A name that begins with <c>*.</c> stands for any first label.</summary>
    public bool Covers(string host)
    {
        host = host.TrimEnd('.').ToLowerInvariant();
        return host == Name || (host.IndexOf('.') is > 0 and int dot && Name == $"*{host[dot..]}");
    }
}

/// <summary>The properties appear in JSON, so they must never be renamed.</summary>
public sealed record BlockedNetwork(string Network, DateTimeOffset Until);

/// <summary>What <c>buoy site pause</c> and <c>buoy block</c> hold at the moment.</summary>
/// <param name="Blocks">The number of all blocks.</param>
/// <param name="LatestBlocks">The few that were made last.</param>
public sealed record HoldsReport(
    IReadOnlyList<PausedSite> Paused, int Blocks, IReadOnlyList<BlockedNetwork> LatestBlocks)
{
    public static HoldsReport None { get; } = new([], 0, []);

    public bool Pauses(Probe probe) =>
        Paused.Count > 0 && !probe.OnlyConnects && Paused.Any(site => site.Covers(new Uri(probe.Url).IdnHost));
}

/// <summary>The requests that change the holds. A change responds when the other members have it.</summary>
public static class HoldCommand
{
    /// <summary>Arguments: <c>name</c>, <c>backends</c>, and perhaps <c>seconds</c>. The body is the page.</summary>
    public const string Pause = "pause-site";

    /// <summary>Argument: <c>name</c>.</summary>
    public const string Resume = "resume-site";

    /// <summary>The body has one network per line. The argument <c>seconds</c> is 0 for an unblock.</summary>
    public const string Block = "block";

    /// <summary>Outputs a line "NETWORK UNTIL" for each block in the argument <c>bucket</c>.</summary>
    public const string ListBlocks = "list-blocks";
}
