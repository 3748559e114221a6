using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary><c>tcp-check expect</c> and <c>http-check expect</c> (configuration manual 4.2).</summary>
internal sealed class CheckExpectParser(LoadingContext context, CheckFormats formats, bool http)
{
    private CheckExpect? _pattern;
    private CheckExpect _options = new(CheckMatch.Anything);
    private int _at = 2;

    public CheckExpect Parse()
    {
        if (context[2].Length == 0)
        {
            throw new ConfigurationException("expects what to look for, such as status 200 or string OK.");
        }

        for (; _at < context.Words.Count; _at++)
        {
            string word = context[_at];
            bool inverse = word.StartsWith('!');
            if (inverse)
            {
                word = word.Length > 1 ? word[1..] : context[++_at];
                if (word == "!")
                {
                    word = "";
                }
            }

            if (!inverse && Option(word))
            {
                continue;
            }

            Pattern(word, inverse);
        }

        if (_pattern is null)
        {
            throw new ConfigurationException("pattern not found.");
        }

        var o = _options;
        return _pattern with
        {
            Comment = o.Comment, MinRecv = o.MinRecv, OkStatus = o.OkStatus, ErrorStatus = o.ErrorStatus,
            TimeoutStatus = o.TimeoutStatus, OnSuccess = o.OnSuccess, OnError = o.OnError,
            CodeExpression = o.CodeExpression,
        };
    }

    private bool Option(string word)
    {
        switch (word)
        {
            case "comment":
                _options = _options with { Comment = Argument(word, "string") };
                return true;
            case "min-recv":
                long min = context.LongNumber(Argument(word, "integer"));
                if (min is < -1 or > int.MaxValue)
                {
                    throw new ConfigurationException("'min-recv' expects a number of bytes, or -1.");
                }

                _options = _options with { MinRecv = (int)min };
                return true;
            case "ok-status":
                _options = _options with
                {
                    OkStatus = Status(word, "'L4OK', 'L6OK', 'L7OK' or 'L7OKC'",
                        CheckStatus.L4Ok, CheckStatus.L6Ok, CheckStatus.L7Ok, CheckStatus.L7OkConditional),
                };
                return true;
            case "error-status":
                _options = _options with
                {
                    ErrorStatus = Status(word, "'L4CON', 'L6RSP', 'L7RSP' or 'L7STS'", CheckStatus.L4Connect,
                        CheckStatus.L6Response, CheckStatus.L7Response, CheckStatus.L7Status,
                        CheckStatus.L7OkConditional),
                };
                return true;
            case "tout-status":
                _options = _options with
                {
                    TimeoutStatus = Status(word, "'L4TOUT', 'L6TOUT' or 'L7TOUT'",
                        CheckStatus.L4Timeout, CheckStatus.L6Timeout, CheckStatus.L7Timeout),
                };
                return true;
            case "on-success":
                _options = _options with { OnSuccess = Format(Argument(word, "string")) };
                return true;
            case "on-error":
                _options = _options with { OnError = Format(Argument(word, "string")) };
                return true;
            case "status-code":
                _options = _options with { CodeExpression = formats.Expression(Argument(word, "expression"), word) };
                return true;
            default:
                return false;
        }
    }

    private string Argument(string word, string kind)
    {
        string a = context[++_at];
        string article = kind == "expression" ? "an" : "a";
        if (a.Length <= 0)
        {
            throw new ConfigurationException($"'{word}' expects {article} {kind} as argument.");
        }

        return a;
    }

    private CheckStatus Status(string word, string names, params CheckStatus[] allowed)
    {
        string a = Argument(word, "string");
        foreach (var s in allowed)
        {
            if (s.Code().Equals(a, StringComparison.OrdinalIgnoreCase))
            {
                return s;
            }
        }

        throw new ConfigurationException($"'{word}' only supports {names} status (got '{a}').");
    }

    private void Pattern(string word, bool inverse)
    {
        bool known = word is "string" or "rstring" or "string-lf" or "custom"
            || (http ? word is "status" or "rstatus" or "hdr" or "fhdr" : word is "binary" or "rbinary" or "binary-lf");
        if (!known)
        {
            throw new ConfigurationException(http
                ? "expects status, rstatus, string, rstring, string-lf, hdr, fhdr, min-recv or comment, but got "
                    + $"'{word}'."
                : "expects string, rstring, string-lf, binary, rbinary, binary-lf, min-recv or comment, but got "
                    + $"'{word}'.");
        }

        if (_pattern is not null)
        {
            throw new ConfigurationException("only on pattern expected.");
        }

        if (word == "custom")
        {
            _pattern = new CheckExpect(CheckMatch.Anything) { Inverse = inverse };
            return;
        }

        if (word is "hdr" or "fhdr")
        {
            _pattern = Header(word) with { Inverse = inverse };
            return;
        }

        string a = context[++_at];
        if (a.Length == 0)
        {
            throw new ConfigurationException($"'{word}' expects a <pattern> as argument.");
        }

        _pattern = Simple(word, a) with { Inverse = inverse, Text = a };
    }

