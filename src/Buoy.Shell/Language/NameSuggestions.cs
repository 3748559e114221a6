namespace Buoy.Shell.Language;

/// <summary>What somebody may have meant who typed a name that there is not.</summary>
public static class NameSuggestions
{
    private const int MaxCount = 3;

    /// <summary>
    /// A question for names that are one or two slips away, or that begin with what was typed; null: there is none.
    /// </summary>
    public static string? DidYouMean(string word, IEnumerable<string> names)
    {
        const int beginning = 3;
        List<string> near = [.. names.Distinct().Select(n => (Name: n, Far: Slips(word, n)))
            .Where(n => n.Far <= Forgiven(word)
                || (word.Length >= beginning && n.Name.StartsWith(word, StringComparison.OrdinalIgnoreCase)))
            .OrderBy(static n => n.Far).ThenBy(static n => n.Name,
                StringComparer.Ordinal).Take(MaxCount).Select(static n => n.Name)];
        return Ask(near);
    }

    /// <summary>The question for these; null for none.</summary>
    public static string? Ask(IReadOnlyCollection<string> names) =>
        names.Count == 0 ? null : $"did you mean {string.Join(" or ", names)}?";

    /// <summary>One slip in a short word, two in a longer one.</summary>
    public static int Forgiven(string word) => word.Length <= 4 ? 1 : 2;

    /// <summary>Letters to insert, drop, change or swap with their neighbour (optimal string alignment).</summary>
    public static int Slips(string a, string b)
    {
        int[,] d = new int[a.Length + 1, b.Length + 1];
        for (int i = 0; i <= a.Length; i++)
        {
            for (int j = 0; j <= b.Length; j++)
            {
                d[i, j] = i == 0 || j == 0 ? i + j
                    : Math.Min(
                        Math.Min(d[i - 1, j], d[i, j - 1]) + 1, d[i - 1, j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1));
                if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                {
                    d[i, j] = Math.Min(d[i, j], d[i - 2, j - 2] + 1);
                }
            }
        }

        return d[a.Length, b.Length];
    }
}
