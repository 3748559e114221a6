using Buoy.Replication;

namespace Buoy.Agents.NodeHealth;

/// <summary>What the daemon knows of one balancer process.</summary>
public sealed class RunningBalancer
{
    /// <summary>The ports of its binds, or null if it does not count its clients.</summary>
    public IReadOnlySet<int>? Ports { get; set; }

    /// <inheritdoc cref="TrafficFrame.KubernetesPorts"/>
    public HashSet<int> KubernetesPorts { get; } = [];

    /// <summary>The inventory that it has reported, or null until it has.</summary>
    public Inventory? Inventory { get; set; }

    /// <summary>How many changes of pauses and blocks it has been sent.</summary>
    public long HoldsSent { get; set; }

    /// <summary>How many of them it has put into effect.</summary>
    public long HoldsObeyed { get; set; }

    /// <summary>Its backends without a server.</summary>
    public IReadOnlyList<DownBackend> Down { get; private set; } = [];

    public ReachedLimits Limits { get; private set; } = ReachedLimits.None;

    /// <summary>The client counts that it has reported since this list was last cleared.</summary>
    public List<ClientCounts> Counts { get; } = [];

    /// <summary>
    /// Whether it was replaced, and its successor has all its <see cref="Counts"/>. A process of 0.9.0 does not report
    /// its last second.
    /// </summary>
    public bool HasHandedOverCounts { get; set; }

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
