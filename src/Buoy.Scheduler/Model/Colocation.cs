namespace Buoy.Scheduler.Model;

/// <summary>One colocation: the dependent goes where the primary is (scheduler.md, "Colocation").</summary>
internal sealed class Colocation
{
    public required string Id { get; init; }
    public required Resource Dependent { get; init; }
    public required Resource Primary { get; init; }
    public required int Score { get; init; }

    /// <summary>Whether the colocation is between two members of one group.</summary>
    public bool IsWithinGroup => Dependent.InGroup && Dependent.Parent == Primary.Parent;
    public ResourceRole DependentRole { get; init; }
    public ResourceRole PrimaryRole { get; init; }
    public string NodeAttribute { get; init; } = "#uname";

    /// <summary>The configured <c>influence</c>. If null, the dependent's <c>critical</c> applies.</summary>
    public bool? Influence { get; init; }

    /// <summary>
    /// Returns whether the dependent's location preferences count for the primary, given their current state.
    /// </summary>
    public bool HasInfluence(Resource dependent) => !IsConnectionOfHealthy
        && ((Influence ?? dependent.Critical) || !Primary.ActiveNodes().Any());

    /// <summary>
    /// Whether this ties a bundle's connection to its healthy container. The connection cannot run on a remote node,
    /// but the container may stay there all the same.
    /// </summary>
    private bool IsConnectionOfHealthy =>
        Dependent.Connects is { InBundle: true } && Dependent.Container == Primary
        && Primary is { ActiveOn.Count: 1, Failed: false };

    public bool IsMandatory => Math.Abs(Score) >= Scheduler.InfinityScore;
}
