using System.Text;

namespace Buoy.Shell.Language;

/// <summary>
/// Thrown for a line of crm text that cannot be parsed. The message is ready to print, and worded as in crmsh.
/// </summary>
public sealed class CrmSyntaxException(string message) : Exception(message);

/// <summary>
/// Splits crm lines into words. Whitespace separates words, quotes group them, and a backslash at the end of a line
/// continues it.
/// </summary>
public static class CrmTokenizer
{
    /// <summary>Words of one logical line. Throws <see cref="CrmSyntaxException"/> on an unclosed quotation.</summary>
    public static List<string> Split(string line)
    {
        var words = new List<string>();
        var word = new StringBuilder();
        bool inWord = false;
        for (int i = 0; i < line.Length; i++)
        {
            char c = line[i];
            if (char.IsWhiteSpace(c))
            {
                if (inWord)
                {
                    words.Add(word.ToString());
                    word.Clear();
                    inWord = false;
                }
            }
            else if (c is '\'' or '"')
            {
                inWord = true;
                i = Quoted(line, i, word);
            }
            else if (c == '\\')
            {
                if (i + 1 >= line.Length)
                {
                    throw new CrmSyntaxException("the line ends with a backslash");
                }

                inWord = true;
                word.Append(line[++i]);
            }
            else
            {
                inWord = true;
                word.Append(c);
            }
        }

        if (inWord)
        {
            words.Add(word.ToString());
        }

        return words;
    }

    /// <summary>Logical lines of a text with the number of their first line; comments and blank lines are left
    /// out.</summary>
    /// <param name="warn">Receives a warning for each line that was not valid UTF-8.</param>
    public static IEnumerable<(int Number, string Line)> Lines(TextReader text, Action<string>? warn = null)
    {
        int number = 0;
        while (text.ReadLine() is { } line)
        {
            number++;
            int first = number;

            // Strip the byte order mark that some editors put before the first line.
            string trimmed = line.TrimStart('\ufeff').Trim().Replace("\t", "    ");
            if (trimmed.StartsWith('#'))
            {
                continue;
            }

            while (trimmed.EndsWith('\\'))
            {
                trimmed = trimmed[..^1].TrimEnd();
                if (text.ReadLine() is not { } more)
                {
                    break;
                }

                number++;
                trimmed = trimmed + " " + more.Trim().Replace("\t", "    ");
            }

            if (trimmed.Contains('\ufffd'))
            {
                warn?.Invoke($"{first}: bytes that are not UTF-8 have become U+FFFD; convert the text with iconv");
            }

            if (trimmed.Length > 0)
            {
                yield return (first, trimmed);
            }
        }
    }

    /// <summary>A value as crmsh prints it: quoted unless it is made of letters, digits, '.', '-' and '_'.</summary>
    public static string Quote(string value)
    {
        if (value.Length > 0 && value.All(c => char.IsLetterOrDigit(c) || c is '.' or '-' or '_'))
        {
            return value;
        }

        return QuoteAlways(value);
    }

    /// <summary>A value in double quotes, quotes in it escaped.</summary>
    public static string QuoteAlways(string value) => "\"" + value.Replace("\"", "\\\"") + "\"";

    private static int Quoted(string line, int open, StringBuilder word)
    {
        char quote = line[open];
        for (int i = open + 1; i < line.Length; i++)
        {
            char c = line[i];
            if (c == quote)
            {
                return i;
            }

            if (c == '\\' && quote == '"' && i + 1 < line.Length && (line[i + 1] == '"' || line[i + 1] == '\\'))
            {
                c = line[++i];
            }

            word.Append(c);
        }

        throw new CrmSyntaxException("a quote is not closed");
    }
}
