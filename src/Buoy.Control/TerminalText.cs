using System.Text;

namespace Buoy.Control;

/// <summary>Text from a server or a damaged file that the status shows on terminals.</summary>
public static class TerminalText
{
    /// <summary>Removes the control characters, and keeps at most that many of the others.</summary>
    public static string Of(string text, int maxLength) =>
        string.Concat(text.EnumerateRunes().Where(static rune => !Rune.IsControl(rune)).Take(maxLength));
}
