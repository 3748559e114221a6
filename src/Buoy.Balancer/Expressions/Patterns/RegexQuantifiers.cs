using System.Text.RegularExpressions;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// From 10.43 on PCRE2 reads <c>{,2}</c> and <c>{ 1, 2 }</c> as quantifiers, and before that as text. A rule must not
/// depend on the machine's version, so they are spelled as all versions read them.
/// </summary>
internal static partial class RegexQuantifiers
{
    public static string Normalize(string pattern)
    {
        if (!pattern.Contains('{'))
        {
            return pattern;
        }

        return Tokens().Replace(pattern, static token => token.Value[0] != '{' ? token.Value
            : token.Value.Replace(" ", "").Replace("\t", "").Replace("{,", "{0,"));
    }

    /// <summary>Matches a quantifier, or what hides braces: quoted text, an escape, a class or a comment.</summary>
    [GeneratedRegex("""
        \\Q.*?(\\E|\z) | \\c?.
        | \[ \^? \]? (?> \\Q.*?(\\E|\z) | \\c?. | \[:\^?[a-z]+:\] | [^\]] )*
        | \(\?\# [^)]*
        | \{ [ \t]* ( [0-9]+ ([ \t]* , ([ \t]* [0-9]+)?)? | , [ \t]* [0-9]+ ) [ \t]* \}
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex Tokens();
}
