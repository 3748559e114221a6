using System.Globalization;
using Buoy.Features.Floor;
using Buoy.Features.Protection;
using Buoy.Replication;

namespace Buoy.Features.Holds;

/// <summary>Reads what an operator types. Bad input throws a <see cref="FormatException"/> for that operator.</summary>
internal static class HoldInput
{
    public const uint MaxSeconds = 365 * 24 * 3600;

    private const int MaxNameLength = 253, MaxQuoted = 60;

    /// <summary>A bare number is refused, because its unit would be a guess.</summary>
    public static uint SecondsOf(string text)
    {
        long unit = text.LastOrDefault() switch
        {
            's' => 1, 'm' => 60, 'h' => 3600, 'd' => 24 * 3600, 'w' => 7 * 24 * 3600, _ => 0,
        };
        if (unit > 0 && uint.TryParse(text[..^1], NumberStyles.None, null, out uint count)
            && count * unit is > 0 and <= MaxSeconds)
        {
            return (uint)(count * unit);
        }

        throw new FormatException($"--for is '{Quoted(text)}', expected a time such as 90s, 30m, 1h or 7d, up to 365d");
    }

    /// <summary>Returns the name as a Host header has it, in lower case.</summary>
    public static string SiteOf(string text)
    {
        string name = SiteName.Canonical(text);
        if (IsSite(name))
        {
            return name;
        }

        throw new FormatException(
            $"the site is '{Quoted(text)}', expected a host name, such as shop.example.com or *.example.com");
    }

    public static bool IsSite(string name)
    {
        string[] labels = (name.StartsWith("*.", StringComparison.Ordinal) ? name[2..] : name).Split('.');
        return name.Length <= MaxNameLength && Array.TrueForAll(labels, IsLabel);
    }

    /// <param name="place">What the text is, such as "the client".</param>
    public static ClientNetwork NetworkOf(string text, string place) =>
        !text.Contains('%') && DisconnectCommand.Read(text) is { } network ? ClientNetwork.Of(network)
            : throw new FormatException(
                $"{place} is '{Quoted(text)}', expected an IP address, or a network as in 203.0.113.0/24");

    /// <summary>Reads a list with one network per line. Published lists have comments after "#" or ";".</summary>
    public static List<ClientNetwork> NetworksOf(string[] lines, string file) =>
    [
        .. from line in lines.Index()
           let text = line.Item.Split('#', ';')[0].Trim()
           where text != ""
           select NetworkOf(text, $"{file}:{line.Index + 1}: the line"),
    ];

    private static bool IsLabel(string label) =>
        label != "" && label.All(static sign => char.IsAsciiLetterOrDigit(sign) || sign is '-' or '_');

    private static string Quoted(string text) => Control.TerminalText.Of(text, MaxQuoted);
}
