namespace Buoy.Features.Floor;

/// <summary>
/// Builds lines for <c>crm configure</c>, with valid and unique ids, and with the user's text quoted.
/// </summary>
internal sealed class CrmText
{
    private readonly List<string> _lines = [];

    /// <summary>The ids in use. It starts with the keywords of the crm language that cannot name a resource.</summary>
    private readonly HashSet<string> _ids = ["meta", "params", "op", "rule", "description", "defined", "date"];

    /// <summary>An id that nothing else has, as near to the name as possible.</summary>
    public string Id(string name)
    {
        string stem = Plain(name);
        bool startsValidly = stem is [var first, ..] && (char.IsAsciiLetter(first) || first == '_');
        if (!startsValidly)
        {
            // An id must begin with a letter or an underscore, so add a prefix.
            stem = $"vrrp-{stem}";
        }

        return Enumerable.Range(1, int.MaxValue).Select(n => n == 1 ? stem : $"{stem}-{n}").First(_ids.Add);
    }

    public void Add(string line) => _lines.Add(line);

    /// <summary>Appends text to a line that was added earlier.</summary>
    public void Extend(string line, string more) => _lines[_lines.IndexOf(line)] += more;

    public override string ToString() => string.Concat(_lines.Select(static line => $"{line}\n"));

    /// <summary>
    /// Replaces each character other than ASCII letters, digits, - and _ by a hyphen, and trims hyphens from both ends.
    /// </summary>
    public static string Plain(string name) =>
        string.Concat(name.Select(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' ? c : '-')).Trim('-');

    /// <summary>Returns NAME=VALUE with a leading space, or an empty string if there is no value.</summary>
    public static string Pair(string name, string? value)
    {
        if (string.IsNullOrEmpty(value))
        {
            return "";
        }

        if (value.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_' or ':'))
        {
            return $" {name}={value}";
        }

        return $" {name}=\"{value.Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
    }
}
