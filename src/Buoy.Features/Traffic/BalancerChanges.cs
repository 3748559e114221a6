using Buoy.Agents.NodeHealth;

namespace Buoy.Features.Traffic;

/// <summary>
/// Detects reloads and certificate changes of this node's balancers between two counts of their clients. It does no
/// I/O.
/// </summary>
internal sealed class BalancerChanges
{
    private List<RunningBalancer> _processes = [];
    private int _certificates;

    /// <summary>Whether a process has replaced another that has not reported its last clients.</summary>
    public bool HasLostCounts { get; private set; }

    /// <summary>When a process or a certificate was last replaced, or a certificate expired.</summary>
    public long At { get; private set; } = long.MinValue;

    /// <summary>Called once a second.</summary>
    public void Poll(List<RunningBalancer> processes, long unixSeconds, long now)
    {
        HashCode hash = default;
        foreach (var c in processes.SelectMany(static p => p.Inventory?.Certificates ?? []))
        {
            hash.Add((c.NotBefore, c.NotAfter, c.NotAfter < unixSeconds));
        }

        var replaced = _processes.Except(processes).ToList();
        HasLostCounts = replaced.Exists(static process => !process.HasHandedOverCounts);
        if (replaced.Count > 0 || (_processes.Count > 0 && hash.ToHashCode() != _certificates))
        {
            At = now;
        }

        _processes = processes;
        _certificates = hash.ToHashCode();
    }
}
