using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>Reads the words that follow an action's name, and stores the error message if parsing fails.</summary>
internal sealed class ActionReader(RuleSection section, IReadOnlyList<string> words, int nameAt, string ruleset)
{
    public RuleSection Section { get; } = section;

    public IReadOnlyList<string> Words { get; } = words;

    /// <summary>The index of the next word to read.</summary>
    public int At { get; set; } = nameAt + 1;

    /// <summary>The action as written: <c>set-var(txn.a)</c>.</summary>
    public string Name { get; } = nameAt < words.Count ? words[nameAt] : "";

    /// <summary>The name of the ruleset, such as <c>http-request</c>.</summary>
    public string Ruleset { get; } = ruleset;

    /// <summary>True if the rule applies to a response.</summary>
    public bool Response => Ruleset is "http-response" or "http-after-response" or "tcp-response content";

    public required SamplePlaces Places { get; init; }

    public string Error { get; private set; } = "";

    /// <summary>True if <see cref="Error"/> is about a file that cannot be opened.</summary>
    public bool HasUnreadableFile { get; set; }

    /// <summary>True if the action's parser has already reported the error, with its own prefix.</summary>
    public bool Reported { get; set; }

    /// <summary>The word at the given offset from <see cref="At"/>, or an empty string past the last word.</summary>
    public string this[int ahead] => At + ahead < Words.Count ? Words[At + ahead] : "";

    /// <summary>True if no argument is left, because the condition or the end of the line follows.</summary>
    public bool Ended => At >= Words.Count || Words[At] is "if" or "unless";

    public string Take() => At < Words.Count ? Words[At++] : "";

    /// <summary>Takes all words up to the condition.</summary>
    public string[] Arguments()
    {
        string[] taken = [.. Words.Skip(At).TakeWhile(static w => w is not ("if" or "unless"))];
        At += taken.Length;
        return taken;
    }

    /// <summary>Stores the error message. Always returns null.</summary>
    public RuleAction? Fail(string error)
    {
        Error = error;
        return null;
    }

    /// <param name="text">A log format.</param>
    /// <param name="raw">True if the result is used as a plain value, and not as part of an HTTP message.</param>
    public IFormatString? Format(string text, bool raw = false)
    {
        var format = Logging.LogFormat.Parse(
            text, Section.Samples(Places, FormatOf), out string error, forMessage: !raw);
        Error = error;
        return format;
    }

    /// <summary>The name by which error messages refer to the samples in a log format.</summary>
    private string FormatOf
    {
        get
        {
            if (Ruleset is "http-response" or "http-after-response")
            {
                return "http-response response";
            }

            return $"{Ruleset} expression";
        }
    }

    public SampleExpression? Expression()
    {
        int at = At;
        var expression = SampleParser.Parse(
            Words, ref at, Section.Samples(Places, $"{Ruleset} expression"), out string error);
        Error = error;
        if (expression is null)
        {
            return null;
        }

        At = at;
        return expression;
    }

    /// <summary>
    /// Parses an expression like <see cref="Expression"/>, and checks that its fetch is allowed in this ruleset.
    /// </summary>
    /// <param name="subject">
    /// The name that the error message quotes if it is not allowed. The default is the action's name.
    /// </param>
    public SampleExpression? PlacedExpression(string? subject = null)
    {
        var expression = Expression();
        if (expression is not null && SampleParser.CheckPlace(expression, Places, subject ?? Name) is { } wrong)
        {
            Error = wrong;
            return null;
        }

        return expression;
    }

    /// <param name="text">The pattern, as Latin-1 text.</param>
    /// <param name="capture">True if groups must be captured, because a replacement refers to them.</param>
    public ByteRegex? Regex(string text, bool capture = true)
    {
        var regex = ByteRegex.Create(text, ignoreCase: false, capture, out string error);
        Error = error;
        return regex;
    }

    /// <summary>
    /// The text in the parentheses of the action's name, such as <c>txn.a</c> in <c>set-var(txn.a)</c>.
    /// </summary>
    public string Inside
    {
        get
        {
            int open = Name.IndexOf('(');
            return open < 0 ? "" : Name[(open + 1)..].TrimEnd(')');
        }
    }
}
