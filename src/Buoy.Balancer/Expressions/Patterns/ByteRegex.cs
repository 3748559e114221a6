using Buoy.Balancer.Language;
using Buoy.Linux;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>The position of a group in a match. <see cref="Start"/> is -1 if the group did not participate.</summary>
internal readonly record struct ByteGroup(int Start, int Length);

/// <summary>
/// A user's regular expression over bytes (manual 7.1.4), for rules and health checks alike. The result depends only on
/// pattern and text, never on the clock.
/// </summary>
internal sealed class ByteRegex
{
    /// <summary>
    /// The number of groups that a rule can refer to, including the whole match (<c>\0</c> to <c>\9</c>).
    /// </summary>
    public const int MaxGroups = 10;

    // PCRE2's error numbers.
    private const int TooBigQuantifier = 105, PosixClassOutside = 112, TooLarge = 120, UnboundedLookbehind = 125,
        ComplexLookbehind = 135, ForeignEscape = 137, DuplicateName = 143, ClassInRange = 150, LongLookbehind = 200;

    private readonly Pcre2Pattern _pattern;

    private ByteRegex(Pcre2Pattern pattern) => _pattern = pattern;

    /// <summary>
    /// How many patterns this thread has refused that other regex libraries take, such as <c>[\w-.]</c>. The loader
    /// reads it, because patterns are compiled in many places that know nothing of a configuration.
    /// </summary>
    [field: ThreadStatic]
    public static int ForeignPatterns { get; private set; }

    /// <summary>Compiles a pattern. Returns null and PCRE2's message if it is invalid.</summary>
    /// <param name="pattern">Bytes as Latin-1 characters.</param>
    /// <param name="ignoreCase">Whether the case of ASCII letters is ignored.</param>
    /// <param name="capture">If false, plain groups are not numbered, and references to them are refused.</param>
    /// <param name="error">For example <c>regex '(' is invalid (error=missing closing parenthesis,
    /// erroffset=1)</c>.</param>
    public static ByteRegex? Create(string pattern, bool ignoreCase, bool capture, out string error)
    {
        error = Pcre2Pattern.Load() ?? "";
        if (error.Length > 0)
        {
            return null;
        }

        // Braces that repeat nothing, as in "^{,2}", are text for HAProxy with an older PCRE2.
        byte[] normal = ByteText.Bytes(RegexQuantifiers.Normalize(pattern));
        if ((Pcre2Pattern.Compile(normal, ignoreCase, capture, out var wrong)
            ?? Pcre2Pattern.Compile(ByteText.Bytes(pattern), ignoreCase, capture, out wrong)) is { } compiled)
        {
            return new(compiled);
        }

        if (wrong.Code is TooBigQuantifier or PosixClassOutside or TooLarge or UnboundedLookbehind or ComplexLookbehind
            or ForeignEscape or DuplicateName or ClassInRange or LongLookbehind)
        {
            ForeignPatterns++;
        }

        error = $"regex '{pattern}' is invalid (error={wrong.Text}, erroffset={wrong.Offset})";
        if (wrong.Code == ClassInRange)
        {
            error += @"; put a plain hyphen last in its brackets, as in [\w.-]";
        }

        return null;
    }

    /// <summary>Is there a match anywhere?</summary>
    public bool IsMatch(ReadOnlySpan<byte> text) => !_pattern.Match(text, 0).IsEmpty;

    /// <summary>Finds the first match at or after <paramref name="start"/>, and its groups.</summary>
    /// <param name="text">The whole text. <c>^</c> and look-behinds also see the part before the start.</param>
    /// <param name="start">From 0 to the text's length.</param>
    /// <param name="groups">Receives as many groups as fit. Group 0 is the whole match.</param>
    /// <returns>The number of groups filled in, or 0 if there is no match.</returns>
    public int Match(ReadOnlySpan<byte> text, int start, Span<ByteGroup> groups)
    {
        var offsets = _pattern.Match(text, start);
        int count = Math.Min(groups.Length, offsets.Length / 2);
        for (int i = 0; i < count; i++)
        {
            // With \K in an assertion, a match can end before it starts.
            groups[i] = new((int)offsets[2 * i], (int)Math.Max(0, offsets[(2 * i) + 1] - offsets[2 * i]));
        }

        return count;
    }

    /// <summary>Replaces the first match or all matches, and copies the rest of the text.</summary>
    /// <returns>The number of bytes written, or -1 if they do not fit.</returns>
    public int Replace(ReadOnlySpan<byte> text, Substitution substitution, bool all, Span<byte> into)
    {
        Span<ByteGroup> groups = stackalloc ByteGroup[MaxGroups];
        int n = 0, from = 0, next = 0;
        while (next <= text.Length)
        {
            int count = Match(text, next, groups);
            if (count <= 0 || groups[0].Start < next)
            {
                break;
            }

            var (start, length) = groups[0];
            if (!text[from..start].TryCopyTo(into[n..]))
            {
                return -1;
            }

            n += start - from;
            int written = substitution.Write(text, groups[..count], into[n..]);
            if (written < 0)
            {
                return -1;
            }

            n += written;
            from = start + length;
            if (!all)
            {
                break;
            }

            next = length == 0 ? from + 1 : from;
        }

        return text[from..].TryCopyTo(into[n..]) ? n + text.Length - from : -1;
    }
}
