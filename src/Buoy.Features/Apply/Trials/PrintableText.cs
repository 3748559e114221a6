using System.Globalization;
using System.Text;

namespace Buoy.Features.Apply.Trials;

/// <summary>Clients choose hosts and paths, so nothing in them may act on the operator's terminal.</summary>
internal static class PrintableText
{
    /// <param name="bytes">Has one character for each byte.</param>
    public static string OfBytes(string bytes, int maxLength = int.MaxValue)
    {
        string text = string.Concat(bytes.Take(maxLength).Select(static c => c is >= ' ' and <= '~' ? $"{c}" : Hex(c)));
        return bytes.Length > maxLength ? text + "..." : text;
    }

    /// <summary>For the operator's own text, which keeps its letters.</summary>
    public static string Of(string text) => string.Concat(text.EnumerateRunes().Select(static rune =>
        Rune.GetUnicodeCategory(rune) is UnicodeCategory.Control or UnicodeCategory.Format ? Hex(rune.Value)
            : $"{rune}"));

    private static string Hex(int value) => $"\\x{value:x2}";
}
