using System.Text;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>What is wrong with the fetch of an invalid expression.</summary>
internal enum FetchFault
{
    /// <summary>The fetch was found and its arguments were read, so the error lies behind that.</summary>
    None,
    Missing,
    Unknown,
    Unsupported,
    UnreadableArguments,
}

/// <summary>
/// Parses sample expressions (manual 7.3): a fetch with arguments, then converters, each after a comma or as the next
/// word. Errors lack the location and the full stop, which callers add.
/// </summary>
internal static class SampleParser
{
    private static readonly char[] EndOfName = ['(', ','];

    /// <summary>
    /// Parses an expression that begins at <paramref name="words"/>[<paramref name="index"/>], and moves the index past
    /// its last word. Returns null and an error if it is invalid. The caller checks whether the fetch is allowed there
    /// (<see cref="CheckPlace"/>), because HAProxy's messages about that differ.
    /// </summary>
    public static SampleExpression? Parse(
        IReadOnlyList<string> words, ref int index, SampleContext context, out string error) =>
        Parse(words, ref index, context, out error, out _);

    /// <summary>Also tells what is wrong with the fetch, for callers whose message depends on that.</summary>
    public static SampleExpression? Parse(
        IReadOnlyList<string> words, ref int index, SampleContext context, out string error, out FetchFault fault)
    {
        error = "";
        fault = FetchFault.None;
        int first = index;
        string word = index < words.Count ? words[index] : "";
        int at = 0;
        string name = Name(word, ref at);
        if (name.Length == 0)
        {
            error = "missing fetch method";
            fault = FetchFault.Missing;
            return null;
        }

        if (context.FindFetch(name) is not { } fetch)
        {
            error = UnsupportedSamples.OfFetch(name);
            fault = UnsupportedSamples.HasFetch(name) ? FetchFault.Unsupported : FetchFault.Unknown;
            return null;
        }

        if (fetch.Name == "txn.id32")
        {
            context.Added?.UsesRequestNumber = true;
        }

        var arguments = Arguments(word, ref at, fetch.Arguments, name, null, context, out error, out _);
        if (arguments is null)
        {
            error = $"fetch method '{name}' : {error}";
            fault = FetchFault.UnreadableArguments;
            return null;
        }

        if (fetch.Check?.Invoke(arguments, context) is { } wrong)
        {
            error = $"invalid args in fetch method '{name}' : {wrong}";
            return null;
        }

        if (at < word.Length && word[at] != ',')
        {
            error = $"missing comma after fetch keyword '{name}'";
            return null;
        }

        index++;
        var converters = new List<(ConverterEntry, SampleArguments)>();
        var type = fetch.Type;
        while (true)
        {
            while (at < word.Length && word[at] == ',')
            {
                at++;
            }

            bool another = at >= word.Length;
            if (another)
            {
                // A converter may also be a word of its own. Any other word ends the expression.
                int start = 0;
                string next = index < words.Count ? Name(words[index], ref start) : "";
                if (next.Length == 0 || context.FindConverter(next) is null)
                {
                    break;
                }

                word = words[index++];
                at = 0;
            }

            if (!Converter(word, ref at, fetch.Name, context, converters, ref type, out error))
            {
                return null;
            }
        }

        return new SampleExpression(
            fetch, arguments, converters, string.Join(' ', words.Skip(first).Take(index - first)));
    }

    /// <summary>Parses an expression that consists of exactly this text.</summary>
    public static SampleExpression? Parse(string text, SampleContext context, out string error)
    {
        int index = 0;
        return Parse([text], ref index, context, out error);
    }

    /// <summary>
    /// Returns null if the expression is allowed in those places, and otherwise the error message. The caller supplies
    /// its subject, because HAProxy names the first word of the rule and not the fetch.
    /// </summary>
    public static string? CheckPlace(SampleExpression expression, SamplePlaces places, string subject)
    {
        if ((expression.Places & places) != 0)
        {
            return null;
        }

        return $"fetch method '{subject}' cannot work in this place, because it reads {expression.Fetch.Source.Text()}";
    }

    private static bool Converter(
        string word, ref int at, string fetch, SampleContext context,
        List<(ConverterEntry, SampleArguments)> converters,
        ref SampleType type, out string error)
    {
        string name = Name(word, ref at);
        if (context.FindConverter(name) is not { } converter)
        {
            error = UnsupportedSamples.OfConverter(name);
            return false;
        }

        var arguments = Arguments(word, ref at, converter.Arguments, fetch, name, context, out error, out int position);
        if (!SampleCasts.Possible(type, converter.Input))
        {
            error = $"converter '{name}' cannot be applied";
            return false;
        }

        if (arguments is null)
        {
            error = $"invalid arg {position} in converter '{name}' : {error}";
            return false;
        }

        if (converter.NeedsOpenSsl && Linux.PlatformCryptography.Problem is { } missing)
        {
            error = $"converter '{name}' cannot run here: {missing}";
            return false;
        }

        if (converter.Check?.Invoke(arguments, context) is { } wrong)
        {
            error = $"invalid args in converter '{name}' : {wrong}";
            return false;
        }

        if (at < word.Length && word[at] != ',')
        {
            error = $"missing comma after converter '{name}'";
            return false;
        }

        type = converter.Output;
        converters.Add((converter, arguments));
        return true;
    }

    private static string Name(string word, ref int at)
    {
        int end = word.IndexOfAny(EndOfName, at);
        string name = end < 0 ? word[at..] : word[at..end];
        at += name.Length;
        return name;
    }

