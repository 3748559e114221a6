using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>
/// Parses ACLs and conditions. Error messages have no file position and no full stop.
/// </summary>
internal static class AclParser
{
    /// <summary>The value of <see cref="SampleContext.What"/> for expressions in an ACL.</summary>
    public const string What = "ACL";
    private static readonly char[] EndOfName = ['(', ','];

    /// <summary>
    /// Parses the criterion, flags and values of one ACL line, from <paramref name="index"/> to the last word.
    /// </summary>
    /// <param name="warning">The warning that HAProxy gives for this line, or null.</param>
    public static AclExpression? Line(
        RuleSection section, IReadOnlyList<string> words, int index, out string error, out string? warning)
    {
        // If a blank follows the comma after a fetch, HAProxy applies the next word as a converter, and also takes it
        // as the first pattern.
        bool hasBlankAfterComma = index + 1 < words.Count && words[index].EndsWith(',');
        if (!hasBlankAfterComma)
        {
            return Line(section, words, index, [], out error, out warning);
        }

        section.Context.Advise($"config : parsing [{section.Place}] : the words behind '{words[index]}' are "
            + "read as patterns. If a converter follows, remove the blank before it.");
        var line = Line(section, words, index, words.Skip(index + 1), out error, out warning);
        section.Context.ClosesProxy |= line is null;
        return line;
    }

    private static AclExpression? Line(
        RuleSection section, IReadOnlyList<string> words, int index, IEnumerable<string> converters, out string error,
        out string? warning)
    {
        warning = null;
        string word = index < words.Count ? words[index] : "";
        int end = word.IndexOfAny(EndOfName);
        string keyword = end < 0 ? word : word[..end];
        var criterion = AclKeywords.Find(keyword);
        string[] text = criterion is { } c ? [c.Fetch + word[keyword.Length..]] : [word, .. converters];
        int at = 0;
        var context = section.Samples(SamplePlaces.None, What);
        var expression = SampleParser.Parse(text, ref at, context, out error, out var fault);
        if (expression is null)
        {
            error = fault switch
            {
                FetchFault.Missing => $"{error} in ACL expression '{word}'",
                FetchFault.Unknown => $"unknown fetch method '{keyword}' in ACL expression '{word}'",

                // The word names a fetch that is not an ACL keyword itself.
                FetchFault.Unsupported or FetchFault.UnreadableArguments when criterion is null =>
                    $"{error} in ACL expression '{word}'",
                _ => $"ACL keyword '{keyword}' : {error}.",
            };
            return null;
        }

        var implied = expression.Converters.Count == 0 ? criterion?.Method : null;
        var reader = new PatternArguments(
            section.Context.Patterns, new PatternSubject(keyword, expression.Type, implied), section.Place);
        if (reader.Read(words, index + 1, out error) is not { } test)
        {
            section.Context.ClosesProxy |= reader.HasBlankPath;
            return null;
        }

        if (expression.Fetch.TakesPath && words.Skip(index + 1).Any(static next => next is ['/', ..]))
        {
            error = $"'{word}' takes no further path. Give the ACL one line for each";
            return null;
        }

        if (reader.NeverMatches)
        {
            warning = $"the ACL on '{word}'{PatternArguments.NeverMatchesText}";
        }

        return new AclExpression(expression, test, keyword);
    }

    /// <summary>
    /// Parses a condition, where <paramref name="words"/>[<paramref name="index"/>] is <c>if</c> or <c>unless</c>.
    /// Returns null and sets <paramref name="error"/> if it is invalid.
    /// </summary>
    public static Condition? Condition(
        RuleSection section, IReadOnlyList<string> words, int index, SamplePlaces places, string what, out string error)
    {
        bool unless = words[index] == "unless";
        var terms = new List<ConditionTerm>();
        bool negated = false;
        error = "";
        for (int i = index + 1; i < words.Count; i++)
        {
            string word = words[i];
            if (word == "||" || word.Equals("or", StringComparison.OrdinalIgnoreCase))
            {
                End(terms);
                negated = false;
                continue;
            }

            while (word.StartsWith('!'))
            {
                negated = !negated;
                word = word[1..];
            }

            if (word.Length == 0)
            {
                continue;
            }

            Acl? acl;
            if (word == "{")
            {
                int close = i + 1;
                while (close < words.Count && words[close] != "}")
                {
                    close++;
                }

                if (close >= words.Count)
                {
                    error = "missing closing '}' in condition";
                    return null;
                }

                string[] inside = [.. words.Skip(i + 1).Take(close - i - 1)];
                var line = Line(section, inside, 0, out error, out string? warning);
                if (line is null)
                {
                    return null;
                }

                if (warning is not null)
                {
                    section.Warn(warning);
                }

                acl = new Acl("");
                acl.Add(line);
                i = close;
            }
            else
            {
                acl = section.FindAcl(word);
                if (acl is null)
                {
                    error = $"no such ACL : '{word}'";
                    return null;
                }
            }

            WarnOfPlace(section, acl, places, what);
            terms.Add(new ConditionTerm(acl, negated, EndsGroup: false));
            negated = false;
        }

        End(terms);
        return new Condition(unless, terms);
    }

    private static void End(List<ConditionTerm> terms)
    {
        if (terms.Count > 0)
        {
            terms[^1] = terms[^1] with { EndsGroup = true };
        }
    }

    private static void WarnOfPlace(RuleSection section, Acl acl, SamplePlaces places, string what)
    {
        if (places == SamplePlaces.None || acl.Lines.Any(l => (l.Expression.Places & places) != 0))
        {
            return;
        }

        string where = SampleSources.PlaceText(places);
        bool isTcpRule = what.StartsWith("tcp-request", StringComparison.Ordinal)
            || what.StartsWith("tcp-response", StringComparison.Ordinal);
        string inside = isTcpRule ? $" in '{what}'" : "";
        string warning;
        if (acl.Name.Length > 0)
        {
            warning = $"the ACL '{acl.Name}' is always false{inside}, because none of its fetches has a value in this "
                + $"place: {where}";
        }
        else
        {
            warning = $"this condition is always false{inside}, because the fetch "
                + $"'{acl.Lines[0].Expression.Fetch.Name}' has no value in this place: {where}";
        }

        section.Warn(warning, parsing: true);
    }
}
