using System.Globalization;

namespace Buoy.Balancer.Language;

/// <summary>
/// Thrown for a condition that cannot be parsed. <see cref="Position"/> is the index of the error in its text.
/// </summary>
internal sealed class ConditionException(string message, int position) : FormatException(message)
{
    public int Position { get; } = position;
}

/// <summary>
/// Evaluates the conditions of <c>.if</c>, <c>.elif</c> and <c>-cc</c> (configuration manual 2.4): integers,
/// predicates, <c>!</c>, <c>&amp;&amp;</c>, <c>||</c> and parentheses. The whole text is parsed, even if its beginning
/// decides the result.
/// </summary>
internal sealed class ConditionEvaluator
{
    private const int MaxDepth = 1024;
    private const int VersionParts = 3;
    private static readonly HashSet<string> Features = new(
        [
            "ACCEPT4", "BACKTRACE", "CPU_AFFINITY", "CRYPT_H", "EPOLL", "GETADDRINFO", "LIBCRYPT", "LINUX_SPLICE",
            "LINUX_TPROXY",
            "OPENSSL", "PCRE2", "PRCTL", "PROMEX", "RT", "SLZ", "SYSTEMD", "THREAD", "TFO", "TPROXY",
        ],
        StringComparer.Ordinal);

    private readonly string _text;
    private readonly Func<string, string?> _variable;
    private readonly RuntimeOptions _options;
    private readonly int[] _version = Numbers(CompatibleRelease.Version);
    private int _at;
    private int _depth;

    private ConditionEvaluator(string text, Func<string, string?> variable, RuntimeOptions options)
    {
        _text = text;
        _variable = variable;
        _options = options;
    }

    /// <summary>
    /// Evaluates a condition whose quotes and variables are already resolved. A condition from the command line must go
    /// through <see cref="Words"/> first.
    /// </summary>
    /// <exception cref="ConditionException">The expression is wrong.</exception>
    public static bool Evaluate(string text, Func<string, string?> variable, RuntimeOptions? options = null)
    {
        if (text.Length == 0)
        {
            return false;
        }

        var e = new ConditionEvaluator(text, variable, options ?? new RuntimeOptions());
        bool value = e.Or();
        if (e.Skip() != text.Length)
        {
            throw new ConditionException(
                $"the condition '{text}' is complete before '{text[e._at]}'; expected &&, || or nothing", e._at);
        }

        return value;
    }

    /// <summary>
    /// Resolves quotes, escapes and variables in the argument of <c>-cc</c>, as in a configuration line.
    /// </summary>
    public static string Words(string text, Func<string, string?> variable)
    {
        var (words, error, position) = LineReader.Split(text, variable);
        if (error is not null)
        {
            throw new ConditionException(error, position);
        }

        return string.Join(' ', words);
    }

    private bool Or()
    {
        int start = Skip();
        bool value = And();
        while (Take("||"))
        {
            Require(start);
            value |= And();
        }

        return value;
    }

    private bool And()
    {
        bool value = Term();
        while (true)
        {
            int start = Skip();
            if (!Take("&&"))
            {
                return value;
            }

            Require(start);
            value &= Term();
        }
    }

    /// <summary>Throws if the text ends here. The message shows the text from <paramref name="start"/> on.</summary>
    private void Require(int start)
    {
        if (Skip() == _text.Length)
        {
            throw Unparsable(start);
        }
    }

    private ConditionException Unparsable(int start) =>
        new($"unparsable conditional expression '{_text[start..]}'", start);

    private bool Term()
    {
        int start = Skip();
        if (++_depth > MaxDepth)
        {
            throw new ConditionException("conditional expression nested too deeply", start);
        }

        bool negated = false;
        while (Take("!"))
        {
            negated = !negated;
            Skip();
        }

        bool value;
        int open = _at;
        if (Take("("))
        {
            Require(start);
            value = Or();
            if (!Take(")"))
            {
                throw new ConditionException($"expected ')' after conditional expression '{_text[open..]}'", open);
            }
        }
        else
        {
            value = Integer() ?? Predicate() ?? throw Unparsable(start);
        }

        _depth--;
        return value != negated;
    }

    private bool? Integer()
    {
        int at = _at;
        if (at < _text.Length && _text[at] is '+' or '-')
        {
            at++;
        }

        int digits = at;
        bool hex = at + 2 < _text.Length && _text[at] == '0' && _text[at + 1] is 'x' or 'X'
            && char.IsAsciiHexDigit(_text[at + 2]);
        if (hex)
        {
            at += 2;
        }

        bool zero = true;
        int first = at;
        for (; at < _text.Length && (hex ? char.IsAsciiHexDigit(_text[at]) : char.IsAsciiDigit(_text[at])); at++)
        {
            zero &= _text[at] == '0';
        }

        if (at == first || at == digits)
        {
            return null;
        }

        _at = at;
        return !zero;
    }

