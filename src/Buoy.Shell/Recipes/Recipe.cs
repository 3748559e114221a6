using System.Text.RegularExpressions;
using Buoy.Shell.Language;

namespace Buoy.Shell.Recipes;

/// <summary>A value that a recipe asks for.</summary>
/// <param name="Default">The default value, or null if there is none.</param>
internal sealed record RecipeParameter(string Name, bool Required, string? Default, string About);

/// <summary>A configuration template: crm lines with placeholders for a few parameters.</summary>
/// <param name="Lines">
/// The crm lines. <c>{name}</c> stands for a parameter's value, and <c>[…{name}…]</c> is left out if that parameter has
/// no value.
/// </param>
internal sealed partial record Recipe(
    string Name, string Category, string About, IReadOnlyList<RecipeParameter> Parameters, IReadOnlyList<string> Lines)
{
    /// <summary>
    /// Parses recipes. An unindented line <c>NAME|CATEGORY|ABOUT</c> starts a recipe. Indented lines are its parameters
    /// (<c>NAME[!][=DEFAULT]|ABOUT</c>, where ! means required) or, if they start with &gt;, its configuration. Throws
    /// <see cref="FormatException"/> with the line number.
    /// </summary>
    public static IReadOnlyList<Recipe> Read(string text)
    {
        var recipes = new List<Recipe>();
        int number = 0;
        foreach (string line in text.Split('\n'))
        {
            number++;
            string[] parts = line.Split('|');
            if (line.Trim().Length == 0 || line[0] == '#')
            {
                continue;
            }

            if (line[0] != ' ' && parts.Length == 3)
            {
                recipes.Add(new Recipe(parts[0], parts[1], parts[2], [], []));
            }
            else if (recipes.Count > 0 && line.StartsWith("  > ", StringComparison.Ordinal))
            {
                recipes[^1] = recipes[^1] with { Lines = [.. recipes[^1].Lines, line[4..]] };
            }
            else if (recipes.Count > 0 && line[0] == ' ' && parts.Length == 2)
            {
                string[] named = parts[0].Trim().Split('=', 2);
                recipes[^1] = recipes[^1] with
                {
                    Parameters = [.. recipes[^1].Parameters, new RecipeParameter(named[0].TrimEnd('!'),
                        named[0].EndsWith('!'), named.Length > 1 ? named[1] : null, parts[1])],
                };
            }
            else
            {
                throw new FormatException($"{number}: expected NAME|CATEGORY|ABOUT, and below it NAME|ABOUT or > LINE");
            }
        }

        return recipes;
    }

    /// <summary>Returns an error message for each unknown parameter and each missing required one.</summary>
    public IReadOnlyList<string> Faults(IReadOnlyDictionary<string, string> values) =>
    [
        .. values.Keys.Where(v => Parameters.All(p => p.Name != v))
            .Select(v => $"{Name} has no parameter {v}: expected {string.Join(", ", Parameters.Select(p => p.Name))}"),
        .. Parameters.Where(p => p.Required && string.IsNullOrEmpty(values.GetValueOrDefault(p.Name)))
            .Select(p => $"required parameter {p.Name} not set"),
    ];

    /// <summary>Returns the crm lines with the values filled in.</summary>
    public string Fill(IReadOnlyDictionary<string, string> values)
    {
        string? Value(string name)
        {
            if (values.GetValueOrDefault(name) is { Length: > 0 } given)
            {
                return given;
            }

            return Parameters.FirstOrDefault(p => p.Name == name)?.Default;
        }

        string lines = string.Join('\n', Lines);
        lines = Optional()
            .Replace(lines, m => Placeholder().Matches(m.Value).All(g => Value(g.Groups[1].Value) is not null)
            ? m.Groups[1].Value : "");
        return Placeholder().Replace(lines, m =>
        {
            string value = Value(m.Groups[1].Value) ?? "";
            bool followsEquals = m.Index > 0 && lines[m.Index - 1] == '=';
            return followsEquals ? CrmTokenizer.Quote(value) : value;
        }) + "\n";
    }

    [GeneratedRegex(@"\[([^\]]*\{[a-z_]+\}[^\]]*)\]")]
    private static partial Regex Optional();

    [GeneratedRegex(@"\{([a-z_]+)\}")]
    private static partial Regex Placeholder();
}
