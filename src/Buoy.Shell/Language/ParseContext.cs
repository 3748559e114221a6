namespace Buoy.Shell.Language;

/// <summary>What the parser must know of the configuration that a line is added to.</summary>
/// <param name="IsUsed">Whether an id is already used by another object.</param>
/// <param name="ResolveAgent">Class, provider and type of an agent's name as written (<c>Dummy</c>,
/// <c>ocf:heartbeat:Dummy</c>, <c>systemd:x</c>).</param>
public sealed record ParseContext(
    Func<string, bool> IsUsed, IReadOnlyList<(string Id, string Uname)> Nodes,
    Func<string, (string Class, string? Provider, string Type)> ResolveAgent)
{
    /// <summary>
    /// Resolves an <c>$id-ref</c> to an id, given the element's name and the word as written. An object's id stands for
    /// that object's set or rule.
    /// </summary>
    public Func<string, string, string> Reference { get; init; } = static (_, id) => id;

    /// <summary>A context without any configuration, for parsing text on its own.</summary>
    public static ParseContext Empty { get; } = new(_ => false, [], SplitAgent);

    /// <summary>Splits an agent's name without looking for installed agents: no class means ocf:heartbeat.</summary>
    public static (string Class, string? Provider, string Type) SplitAgent(string name)
    {
        string[] parts = name.Split(':');
        return parts.Length switch
        {
            1 => ("ocf", "heartbeat", name),
            2 when parts[0] == "ocf" => ("ocf", "heartbeat", parts[1]),
            2 => (parts[0], null, parts[1]),
            _ => (parts[0], parts[1], string.Join(':', parts.Skip(2))),
        };
    }
}

/// <summary>Generates ids as crmsh does: the preferred id, with -0, -1 … appended if it is already used.</summary>
internal sealed class IdMaker(Func<string, bool> used)
{
    private readonly HashSet<string> _made = [];

    public string Make(string wish)
    {
        string id = wish;
        for (int n = 0; used(id) || !_made.Add(id); n++)
        {
            id = $"{wish}-{n}";
        }

        return id;
    }

    /// <summary>Reserves exactly this id. Returns false if this command has already used it.</summary>
    public bool TryTake(string id) => _made.Add(id);

    /// <summary>Reserves an id that the command gave explicitly.</summary>
    public string Take(string id)
    {
        _made.Add(id);
        return id;
    }
}
