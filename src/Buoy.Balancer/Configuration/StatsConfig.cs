using Buoy.Balancer.Expressions.Conditions;

namespace Buoy.Balancer.Configuration;

/// <summary>The <c>stats …</c> settings of a proxy.</summary>
public sealed record StatsConfig
{
    public string Uri { get; init; } = "/haproxy?stats";
    public string Realm { get; init; } = UsualRealm;

    public const string UsualRealm = "HAProxy Statistics";

    /// <summary><c>stats auth</c>: the accepted users and passwords.</summary>
    public IReadOnlyList<(string User, string Password)> Auth { get; init; } = [];
    public bool HideVersion { get; init; }

    /// <summary><c>stats refresh</c> in seconds, or null for no refresh.</summary>
    public int? Refresh { get; init; }
    public bool ShowNode { get; init; }
    public bool ShowLegends { get; init; }
    public string? ShowDescription { get; init; }
    public IReadOnlyList<string> Scopes { get; init; } = [];

    /// <summary>
    /// The conditions of <c>stats admin { if | unless } CONDITION</c>. A client may act on servers if any of them
    /// applies. If there are none, no client may.
    /// </summary>
    public IReadOnlyList<(bool Unless, string Condition)> Admin { get; init; } = [];
}
