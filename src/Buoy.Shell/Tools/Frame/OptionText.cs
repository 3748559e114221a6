namespace Buoy.Shell.Tools.Frame;

/// <summary>
/// A tool's option table, parsed from the text that its --help prints. Each line such as <c>-g, --get-parameter=NAME
/// …</c> defines one option. <c>=NAME</c> means that it needs a value, and <c>[=NAME]</c> that it may have one.
/// </summary>
internal sealed class OptionText
{
    private readonly Dictionary<char, Option> _letters = [];
    private readonly Dictionary<string, Option> _names = new(StringComparer.Ordinal);

    /// <param name="help">The whole help text.</param>
    /// <param name="older">
    /// Older long names that are still accepted, as space-separated pairs of old and current name, such as
    /// <c>uname=node</c>.
    /// </param>
    /// <param name="abbreviated">
    /// Whether an unambiguous prefix of a long name is accepted, as with getopt_long(3). Tools that use GLib's parser
    /// require the full name.
    /// </param>
    public OptionText(string help, string older = "", bool abbreviated = false)
    {
        Help = help;
        Abbreviated = abbreviated;
        foreach (string line in help.Split('\n'))
        {
            string text = line.TrimStart();
            if (text.StartsWith('-'))
            {
                Add(text);
            }
        }

        if (!abbreviated && _names.TryGetValue("help", out Option? all))
        {
            _names.TryAdd("help-all", all);
        }

        foreach (string alias in older.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] parts = alias.Split('=');
            _names[parts[0]] = _names[parts[1]];
        }
    }

    /// <summary>Whether a value must, may or cannot follow.</summary>
    private enum Argument
    {
        None,
        Optional,
        Required,
    }

    private sealed record Option(string Name, Argument Argument);

    public string Help { get; }

    private bool Abbreviated { get; }

    /// <summary>Reads a command line.</summary>
    public GivenOptions Read(string[] args)
    {
        var given = new GivenOptions();
        for (int i = 0; i < args.Length && given.Problem is null; i++)
        {
            string a = args[i];
            if (a == "--")
            {
                given.Rest.AddRange(args[(i + 1)..]);
                break;
            }

            if (a.StartsWith("--", StringComparison.Ordinal))
            {
                Long(a[2..], args, ref i, given);
            }
            else if (a.Length > 1 && a[0] == '-')
            {
                Letters(a, args, ref i, given);
            }
            else
            {
                given.Rest.Add(a);
            }
        }

        return given;
    }

    private void Add(string text)
    {
        char letter = text.Length > 1 && text[1] != '-' ? text[1] : '\0';
        int at = text.IndexOf("--", StringComparison.Ordinal);
        if (at < 0)
        {
            return;
        }

        int end = at + 2;
        while (end < text.Length && (char.IsAsciiLetterOrDigit(text[end]) || text[end] is '-' or '_'))
        {
            end++;
        }

        string name = text[(at + 2)..end];
        Argument argument = text.AsSpan(end) switch
        {
            ['=', ..] => Argument.Required,
            ['[', ..] => Argument.Optional,
            _ => Argument.None,
        };
        var option = new Option(name, argument);
        _names[name] = option;
        if (letter != '\0')
        {
            _letters[letter] = option;
        }
    }

    private void Long(string text, string[] args, ref int i, GivenOptions given)
    {
        int equals = text.IndexOf('=');
        string name = equals < 0 ? text : text[..equals];
        string? value = equals < 0 ? null : text[(equals + 1)..];
        if (!_names.TryGetValue(name, out Option? option) && Abbreviated)
        {
            List<Option> match = [.. _names.Where(n => n.Key.StartsWith(name, StringComparison.Ordinal))
                .Select(n => n.Value).Distinct()];
            option = match.Count == 1 ? match[0] : null;
        }

        if (option is null)
        {
            given.Problem = Abbreviated ? $"unrecognized option '--{name}'" : $"Unknown option --{name}";
            return;
        }

        Take(option, value, "--" + name, args, ref i, given);
    }

    private void Letters(string text, string[] args, ref int i, GivenOptions given)
    {
        for (int j = 1; j < text.Length; j++)
        {
            if (!_letters.TryGetValue(text[j], out Option? option))
            {
                given.Problem = Abbreviated ? $"invalid option -- '{text[j]}'" : $"Unknown option {text}";
                return;
            }

            bool last = j + 1 == text.Length;
            if (option.Argument == Argument.None || last)
            {
                Take(option, null, "-" + text[j], args, ref i, given);
                continue;
            }

            given.Add(option.Name, text[(j + 1)..].TrimStart('='));
            return;
        }
    }

    private void Take(Option option, string? value, string written, string[] args, ref int i, GivenOptions given)
    {
        bool next = i + 1 < args.Length;
        if (value is null && option.Argument == Argument.Required)
        {
            if (!next)
            {
                given.Problem = MissingArgumentError(written);
                return;
            }

            value = args[++i];
        }
        else if (value is null && option.Argument == Argument.Optional && next && !args[i + 1].StartsWith('-')
            && !Abbreviated)
        {
            value = args[++i];
        }

        given.Add(option.Name, value);
    }

    private string MissingArgumentError(string written)
    {
        if (!Abbreviated)
        {
            return $"Missing argument for {written}";
        }

        return written.StartsWith("--", StringComparison.Ordinal)
            ? $"option '{written}' requires an argument"
            : $"option requires an argument -- '{written[1]}'";
    }
}

/// <summary>The options of a command line, in the order in which they were given.</summary>
internal sealed class GivenOptions
{
    private readonly List<(string Name, string? Value)> _all = [];

    /// <summary>
    /// The error message, worded as the Pacemaker tool's option parser would word it, or null if the options are valid.
    /// </summary>
    public string? Problem { get; set; }

    /// <summary>The arguments that are not options.</summary>
    public List<string> Rest { get; } = [];

    public IReadOnlyList<(string Name, string? Value)> All => _all;

    public void Add(string name, string? value) => _all.Add((name, value));

    public bool Has(string name) => _all.Exists(o => o.Name == name);

    /// <summary>Returns the last value given for an option, or null if the option is absent or has no value.</summary>
    public string? Value(string name) => _all.FindLast(o => o.Name == name).Value;

    /// <summary>
    /// Returns which of several mutually exclusive options was given last, or null if none was given.
    /// </summary>
    public string? LastOf(params ReadOnlySpan<string> names)
    {
        for (int i = _all.Count - 1; i >= 0; i--)
        {
            if (names.Contains(_all[i].Name))
            {
                return _all[i].Name;
            }
        }

        return null;
    }
}
