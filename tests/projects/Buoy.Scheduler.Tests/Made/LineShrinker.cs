namespace Buoy.Scheduler.Tests.Made;

/// <summary>Makes a cluster's lines fewer and shorter while what was observed with them stays.</summary>
/// <param name="holds">Whether a cluster still shows the same.</param>
internal sealed class LineShrinker(Func<string[], bool> holds)
{
    /// <summary>Something to leave out: words of a line, or the line.</summary>
    private readonly record struct Part(int Line, int From, int To);

    public string[] Shrink(string[] lines)
    {
        lines = Without(lines, lines.Select((_, i) => new Part(i, 0, int.MaxValue)).Reverse());
        return Without(lines, lines.SelectMany(Words));
    }

    /// <summary>Tries each part once. Later lines speak of earlier ones, so they have to go first.</summary>
    private string[] Without(string[] lines, IEnumerable<Part> parts)
    {
        var gone = new List<Part>();
        foreach (Part part in parts)
        {
            if (holds(Leave(lines, [.. gone, part])))
            {
                gone.Add(part);
            }
        }

        return Leave(lines, gone);
    }

    private static string[] Leave(string[] lines, IReadOnlyCollection<Part> gone) =>
        [.. lines.Select((line, i) => Leave(line, [.. gone.Where(g => g.Line == i)])).Where(l => l.Length > 0)];

    private static string Leave(string line, Part[] gone) => string.Join(
        ' ', line.Split(' ').Where((_, i) => !gone.Any(g => i >= g.From && i < g.To)));

    /// <summary>What a line says beyond whom it is about.</summary>
    private static IEnumerable<Part> Words(string line, int number)
    {
        string[] words = line.Split(' ');
        int from = line.StartsWith('<') ? words.Length : words[0] switch
        {
            "option" => 1,
            "colocation" or "location" or "failed" => 4,
            "order" or "on" or "ticket" => 3,
            _ => 2,
        };
        for (int i = from; i < words.Length; i++)
        {
            int to = i + 1;
            if (IsBegin(words[i]))
            {
                while (to < words.Length && !IsBegin(words[to]))
                {
                    to++;
                }
            }
            else if (IsBegin(words[i - 1]))
            {
                continue;
            }

            yield return new Part(number, i, to);
        }
    }

    private static bool IsBegin(string word) => word is "op" or "params" or "needs";
}
