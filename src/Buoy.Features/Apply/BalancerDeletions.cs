namespace Buoy.Features.Apply;

/// <summary>What the CIB has at one moment.</summary>
/// <param name="Balancers">The configuration file of each built-in balancer that this node knows, by its name.</param>
/// <param name="Resources">The ids of all primitives.</param>
internal sealed record ConfiguredResources(
    IReadOnlyDictionary<string, string> Balancers, IReadOnlySet<string> Resources);

/// <summary>
/// Decides whether a balancer that the CIB lacks is deleted, renamed, or likely to come back. The class does no I/O.
/// </summary>
internal sealed class BalancerDeletions
{
    /// <summary>A script may delete a resource and add it again, and a partition's CIB may be about to lose.</summary>
    public const int GraceMs = 10_000;

    /// <summary>If all resources went at once, somebody may be loading the configuration again by hand.</summary>
    public const int ReplacedGraceMs = 600_000;

    private readonly Dictionary<string, ConfiguredResources> _lastSeen = [];
    private readonly Dictionary<string, long> _absentSince = [];

    /// <summary>Chosen when the balancer goes, because its neighbours may come back before it does.</summary>
    private readonly Dictionary<string, int> _graceMs = [];
    private ConfiguredResources _current = new(new Dictionary<string, string>(), new HashSet<string>());

    /// <param name="absent">The balancers that have stored files, and are not in the CIB.</param>
    public void Observe(ConfiguredResources current, IReadOnlyCollection<string> absent, long now)
    {
        _current = current;
        foreach (string name in _graceMs.Keys.Union(_lastSeen.Keys).Except(absent).ToList())
        {
            _absentSince.Remove(name);
            _graceMs.Remove(name);
            _lastSeen.Remove(name);
        }

        foreach (string name in absent)
        {
            bool hasLeftOthers = _lastSeen.GetValueOrDefault(name)?.Resources.Overlaps(current.Resources) == true;
            _graceMs.TryAdd(name, hasLeftOthers ? GraceMs : ReplacedGraceMs);
            _absentSince.TryAdd(name, now);
        }

        foreach (string name in current.Balancers.Keys)
        {
            _lastSeen[name] = current;
        }
    }

    /// <summary>Starts all waits again, because this node's CIB may not be the cluster's.</summary>
    public void Doubt() => _absentSince.Clear();

    public bool IsDeleted(string name, long now) =>
        _absentSince.TryGetValue(name, out long since) && now - since >= _graceMs[name];

    /// <summary>Returns the new balancer that has taken over the file of an absent one, or null.</summary>
    public string? NewNameOf(string name)
    {
        if (!_lastSeen.TryGetValue(name, out var before))
        {
            return null;
        }

        bool IsSuccessor(string other) =>
            !before.Resources.Contains(other) && _current.Balancers[other] == before.Balancers[name];
        return _current.Balancers.Keys.FirstOrDefault(IsSuccessor);
    }
}
