using System.Globalization;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>The ACL criterion that the patterns are written after.</summary>
/// <param name="Keyword">Its name as written, without arguments and converters.</param>
/// <param name="Type">The type of its sample, after any converters.</param>
/// <param name="Implied">
/// The method that the criterion's name implies (<c>hdr_beg</c>) if it has no converters. If null, the type decides.
/// </param>
internal sealed record PatternSubject(string Keyword, SampleType Type, MatchMethod? Implied);

/// <summary>
/// Reads what follows the criterion of an ACL: <c>[flags] [operator] [value] …</c> (configuration manual 7.1). Errors
/// lack the location and the full stop, which callers add.
/// </summary>
internal sealed class PatternArguments(PatternStore store, PatternSubject subject, SourcePlace place)
{
    private readonly List<PatternSet> _sets = [];
    private MatchMethod? _method = subject.Implied ?? MatchMethods.Implied(subject.Type);
    private bool _methodGiven;
    private bool _ignoreCase;
    private bool _resolve = true;
    private bool _values;
    private bool _ended;
    private bool _loaded;
    private int? _id;
    private string _error = "";

    /// <summary>
    /// Whether the test has no pattern, no <c>-m</c> and no <c>--</c>. HAProxy warns that it never matches.
    /// </summary>
    public bool NeverMatches { get; private set; }

    /// <summary>The text of that warning, which follows the keyword's name.</summary>
    public const string NeverMatchesText = " has no pattern, so it is always false. Add one, or -m found to ask for "
        + "any value, or -m bool for a number other than 0. If patterns come at run time, end the line with --.";

    /// <summary>Reads <paramref name="words"/> from <paramref name="index"/> up to the end or an empty word.</summary>
    public PatternTest? Read(IReadOnlyList<string> words, int index, out string error)
    {
        int end = index;
        while (end < words.Count && words[end].Length > 0)
        {
            end++;
        }

        string At(int i) => i < end ? words[i] : "";
        int at = index;
        while (!_ended && At(at) is ['-', ..] word && _error.Length == 0)
        {
            at++;
            switch (word)
            {
                case "-i":
                    _ignoreCase = true;
                    break;
                case "-n":
                    _resolve = false;
                    break;
                case "-M":
                    _values = true;
                    break;
                case "-u":
                    Id(At(at++));
                    break;
                case "-f":
                    Load(At(at++));
                    break;
                case "-m":
                    Method(At(at++));
                    break;
                case "--":
                    _ended = true;
                    break;
                default:
                    _error =
                        $"'{word}' is no flag of an ACL. If it is a pattern, put -- before it";
                    break;
            }
        }

        if (_error.Length == 0)
        {
            NeverMatches = at >= end && !_methodGiven && !_ended && !_loaded && _method?.TakesNoPattern() == false;
            Words([.. words.Skip(at).Take(end - at)]);
        }

        error = _error;
        if (_error.Length != 0)
        {
            return null;
        }

        return new PatternTest(_method!.Value, _sets) { HasMethods = HasMethods };
    }

    private bool HasMethods => subject.Type == SampleType.Method && !_methodGiven;

    private bool AddSets(PatternReference reference)
    {
        bool[] caseModes = _ignoreCase && HasMethods ? [false, true] : [_ignoreCase];
        foreach (bool ignoreCase in caseModes)
        {
            if (reference.AddSet(_method!.Value, ignoreCase, MapOutput.None, _resolve, out _error) is not { } set)
            {
                return false;
            }

            _sets.Add(set);
        }

        return true;
    }

    private void Id(string text)
    {
        if (text.Length > 0 && !int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _))
        {
            _error = "-u needs a whole number as the id of the list";
            return;
        }

