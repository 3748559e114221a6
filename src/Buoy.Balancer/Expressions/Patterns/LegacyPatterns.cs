using System.Text.RegularExpressions;
using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// Patterns that PCRE2, and so HAProxy, refuses, but that Buoy accepted up to 0.2.0. A file with one must still start,
/// so it gets a warning.
/// </summary>
internal static class LegacyPatterns
{
    // PCRE2's error numbers.
    private const int TooBigQuantifier = 105, PosixClassOutside = 112, TooLarge = 120, UnboundedLookbehind = 125,
        ComplexLookbehind = 135, ForeignEscape = 137, DuplicateName = 143, ClassInRange = 150, LongLookbehind = 200;

    /// <summary>Where warnings go while this thread loads a configuration. Patterns are read in many places.</summary>
    [field: ThreadStatic]
    public static Action<string>? Warn { get; set; }

    /// <summary>Compiles the pattern as Buoy 0.2.0 did. Returns null if that release refused it too.</summary>
    public static RegexSearch? Compile(string pattern, bool ignoreCase, bool capture, Pcre2Error error)
    {
        var search = Retry(pattern, ignoreCase, capture, error);
        if (search is not null)
        {
            Warn?.Invoke($"regex '{pattern}' is not valid for PCRE2 ({error.Text}, at offset {error.Offset}). "
                + "It is read as by Buoy 0.2.0. Please rewrite it.");
        }

        return search;
    }

    private static RegexSearch? Retry(string pattern, bool ignoreCase, bool capture, Pcre2Error error)
    {
        // In [\w-.] the hyphen is meant literally.
        while (error.Code == ClassInRange)
        {
            int hyphen = HyphenAt(pattern, error.Offset);
            if (hyphen <= 0)
            {
                break;
            }

            pattern = $"{pattern[..hyphen]}\\x2d{pattern[(hyphen + 1)..]}";
            if (Pcre2Pattern.Compile(ByteText.Bytes(pattern), ignoreCase, capture, out error) is { } compiled)
            {
                return compiled.Match;
            }
        }

        // .NET would give a POSIX class another meaning.
        bool known = error.Code is PosixClassOutside || (!pattern.Contains(":]", StringComparison.Ordinal)
            && error.Code is TooBigQuantifier or TooLarge or UnboundedLookbehind or ComplexLookbehind or ForeignEscape
                or DuplicateName or LongLookbehind);
        try
        {
            if (!known)
            {
                return null;
            }

            return Search(new Regex(
                pattern, RegexOptions.CultureInvariant | (ignoreCase ? RegexOptions.IgnoreCase : RegexOptions.None)));
        }
        catch (RegexParseException)
        {
            return null;
        }
    }

    /// <summary>PCRE2 points at the hyphen or after it, depending on its version and the side of the class.</summary>
    private static int HyphenAt(string pattern, int offset) =>
        pattern.LastIndexOf('-', Math.Min(offset, pattern.Length - 1));

    private static RegexSearch Search(Regex regex) => (text, start) =>
    {
        var match = regex.Match(ByteText.Of(text), start);
        if (!match.Success)
        {
            return default;
        }

        return match.Groups.Values
            .SelectMany<Group, nint>(static g => g.Success ? [g.Index, g.Index + g.Length] : [-1, -1]).ToArray();
    };
}
