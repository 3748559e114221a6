using System.Text;

namespace Buoy.Balancer.Language;

/// <summary>
/// Splits one line into words: quoting, escapes and environment variables of the configuration manual, 2.2 and 2.3.
/// Bytes are kept as Latin-1 characters, so that nothing is lost whatever the file's encoding.
/// </summary>
public static class LineReader
{
    /// <summary>The maximum number of words that HAProxy accepts on a line.</summary>
    public const int MaxWords = 64;

    /// <summary>Returns the words of <paramref name="line"/>, or an error message and its index in the line.</summary>
    /// <param name="variable">Returns the value of an environment variable, or null if it is not set.</param>
    public static (List<string> Words, string? Error, int Position) Split(string line, Func<string, string?> variable)
    {
        if (!line.AsSpan().ContainsAny("\"'\\#"))
        {
            // Most lines of a large file are plain words.
            return ([.. line.Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries)], null, 0);
        }

        var words = new List<string>();
        var word = new StringBuilder();
        bool inWord = false;
        int quoteAt = -1;
        char quote = '\0';
        for (int i = 0; i < line.Length; i++)
        {
            char c = line[i];
            if (quote == '\'')
            {
                if (c == '\'')
                {
                    quote = '\0';
                }
                else
                {
                    word.Append(c);
                }
            }
            else if (c == '"')
            {
                quote = quote == '"' ? '\0' : '"';
                quoteAt = i;
                inWord = true;
            }
            else if (c == '\'' && quote == '\0')
            {
                quote = '\'';
                quoteAt = i;
                inWord = true;
            }
            else if (c == '\\')
            {
                inWord = true;
                int bad = Escape(line, ref i, word, quote == '"');
                if (bad >= 0)
                {
                    return (words, "truncated or invalid hexadecimal sequence", bad);
                }
            }
            else if (c == '$' && quote == '"')
            {
                if (Variable(line, ref i, word, words, variable) is { } error)
                {
                    return (words, error.Text, error.Position);
                }
            }
            else if (quote == '\0' && c is ' ' or '\t' or '\r' && quote == '\0')
            {
                Flush();
            }
            else if (c == '#' && quote == '\0')
            {
                break;
            }
            else
            {
                inWord = true;
                word.Append(c);
            }
        }

        if (quote != '\0')
        {
            return (words, "unmatched quote", quoteAt);
        }

        Flush();
        return (words, null, 0);

        void Flush()
        {
            if (inWord)
            {
                words.Add(word.ToString());
                word.Clear();
                inWord = false;
            }
        }
    }

    /// <summary>Reads the escape sequence at <paramref name="i"/>. Returns the index of an error, or -1.</summary>
    private static int Escape(string line, ref int i, StringBuilder word, bool weak)
    {
        char next = i + 1 < line.Length ? line[i + 1] : '\0';
        switch (next)
        {
            case 'n' or 'r' or 't':
                word.Append(next switch { 'n' => '\n', 'r' => '\r', _ => '\t' });
                break;
            case 'x':
                if (i + 3 >= line.Length || !char.IsAsciiHexDigit(line[i + 2]) || !char.IsAsciiHexDigit(line[i + 3]))
                {
                    return i;
                }

                word.Append((char)Convert.ToInt32(line.Substring(i + 2, 2), 16));
                i += 2;
                break;
            case ' ' or '\\' or '"' or '#':
            case '\'':
            case '$' when weak:
                word.Append(next);
                break;
            default:
                word.Append('\\');
                return -1;
        }

        i++;
        return -1;
    }

    /// <summary>
    /// Expands <c>$NAME</c>, <c>${NAME}</c>, <c>${NAME-default}</c>, <c>${NAME[*]}</c> at <paramref name="i"/>.
    /// </summary>
    private static (string Text, int Position)? Variable(
        string line, ref int i, StringBuilder word, List<string> words, Func<string, string?> variable)
    {
        int at = i + 1;
        bool brace = at < line.Length && line[at] == '{';
        int open = at;
        if (brace)
        {
            at++;
        }

        int start = at;
        if (at >= line.Length || !(char.IsAsciiLetter(line[at]) || line[at] is '_' or '.'))
        {
            return ("a variable's name must begin with a letter or _", at);
        }

        // A dot may only begin a name, as in .FILE.
        at++;
        while (at < line.Length && (char.IsAsciiLetterOrDigit(line[at]) || line[at] == '_'))
        {
            at++;
        }

        string? value = variable(line[start..at]);
        if (value is null && line[start] == '.')
        {
            // Only the pseudo-variables .FILE, .LINE and .SECTION may begin with a dot.
            return ("a variable's name must begin with a letter or _", start);
        }

        if (brace)
        {
            bool split = at + 2 < line.Length && line.AsSpan(at, 3).SequenceEqual("[*]");
            if (split)
            {
                at += 3;
            }

            if (at < line.Length && line[at] == '-')
            {
                int end = line.IndexOfAny(['}', '"'], at);
                if (end >= 0 && line[end] == '}')
                {
                    value ??= line[(at + 1)..end];
                    at = end;
                }
            }

            if (at >= line.Length || line[at] != '}')
            {
                return ("the closing brace of a variable is missing", open);
            }

            i = at;
            if (split && value is not null)
            {
                string[] parts = value.Split([' ', '\t', '\n'], StringSplitOptions.RemoveEmptyEntries);
                for (int p = 0; p < parts.Length - 1; p++)
                {
                    words.Add(word.Append(parts[p]).ToString());
                    word.Clear();
                }

                word.Append(parts.Length > 0 ? parts[^1] : "");
                return null;
            }
        }
        else
        {
            i = at - 1;
        }

        word.Append(value ?? "");
        return null;
    }
}