    /// <summary>Reads <c>(…)</c> at <paramref name="at"/>; without it there are no arguments.</summary>
    /// <param name="position">The position of the argument that an error is about, counted from 1.</param>
    private static SampleArguments? Arguments(
        string word, ref int at, ArgumentSignature signature, string fetch, string? converter, SampleContext context,
        out string error, out int position)
    {
        var list = new List<SampleArgument>();
        error = "";
        position = 1;
        bool open = at < word.Length && word[at] == '(';
        bool empty = !open || (at + 1 < word.Length && word[at + 1] == ')');
        if (empty)
        {
            if (open)
            {
                at += 2;
            }

            if (signature.Required > 0 && !Missing(signature, list, out error))
            {
                position = list.Count + 1;
                return null;
            }

            if (signature.Types.Count > 0)
            {
                AddImplicit(signature, list, fetch, converter, context);
            }

            return new SampleArguments(list);
        }

        at++;
        for (int i = 0; i < signature.Types.Count && at < word.Length; i++)
        {
            position = i + 1;
            var type = signature.Types[i];
            if (!Text(word, ref at, out string text, out error))
            {
                return null;
            }

            var argument = new SampleArgument(type, text);
            if (!ArgumentSignature.Read(argument) || (text.Length == 0 && NeedsValue(type) && i < signature.Required))
            {
                error = text.Length == 0
                    ? $"argument {position} is missing; expected a value of type {ArgumentSignature.Name(type)}"
                    : $"argument {position} must be of type {ArgumentSignature.Name(type)}, but is '{text}'";
                return null;
            }

            list.Add(argument);
            if (IsReference(type))
            {
                context.Pending.Add(new PendingArgument(argument, position, fetch, converter, context));
            }

            if (at >= word.Length || word[at] != ',' || i + 1 == signature.Types.Count)
            {
                break;
            }

            at++;
        }

        position = at >= word.Length ? list.Count + 1 : Math.Max(1, list.Count);
        if (at >= word.Length)
        {
            error = "expected ')'";
            return null;
        }

        if (word[at] != ')')
        {
            error = $"expected ')' before '{word[at..]}'";
            return null;
        }

        at++;
        position = list.Count + 1;
        if (list.Count < signature.Required && !Missing(signature, list, out error))
        {
            return null;
        }

        return new SampleArguments(list);
    }

    private static bool Missing(ArgumentSignature signature, List<SampleArgument> list, out string error)
    {
        // A text argument may be empty, so a missing first one counts as empty.
        if (list.Count == 0 && (signature.Types[0] is ArgumentType.Text or ArgumentType.Regex))
        {
            list.Add(new SampleArgument(signature.Types[0], ""));
        }

        error = "";
        if (list.Count >= signature.Required)
        {
            return true;
        }

        var type = signature.Types[list.Count];
        error = list.Count == 0
            ? $"argument 1 is missing; expected a value of type {ArgumentSignature.Name(type)}"
            : $"missing arguments (got {list.Count}/{signature.Required}), type '{ArgumentSignature.Name(type)}' "
                + "expected";

        // Sections may be left out where the current one is meant.
        return list.Count == 0 && type is ArgumentType.Backend or ArgumentType.Frontend or ArgumentType.Table
            or ArgumentType.UserList;
    }

    /// <summary>
    /// Adds an empty first argument if one that names a section was left out. It is resolved after all sections are
    /// read.
    /// </summary>
    private static void AddImplicit(
        ArgumentSignature signature, List<SampleArgument> list, string fetch, string? converter, SampleContext context)
    {
        if (IsReference(signature.Types[0]) && signature.Required > 0)
        {
            list.Add(new SampleArgument(signature.Types[0], ""));
            context.Pending.Add(new PendingArgument(list[0], 1, fetch, converter, context));
        }
    }

    private static bool NeedsValue(ArgumentType type) =>
        type is ArgumentType.Integer or ArgumentType.Ipv4 or ArgumentType.Ipv6 or ArgumentType.Mask4
            or ArgumentType.Mask6;

    private static bool IsReference(ArgumentType type) =>
        type is ArgumentType.Backend or ArgumentType.Frontend or ArgumentType.Server or ArgumentType.UserList
            or ArgumentType.Table;

    /// <summary>
    /// One argument's text up to a comma or the closing parenthesis (manual 2.2: quotes and escapes).
    /// </summary>
    private static bool Text(string word, ref int at, out string text, out string error)
    {
        var s = new StringBuilder();
        char quote = '\0';
        error = "";
        int start = at;
        for (; at < word.Length; at++)
        {
            char c = word[at];
            if (quote == '\0' && c is ',' or ')')
            {
                break;
            }

            if (c == quote)
            {
                quote = '\0';
            }
            else if (quote == '\0' && c is '\'' or '"')
            {
                quote = c;
            }
            else if (c == '\\' && quote != '\'' && at + 1 < word.Length)
            {
                char next = word[at + 1];
                bool known = next is 'n' or 'r' or 't' or '\\' or '"' or '\'' or ' ' or '#';
                s.Append(!known ? c : next switch { 'n' => '\n', 'r' => '\r', 't' => '\t', _ => next });
                if (known)
                {
                    at++;
                }
            }
            else
            {
                s.Append(c);
            }
        }

        text = s.ToString();
        if (quote != '\0')
        {
            error = $"unquoted string or missing ')' in '{word[start..]}'";
        }

        return quote == '\0';
    }
}
