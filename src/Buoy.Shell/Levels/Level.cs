using Buoy.Cib;
using Buoy.Shell.Language;

namespace Buoy.Shell.Levels;

/// <summary>A level of the shell: its commands and sub-levels.</summary>
internal abstract class Level(Crm crm)
{
    protected Crm Crm { get; } = crm;

    /// <summary>The level's name in messages.</summary>
    public abstract string Name { get; }

    /// <summary>Commands and sub-levels, by their full names.</summary>
    public abstract IReadOnlyList<string> Commands { get; }

    /// <summary>Deprecated command names and their replacements. They are accepted with a warning.</summary>
    public virtual IReadOnlyDictionary<string, string> Deprecated { get; } = new Dictionary<string, string>();

    /// <summary>Alternative command names and the commands they stand for.</summary>
    public virtual IReadOnlyDictionary<string, string> Aliases { get; } = new Dictionary<string, string>();

    public virtual string Prompt() => Name;

    public virtual bool IsLevel(string command) => false;

    public virtual Level MakeLevel(string command) => throw new InvalidOperationException($"{command} is no level");

    /// <summary>Runs a command. Returns false after printing an error.</summary>
    public abstract bool Run(string command, IReadOnlyList<string> arguments);

    /// <summary>
    /// Called when the level is entered. Before that, a level must not need a cluster, so that its help works anywhere.
    /// </summary>
    public virtual void Begin()
    {
    }

    /// <summary>Called when the level is left, to finish pending work. Returns false if that fails.</summary>
    public virtual bool End() => true;

    /// <summary>Commands of every level.</summary>
    public static IReadOnlyList<string> General { get; } = ["quit", "exit", "bye", "help", "up", "end", "cd", "ls"];

    /// <summary>
    /// Returns the command that a word names: in full, by an alias, or by an unambiguous prefix or abbreviation.
    /// Returns null if there is none.
    /// </summary>
    public string? Match(string word, Messages messages)
    {
        if (Commands.Contains(word))
        {
            return word;
        }

        if (Deprecated.TryGetValue(word, out string? newer))
        {
            messages.Warning($"'{word}' is an old name of '{newer}'");
            messages.Info($"\"{word}\" is accepted as \"{newer}\"");
            return newer;
        }

        if (Aliases.TryGetValue(word, out string? alias))
        {
            return alias;
        }

        // Accept a unique prefix, or else a unique abbreviation that only leaves letters out. Deprecated names and the
        // commands of every level also count as candidates, so that an ambiguous word is never guessed.
        string lower = word.ToLowerInvariant();
        if (lower.Length == 0)
        {
            return null;
        }

        List<string> all = [.. Commands.Concat(Deprecated.Keys).Concat(General).Distinct()];
        List<string> starts = [.. all.Where(c => c.StartsWith(lower, StringComparison.Ordinal))];
        List<string> like = starts.Count > 0 ? starts : [.. all.Where(c => c[0] == lower[0] && IsWithin(lower, c))];
        if (like.Count != 1)
        {
            return null;
        }

        string meant = Deprecated.GetValueOrDefault(like[0], like[0]);
        messages.Info($"\"{word}\" is accepted as \"{meant}\"");
        return meant;
    }

    private static bool IsWithin(string letters, string word)
    {
        int at = 0;
        foreach (char c in word)
        {
            if (at < letters.Length && letters[at] == c)
            {
                at++;
            }
        }

        return at == letters.Length;
    }

    /// <summary>
    /// Returns a "did you mean" question for the commands closest to an unknown word, or null if none is close.
    /// </summary>
    public string? DidYouMean(string word)
    {
        List<string> near =
            [.. Commands.Concat(Aliases.Keys).Select(c => (Name: c, Far: NameSuggestions.EditDistance(word, c)))
            .Where(c => c.Far <= NameSuggestions.MaxEditDistance(word)).OrderBy(c => c.Far)
            .ThenBy(c => c.Name, StringComparer.Ordinal)
            .DistinctBy(c => Aliases.GetValueOrDefault(c.Name, c.Name)).Take(3)
            .Select(c => c.Name)];
        return NameSuggestions.Ask(near);
    }

    /// <summary>Prints that there is no such resource, and suggests similar names. Returns false.</summary>
    protected bool NoResource(CibDocument cib, string id)
    {
        Crm.Messages.Error($"Resource not found: {id}");
        return Hint(id, (cib.Section("resources")?.Descendants() ?? [])
            .Where(static r => r.Name.LocalName is "primitive" or "group" or "clone" or "master" or "bundle")
            .Select(static r => r.Id ?? ""));
    }

    /// <summary>Prints that there is no such node, and suggests similar names. Returns false.</summary>
    protected bool NoNode(CibDocument cib, string command, string name)
    {
        Crm.Messages.Error($"node.{command}: Node \"{name}\" is not a cluster node");
        return Hint(name, cib.Nodes().Select(static n => n.Uname));
    }

    private bool Hint(string word, IEnumerable<string> names)
    {
        if (NameSuggestions.DidYouMean(word, names) is { } query)
        {
            Crm.Messages.Info(query);
        }

        return false;
    }

    /// <summary>Prints that a command has too few or wrong arguments. Returns false.</summary>
    protected bool Usage(string command, string expected, int given)
    {
        Crm.Messages.Error($"{(Name.Length > 0 ? Name + "." : "")}{command}: expected {expected}; "
            + $"found {given} {(given == 1 ? "argument" : "arguments")}");
        return false;
    }

    /// <summary>Prints that a crmsh command is not supported. Returns false.</summary>
    protected bool NotSupported(string command) => Refuse(command, "not supported");

    /// <summary>Prints why a command is refused. Returns false.</summary>
    protected bool Refuse(string command, string why)
    {
        Crm.Messages.Error($"{Name}.{command}: {why}");
        return false;
    }
}
