namespace Buoy.Membership;

/// <summary>The ring's key, which the nodes replace by themselves after one of them was removed.</summary>
public interface IRingKey
{
    /// <summary>The files in which this node keeps the ring's keys. Some may not exist.</summary>
    IReadOnlyList<string> Files { get; }

    /// <summary>Whether a new key was requested, and is not yet in use and in its file.</summary>
    bool IsDue { get; }

    /// <summary>Requests a new key, for when all nodes can take it. Returns why there will be none, or null.</summary>
    string? Renew();

    /// <summary>Names the cluster's nodes. A ring without a node list cannot know otherwise who is offline.</summary>
    void UseNodes(IReadOnlyCollection<uint> nodes);
}