    private bool? Predicate()
    {
        int start = _at;
        int end = start;
        while (end < _text.Length && (char.IsAsciiLetterOrDigit(_text[end]) || _text[end] == '_'))
        {
            end++;
        }

        string name = _text[start..end];
        int wanted = name switch
        {
            "streq" or "strneq" or "strstr" => 2,
            "defined" or "enabled" or "feature" or "version_atleast" or "version_before" or "openssl_version_atleast"
                or "openssl_version_before" or "ssllib_name_startswith"
                or "awslc_api_atleast" or "awslc_api_before" => 1,
            _ => 0,
        };
        if (wanted == 0)
        {
            return null;
        }

        _at = end;
        var arguments = new List<string>();
        if (end < _text.Length && _text[end] == '(')
        {
            arguments = Arguments(name, wanted);
        }

        if (wanted == 2 && arguments.Count < 2)
        {
            throw new ConditionException(
                $"the predicate '{name}' needs two arguments, but has {Math.Max(1, arguments.Count)}", start);
        }

        string a = arguments.Count > 0 ? arguments[0] : "";
        return name switch
        {
            "defined" => a.Length > 0 && _variable(a) is not null,
            "feature" when a == "QUIC" => Linux.Ngtcp2.Problem is null,
            "feature" => a.Length == 0 || Features.Contains(a),
            "enabled" => _options.IsEnabled(a),
            "strstr" => a.Contains(arguments[1], StringComparison.Ordinal),
            "streq" => a == arguments[1],
            "strneq" => a != arguments[1],
            "version_atleast" => Compare(a, _version) <= 0,
            "version_before" => Compare(a, _version) > 0,
            "awslc_api_atleast" or "awslc_api_before" => false,
            "ssllib_name_startswith" => LibraryName.StartsWith(a, StringComparison.Ordinal)
                && Tls.TlsLibrary.Problem is null,
            "openssl_version_atleast" => LibraryVersion is { } own && Compare(a, own) <= 0,
            _ => LibraryVersion is { } own && Compare(a, own) > 0,
        };
    }

    /// <summary>The arguments in parentheses, with the quotes and escapes of keyword arguments (manual 2.2).</summary>
    private List<string> Arguments(string name, int max)
    {
        int start = _at;
        var found = new List<string>();
        var one = new System.Text.StringBuilder();
        char quote = '\0';
        for (_at++; _at < _text.Length; _at++)
        {
            char c = _text[_at];
            if (quote != '\0' && c == quote)
            {
                quote = '\0';
            }
            else if (quote == '\'')
            {
                one.Append(c);
            }
            else if (c == '\\' && _at + 1 < _text.Length && _text[_at + 1] is '\\' or '"' or '\'' or ' ' or ',' or ')'
                or '(')
            {
                one.Append(_text[++_at]);
            }
            else if (quote == '\0' && c is '"' or '\'')
            {
                quote = c;
            }
            else if (quote == '\0' && c is ',' or ')' && quote == '\0')
            {
                found.Add(one.ToString());
                one.Clear();
                if (c == ')')
                {
                    _at++;
                    return found;
                }

                if (found.Count == max)
                {
                    break;
                }
            }
            else
            {
                one.Append(c);
            }
        }

        if (found.Count < max)
        {
            found.Add(one.ToString());
        }

        if (found.Count < max)
        {
            return [];
        }

        string before = _at < _text.Length ? $" before '{_text[_at..]}'" : "";
        throw new ConditionException(
            $"the arguments of the predicate '{name}' lack their closing parenthesis{before}", start);
    }

    private const string LibraryName = "OpenSSL";

    /// <summary>The version of the TLS library on this machine, or null if there is none.</summary>
    private static int[]? LibraryVersion => Tls.TlsLibrary.Version is { } version ? Numbers(version) : null;

    /// <summary>
    /// Splits a version into three numbers. A missing or invalid part counts as 0, and letters after a number are
    /// ignored.
    /// </summary>
    private static int[] Numbers(string version)
    {
        string[] parts = version.Split('-')[0].Split('.');
        int[] numbers = new int[VersionParts];
        for (int i = 0; i < Math.Min(parts.Length, VersionParts); i++)
        {
            var digits = parts[i].AsSpan().TrimEnd("abcdefghijklmnopqrstuvwxyz");
            if (int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number))
            {
                numbers[i] = number;
            }
        }

        return numbers;
    }

    /// <summary>
    /// Returns a negative number if the given version is older than <paramref name="own"/>, 0 if it is equal, and a
    /// positive one if it is newer.
    /// </summary>
    private static int Compare(string version, int[] own)
    {
        int[] given = Numbers(version);
        for (int i = 0; i < own.Length; i++)
        {
            if (given[i] != own[i])
            {
                return given[i].CompareTo(own[i]);
            }
        }

        return 0;
    }

    private int Skip()
    {
        while (_at < _text.Length && _text[_at] is ' ' or '\t')
        {
            _at++;
        }

        return _at;
    }

    private bool Take(string token)
    {
        Skip();
        if (!_text.AsSpan(_at).StartsWith(token, StringComparison.Ordinal))
        {
            return false;
        }

        _at += token.Length;
        return true;
    }
}
