namespace Buoy.Shell.Language;

/// <summary>Suggests names for one that was mistyped.</summary>
public static class NameSuggestions
{
    private const int MaxCount = 3;

    /// <summary>
    /// Returns a "did you mean" question for the names that are one or two typos away or begin with the typed word.
    /// Returns null if there are none.
    /// </summary>
    public static string? DidYouMean(string word, IEnumerable<string> names)
    {
        const int beginning = 3;
        List<string> near = [.. names.Distinct().Select(n => (Name: n, Far: EditDistance(word, n)))
            .Where(n => n.Far <= MaxEditDistance(word)
                || (word.Length >= beginning && n.Name.StartsWith(word, StringComparison.OrdinalIgnoreCase)))
            .OrderBy(static n => n.Far).ThenBy(static n => n.Name,
                StringComparer.Ordinal).Take(MaxCount).Select(static n => n.Name)];
        return Ask(near);
    }

    /// <summary>Returns the "did you mean" question for these names, or null if there are none.</summary>
    public static string? Ask(IReadOnlyCollection<string> names) =>
        names.Count == 0 ? null : $"did you mean {string.Join(" or ", names)}?";

    /// <summary>Returns how many typos are tolerated: one in a short word, and two in a longer one.</summary>
    public static int MaxEditDistance(string word) => word.Length <= 4 ? 1 : 2;

    /// <summary>
    /// Returns the number of letters to insert, delete, replace or swap with a neighbour to turn one word into the
    /// other (optimal string alignment).
    /// </summary>
    public static int EditDistance(string a, string b)
    {
        int[,] d = new int[a.Length + 1, b.Length + 1];
        for (int i = 0; i <= a.Length; i++)
        {
            for (int j = 0; j <= b.Length; j++)
            {
                if (i == 0 || j == 0)
                {
                    d[i, j] = i + j;
                    continue;
                }

                int insertOrDelete = Math.Min(d[i - 1, j], d[i, j - 1]) + 1;
                int replace = d[i - 1, j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
                d[i, j] = Math.Min(insertOrDelete, replace);
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                {
                    d[i, j] = Math.Min(d[i, j], d[i - 2, j - 2] + 1);
                }
            }
        }

        return d[a.Length, b.Length];
    }
}