        _id = text.Length > 0 ? int.Parse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture) : null;
    }

    private void Method(string name)
    {
        if (_loaded)
        {
            _error = "-m stands too late. Put it before the first pattern and before -f";
        }
        else if (MatchMethods.Find(name) is not { } method)
        {
            _error = $"-m names the method '{name}', which does not exist";
        }
        else if (!Suits(subject.Type, method))
        {
            _error = $"the result of '{subject.Keyword}' cannot be compared by the method '{name}'";
        }
        else
        {
            _method = method;
            _methodGiven = true;
        }
    }

    /// <summary>Whether the method can be used with the sample type, by the table in manual 7.1.</summary>
    private static bool Suits(SampleType type, MatchMethod method) =>
        method == MatchMethod.Found || SampleCasts.Possible(type, method.Input());

    private bool RequireMethod()
    {
        if (_method is null)
        {
            _error = $"the result of '{subject.Keyword}' has no usual way of comparing. Name one with -m, such as -m "
                + "str or -m found";
        }

        return _method is not null;
    }

    private void Load(string file)
    {
        _loaded = true;
        if (!RequireMethod() || store.Open(file, _values, place, out _error) is not { } reference)
        {
            return;
        }

        if (HasNoBlanks && reference.Elements().FirstOrDefault(EndsWithBlank) is { } entry)
        {
            HasBlankPath = true;
            _error = $"line {entry.Line} of the file '{file}' ends with a blank, so it would match no "
                + $"{subject.Keyword}. Remove the blank";
            return;
        }

        if (AddSets(reference))
        {
            reference.AddUser(_values, subject.Keyword, place, acl: true);
        }
    }

    /// <summary>Whether the error is a listed path that ends with a blank, which 0.9.0 has loaded.</summary>
    public bool HasBlankPath { get; private set; }

    /// <summary>Whether the text is compared with a part of a request's target, which no converter has decoded.
    /// </summary>
    private bool HasNoBlanks => subject.Implied is not null && subject.Keyword.Split('_')[0] is "path" or "base"
        && _method is MatchMethod.Str or MatchMethod.Beg or MatchMethod.Sub or MatchMethod.Dir or MatchMethod.End;

    private static bool EndsWithBlank(PatternElement entry) => entry.Key is [.., (byte)' ' or (byte)'\t'];

    /// <summary>
    /// Adds the patterns written on the line itself. They get a list of their own, even if there are none.
    /// </summary>
    private void Words(IReadOnlyList<string> words)
    {
        if (!RequireMethod())
        {
            return;
        }

        if (store.Inline(_id, place) is not { } reference)
        {
            _error = "the id is already used";
            return;
        }

        reference.AddUser(map: false, subject.Keyword, place);
        var method = _method!.Value;
        if (!AddSets(reference))
        {
            return;
        }

        bool numbers = method is MatchMethod.Int or MatchMethod.Len or MatchMethod.Version;
        string relation = "";
        foreach (string word in words)
        {

            if (numbers && (word is "eq" or "ge" or "gt" or "le" or "lt" or "ne"))
            {
                relation = word;
                continue;
            }

            // HAProxy leaves ranges and negative numbers as they are, whatever operator precedes them. People write "eq
            // -- 200", and HAProxy reads the dashes as a range from 0 to 0.
            string? text = numbers && word == "--" ? "0:0" : word;
            if (numbers && relation.Length > 0 && !word.AsSpan().ContainsAny(':', '-'))
            {
                text = Compared(word, relation, method);
            }

            if (text is null)
            {
                _error = $"expected a number, a range or one of eq, le, lt, ge and gt, but got '{word}'";
                return;
            }

            if (reference.Add(text, null, resolve: true) is { } wrong)
            {
                _error = wrong;
                return;
            }
        }
    }

    /// <summary>
    /// Converts a comparison into a range, such as <c>gt 5</c> into <c>6:</c>. Returns null if the word is not a
    /// number.
    /// </summary>
    private static string? Compared(string word, string relation, MatchMethod method)
    {
        if (method == MatchMethod.Version)
        {
            return Compared(word, relation);
        }

        if (relation is "eq" or "ne")
        {
            return word;
        }

        long value = Units.Atol(word, out string rest);
        if (rest.Length > 0 || word.Length == 0)
        {
            return null;
        }

        return relation switch
        {
            "gt" => FormattableString.Invariant($"{value + 1}:"),
            "ge" => FormattableString.Invariant($"{value}:"),
            "lt" => FormattableString.Invariant($":{value - 1}"),
            "le" => FormattableString.Invariant($":{value}"),
            _ => word,
        };
    }

    private static string? Compared(string word, string relation)
    {
        string[] parts = word.Split('.');
        if (parts.Length > 2 || !ushort.TryParse(
            parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out ushort major))
        {
            return null;
        }

        ushort minor = 0;
        if (parts.Length == 2 && !ushort.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out minor))
        {
            return null;
        }

        long value = ((long)major << 16) | minor;
        return relation switch
        {
            "gt" => Text(value + 1) + ":",
            "ge" => Text(value) + ":",
            "lt" => ":" + Text(Math.Max(0, value - 1)),
            "le" => ":" + Text(value),
            _ => word,
        };

        static string Text(long v) => FormattableString.Invariant($"{v >> 16}.{v & 0xffff}");
    }
}