    private CheckExpect Simple(string word, string a)
    {
        switch (word)
        {
            case "string":
                return new CheckExpect(CheckMatch.String) { Pattern = ByteText.Bytes(a) };
            case "rstring":
                return new CheckExpect(CheckMatch.Regex) { Regex = Compile(a) };
            case "rbinary":
                return new CheckExpect(CheckMatch.BinaryRegex) { Regex = Compile(a) };
            case "rstatus":
                return new CheckExpect(CheckMatch.StatusRegex) { Regex = Compile(a) };
            case "status":
                return new CheckExpect(CheckMatch.Status) { Codes = Codes(a) };
            case "binary":
                return new CheckExpect(CheckMatch.Binary)
                {
                    Pattern = ByteText.Hex(a, out string wrong)
                        ?? throw new ConfigurationException($"invalid binary string ({wrong})."),
                };
            default: // string-lf, binary-lf
                var match = word == "string-lf" ? CheckMatch.String : CheckMatch.Binary;
                return new CheckExpect(match) { PatternText = Format(a) };
        }
    }

    private CheckText Format(string text) => formats.Text(text, text);

    private static CheckPattern Compile(string pattern, bool ignoreCase = false)
    {
        if (ByteRegex.Create(pattern, ignoreCase, capture: true, out string error) is not { } regex)
        {
            throw new ConfigurationException($"{error}.");
        }

        return regex.IsMatch;
    }

    private List<(int From, int To)> Codes(string text)
    {
        var codes = new List<(int, int)>();
        foreach (char c in text)
        {
            if (!char.IsAsciiDigit(c) && c is not ('-' or ','))
            {
                throw new ConfigurationException(
                    $"expected status codes and ranges such as 200,300-399, but got '{c}'.");
            }
        }

        foreach (string part in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            string[] ends = part.Split('-');
            int from = context.Number(ends[0]);
            int to = ends.Length > 1 ? context.Number(ends[1]) : from;
            if (ends.Length > 2 || ends.Any(e => e.Length == 0) || to < from)
            {
                throw new ConfigurationException($"invalid range of status codes '{part}'.");
            }

            codes.Add((from, to));
        }

        return codes;
    }

    private CheckExpect Header(string word)
    {
        string kind = context[++_at];
        if (kind is not ("name" or "name-lf") || context[_at + 1].Length == 0)
        {
            throw new ConfigurationException(
                $"'{word}' expects name or name-lf first, and then the header's name.");
        }

        var name = Part(word, kind, "name", null);
        HeaderPattern? value = null;
        if (context[_at + 1] is "value" or "value-lf")
        {
            value = Part(word, context[++_at], "value", name.Text.Text);
        }

        var match = word == "hdr" ? CheckMatch.Header : CheckMatch.FullHeader;
        return new CheckExpect(match) { Name = name, Value = value };
    }

    /// <param name="shown">
    /// The text that an error about a log format quotes, or null for the format itself. HAProxy quotes the header's
    /// name even if the error is in its value.
    /// </param>
    private HeaderPattern Part(string word, string kind, string part, string? shown)
    {
        string method = "str";
        string a = context[++_at];
        if (a == "-m")
        {
            method = context[++_at];
            if (method.Length == 0)
            {
                throw new ConfigurationException(
                    $"'{word}' expects a method after -m: str, beg, end, sub or reg.");
            }

            if (method is not ("str" or "beg" or "end" or "sub" or "reg"))
            {
                throw new ConfigurationException(
                    $"'{word}' expects str, beg, end, sub or reg after -m, but got '{method}'.");
            }

            a = context[++_at];
        }

        if (a.Length == 0)
        {
            throw new ConfigurationException($"'{word}' expect a pattern with the {part} keyword.");
        }

        if (kind.EndsWith("-lf", StringComparison.Ordinal))
        {
            if (method == "reg")
            {
                throw new ConfigurationException(
                    $"'{word}' expects a fixed pattern with -m reg, and no format.");
            }

            return new HeaderPattern(method, formats.Text(a, shown ?? a), null);
        }

        return new HeaderPattern(method, new CheckText(a),
            method == "reg" ? Compile(a, ignoreCase: part == "name") : null);
    }
}
