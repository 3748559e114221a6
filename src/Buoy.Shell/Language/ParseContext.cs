using System.Xml.Linq;

namespace Buoy.Shell.Language;

/// <summary>What the parser must know of the configuration that a line is added to.</summary>
/// <param name="IsUsed">Whether another object has an id.</param>
/// <param name="ResolveAgent">Class, provider and type of an agent's name as written (<c>Dummy</c>,
/// <c>ocf:heartbeat:Dummy</c>, <c>systemd:x</c>).</param>
public sealed record ParseContext(
    Func<string, bool> IsUsed, IReadOnlyList<(string Id, string Uname)> Nodes,
    Func<string, (string Class, string? Provider, string Type)> ResolveAgent)
{
    /// <summary>The id that <c>$id-ref</c> means, of an element's name and the word that was written: an object's name
    /// stands for its set or rule.</summary>
    public Func<string, string, string> Reference { get; init; } = static (_, id) => id;

    /// <summary>A context that knows nothing: for reading text on its own.</summary>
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

/// <summary>Gives ids as crmsh does: the wished one, or with -0, -1 … appended where it is taken.</summary>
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

    /// <summary>Takes exactly this id; false where this text has it already.</summary>
    public bool TryTake(string id) => _made.Add(id);

    /// <summary>An id that the text itself gave.</summary>
    public string Take(string id)
    {
        _made.Add(id);
        return id;
    }
}
