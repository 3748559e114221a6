namespace Buoy.Balancer.Language;

/// <content>
/// Parses numbers that may have trailing characters. Where HAProxy drops those silently, they cause a warning that does
/// not fail <c>zero-warning</c>.
/// </content>
internal partial class ParseContext
{
    /// <summary>
    /// The warnings about trailing characters. They are held back until the file has loaded, because their line may
    /// still be refused.
    /// </summary>
    public List<string> Misread { get; } = [];

    /// <summary>A number without a unit. As in HAProxy, <c>maxconn 1k</c> means 1.</summary>
    public int Number(string text) => (int)Math.Clamp(LongNumber(text), int.MinValue, int.MaxValue);

    /// <inheritdoc cref="Number"/>
    public long LongNumber(string text)
    {
        long number = Units.Atol(text, out string rest);
        WarnOfRest(rest, text, $"{number}", "a whole number without a unit");
        return number;
    }

    /// <summary>A number in a place where HAProxy refuses trailing characters.</summary>
    public int StrictNumber(string text)
    {
        long number = Units.Atol(text, out string rest);
        if (!string.IsNullOrWhiteSpace(rest))
        {
            Mistake($"'{text}' is not a whole number; expected only digits.");
        }

        return (int)Math.Clamp(number, int.MinValue, int.MaxValue);
    }

    /// <summary>A size in bytes.</summary>
    public int Size(string text)
    {
        int size = (int)Math.Clamp(Units.Size(text, out string rest), int.MinValue, int.MaxValue);
        if (!string.IsNullOrWhiteSpace(rest))
        {
            Mistake($"'{text}' is not a size; expected a whole number, with k, m or g at most.");
        }

        return size;
    }

    /// <summary>Parses a time to milliseconds. Returns null if it is invalid.</summary>
    public int? Duration(string text, out string unexpected, int unit = 1)
    {
        if (Units.Time(text, out int ms, out unexpected, unit) != Units.TimeError.None)
        {
            return null;
        }

        WarnOfRest(unexpected, text, $"{ms} ms", "a whole number with one of us, ms, s, m, h and d");
        return ms;
    }

    private void WarnOfRest(string rest, string text, string value, string expected)
    {
        if (!string.IsNullOrWhiteSpace(rest))
        {
            Misread.Add($"config : parsing [{Place}] : '{text}' is read as {value}; expected {expected}.");
        }
    }
}
