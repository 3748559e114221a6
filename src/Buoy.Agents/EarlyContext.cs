using Buoy.Network.Guard;

namespace Buoy.Agents;

/// <summary>An address whose parameter early_takeover is on, as this node sees it.</summary>
/// <param name="Balancer">The resource of the balancer behind it; empty: there is none.</param>
/// <param name="Denied">Why this node may not answer before the cluster has decided; null: it may.</param>
public readonly record struct EarlyPlan(string Balancer, string? Denied);

/// <summary>
/// What the built-in agents and the daemon say to each other of early takeovers. The daemon makes the plans and carries
/// the beats; all on the loop.
/// </summary>
public sealed class EarlyContext
{
    /// <summary>Plans by the address's resource have changed.</summary>
    public event Action? Planned;

    /// <summary>A node's beat about a resource (<see cref="Beat.NameOf"/>) was heard.</summary>
    public event Action<uint, uint, Standing>? Heard;

    /// <summary>By the address's resource.</summary>
    public IReadOnlyDictionary<string, EarlyPlan> Plans { get; private set; } = new Dictionary<string, EarlyPlan>();

    /// <summary>The ring's token time-out.</summary>
    public int TokenMs { get; set; } = 1000;

    /// <summary>Sends a beat to the members.</summary>
    public Action<IReadOnlyList<(uint Resource, Standing Claim)>> Send { get; set; } = static _ => { };

    /// <summary>The address resources that this node answers for until the cluster has decided.</summary>
    public Func<IReadOnlyList<string>> Provisional { get; set; } = static () => [];

    /// <summary>Other plans than before.</summary>
    public void SetPlans(IReadOnlyDictionary<string, EarlyPlan> plans)
    {
        if (plans.Count != Plans.Count || plans.Any(p => !Plans.TryGetValue(p.Key, out var old) || old != p.Value))
        {
            Plans = plans;
            Planned?.Invoke();
        }
    }

    /// <summary>A beat that is a member's.</summary>
    public void Hear(Beat beat)
    {
        foreach (var (resource, claim) in beat.Claims)
        {
            Heard?.Invoke(beat.Node, resource, claim);
        }
    }
}
