using System.Globalization;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// Conditions of show table and clear table: <c>data.TYPE OPERATOR VALUE</c>, up to four, of which all must hold
/// (management manual 9.3). An array without an index is compared by its first element.
/// </summary>
internal sealed class CliTableFilters
{
    /// <summary>The limit of HAProxy's default build (STKTABLE_FILTER_LEN).</summary>
    private const int MaxFilters = 4;
    private const int WordsEach = 3;

    /// <summary>Words before the first filter.</summary>
    private const int First = 3;
    private readonly List<(StickData Type, int Index, Func<int, bool> Sign, long Value)> _filters = [];
    private readonly StickLayout _layout;

    private CliTableFilters(StickLayout layout) => _layout = layout;

    /// <summary>Parses the filters. Returns an error message, or null if they are valid.</summary>
    public static string? Read(StickTable table, string[] words, string usage, out CliTableFilters filters)
    {
        filters = new CliTableFilters(table.Layout);
        for (int i = First; i < words.Length; i += WordsEach)
        {
            int number = (i / WordsEach) - (First / WordsEach) + 1;
            if (number > MaxFilters)
            {
                return $"Detected extra data in filter, {Ordinal(i + 1)} word of input, after '{words[i - 1]}'";
            }

            if (i == First && !words[i].StartsWith("data.", StringComparison.Ordinal))
            {
                return usage;
            }

            string place = FormattableString.Invariant($"Filter entry #{number}: ");
            var (name, index) = Element(words[i]);
            if (Stored(table.Layout, name, out var type) is { } error)
            {
                return place + error;
            }

            Func<int, bool>? sign = (i + 1 < words.Length ? words[i + 1] : "") switch
            {
                "eq" => c => c == 0, "ne" => c => c != 0, "le" => c => c <= 0, "ge" => c => c >= 0, "lt" => c => c < 0,
                "gt" => c => c > 0, _ => null,
            };
            if (sign is null)
            {
                return place + HaproxyTexts.OperatorExpected;
            }

            if (i + 2 >= words.Length || !Number(words[i + 2], out long value))
            {
                return place + HaproxyTexts.ComparedValueExpected;
            }

            filters._filters.Add((type, index, sign, value));
        }

        return null;
    }

    /// <summary>Returns true if the entry meets all conditions.</summary>
    public bool Pass(StickEntry e, long now)
    {
        foreach (var (type, index, sign, wanted) in _filters)
        {
            if (!_layout.Read(e, type, index, now, out long value) || !sign(value.CompareTo(wanted)))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Splits <c>data.TYPE[INDEX]</c>.</summary>
    public static (string Name, int Index) Element(string word)
    {
        if (word.Split('[', ']') is [var array, var digits, ""])
        {
            return (array, int.TryParse(digits, out int at) ? at : -1);
        }

        return (word, 0);
    }

    /// <summary>
    /// Finds the data type that <c>data.TYPE</c> names. Returns an error message, or null if the table stores that
    /// type.
    /// </summary>
    public static string? Stored(StickLayout layout, string word, out StickData type)
    {
        const int Prefix = 5;
        type = default;
        if (StickDataTypes.Find(word.Length > Prefix ? word[Prefix..] : "") is not { } found)
        {
            return "Unknown data type";
        }

        type = found;
        return layout.Stores(found) ? null : HaproxyTexts.DataTypeNotStored;
    }

    /// <summary>Parses a 64-bit decimal number with no trailing text.</summary>
    public static bool Number(string text, out long value) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out value);

    private static string Ordinal(int number)
    {
        string ending = (number % 100) is >= 11 and <= 13 ? "th"
            : (number % 10) switch { 1 => "st", 2 => "nd", 3 => "rd", _ => "th" };
        return FormattableString.Invariant($"{number}{ending}");
    }
}
