namespace Buoy.Balancer.Configuration;

/// <summary>A userlist section.</summary>
/// <param name="Name">The section's name.</param>
/// <param name="Users">The users, by name.</param>
public sealed record UserListConfig(string Name, IReadOnlyDictionary<string, (string Password, bool Insecure)> Users)
{
    /// <summary>The groups of each user who belongs to at least one.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>> Groups { get; init; } =
        new Dictionary<string, IReadOnlyList<string>>();
}
