using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>
/// What <see cref="ConfigurationLoader"/> found. <see cref="Config"/> is null exactly when there was an alert.
/// </summary>
public sealed record LoadResult(BalancerConfig? Config, IReadOnlyList<Diagnostic> Diagnostics)
{
    /// <summary>Were there warnings?</summary>
    public bool HasWarnings => Diagnostics.Any(d => d.Severity == Severity.Warning);

    /// <summary>The names that were looked up, and have no address.</summary>
    public IReadOnlyList<(string Name, SourcePlace Place)> MissingNames { get; init; } = [];
}
