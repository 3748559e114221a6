using Buoy.Replication;

namespace Buoy.Agents.NodeHealth;

/// <summary>What the daemon knows of one balancer process.</summary>
public sealed class RunningBalancer
{
    /// <summary>Of the files that it has loaded; empty: not known yet.</summary>
    public string Digest { get; set; } = "";

    /// <summary>The ports of its binds. Null: it does not count its clients.</summary>
    public IReadOnlySet<int>? Ports { get; set; }

    /// <inheritdoc cref="TrafficFrame.KubernetesPorts"/>
    public HashSet<int> KubernetesPorts { get; } = [];

    /// <summary>Null: it has not reported one, as no balancer up to 0.6.0 does.</summary>
    public Inventory? Inventory { get; set; }

    /// <summary>Its backends without a server.</summary>
    public IReadOnlyList<DownBackend> Down { get; private set; } = [];

    public ReachedLimits Limits { get; private set; } = ReachedLimits.None;

    /// <summary>What it has counted since somebody emptied this list.</summary>
    public List<ClientCounts> Counts { get; } = [];

    internal void Note(TrafficFrame frame)
    {
        if (frame.Ports.Count > 0)
        {
            Ports = frame.Ports.ToHashSet();
        }

        Down = frame.Down;
        Limits = frame.Limits;
        KubernetesPorts.UnionWith(frame.KubernetesPorts);
        Counts.AddRange(frame.Counts);
    }
}
