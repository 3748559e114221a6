using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>Splits a file into lines and words, and passes on those that conditional blocks do not skip.</summary>
internal sealed class ConfigurationFileReader(LoadingContext context, SectionDispatcher sections)
{
    private readonly ConditionalBlocks _blocks = new(context);

    public void Read(string file, byte[] content)
    {
        string text = ByteText.Of(content);
        int number = 0;
        sections.BeginFile();
        for (int start = 0; start < text.Length;)
        {
            int end = text.IndexOf('\n', start);
            string line = end < 0 ? text[start..] : text[start..end];
            start = end < 0 ? text.Length : end + 1;
            context.Place = new SourcePlace(file, ++number);
            if (context.Aborted)
            {
                break;
            }

            if (context.TooMany)
            {
                context.AlertTight("the rest of the file is not read, because of the many errors before it.");
                return;
            }

            if (line.Contains('\0'))
            {
                context.AlertTight($"Stray NUL character at position {line.IndexOf('\0') + 1}.");
                return;
            }

            // The rest of such a line would be lost without a word.
            if (line.AsSpan().TrimEnd("\r \t").Contains('\r'))
            {
                context.AlertTight("a line ends with a lone CR. Save the file with LF or CRLF.");
                return;
            }

            if (end < 0)
            {
                Line(line);
                _blocks.End();
                context.AlertTight(
                    $"the last line has no newline after column {line.Length}. Add one, unless the file was cut off.");
                return;
            }

            Line(line);
        }

        _blocks.End();
    }

    private void Line(string line)
    {
        var (words, error, position) = LineReader.Split(line, context.Variable);
        if (error is not null)
        {
            string shown = line.TrimStart(' ', '\t');
            int column = Math.Max(0, position - (line.Length - shown.Length));
            var (window, at) = Window(shown, column);
            context.AlertTight($"{error} at position {position + 1}:\n  {window}\n  {new string(' ', at)}^");
            return;
        }

        if (words.Count == 0)
        {
            return;
        }

        context.Words = words;
        if (_blocks.Directive(words[0]) || _blocks.Skipping)
        {
            return;
        }

        if (words.Count > LineReader.MaxWords)
        {
            context.AlertTight(
                $"too many words, truncating at word {LineReader.MaxWords + 1}: <{words[LineReader.MaxWords]}>.");
            return;
        }

        context.Negated = words[0] is "no" or "default";
        if (context.Negated && (words.Count > 1 || words[0] == "no"))
        {
            words.RemoveAt(0);
            if (words.Count == 0)
            {
                words.Add("");
            }
        }

        // Trailing empty arguments are dropped. Container images often end a line with a variable for extra options,
        // which is usually empty.
        while (words.Count > 1 && words[^1].Length == 0)
        {
            words.RemoveAt(words.Count - 1);
        }

        context.Words = words;
        context.EndAtEmptyWord();
        context.OnLine?.Invoke(words, context.FilePath);
        Dispatch(words[0]);
    }

    private void Dispatch(string keyword)
    {
        int messages = context.Diagnostics.Count;
        int alerts = context.Alerts;
        int foreignPatterns = ByteRegex.ForeignPatterns;
        context.ClosesProxy = false;
        sections.Dispatch(keyword);
        if (context.Alerts == alerts || !context.SurvivesMistakes)
        {
            return;
        }

        if (sections.IsInGlobal && TuningSettings.IsTuning(keyword))
        {
            context.Survive(messages, alerts, "the balancer starts without this setting.");
            return;
        }

        // Any other line may be one that keeps clients out, so its proxy must not serve without it. The lines after a
        // misspelled section header belong to a section that we do not know, so that cannot be contained.
        bool mayBeHeader = !Keywords.Proxy.ContainsKey(keyword)
            && Suggestions.Best(keyword, Keywords.Sections.Keys) is not null;
        if (sections.CurrentProxy is not { } proxy || mayBeHeader)
        {
            return;
        }

        bool isMistake = context.ClosesProxy || ByteRegex.ForeignPatterns > foreignPatterns || _blocks.DependsOnRelease;
        if (isMistake || proxy.Mistake is not null)
        {
            proxy.Mistake ??= context.Place;
            context.Survive(messages, alerts, "each proxy that has this line rejects all its traffic.");
        }
    }

    /// <summary>The part of a long line that is shown, and where <paramref name="column"/> is in it.</summary>
    private static (string Text, int Column) Window(string line, int column)
    {
        const int Width = 80;
        const int Middle = Width / 2;
        const string Cut = "...";
        if (column < Width)
        {
            return (line.Length <= Width ? line : line[..Width], column);
        }

        string rest = Cut + line[(column - Middle + Cut.Length)..];
        return (rest.Length <= Width ? rest : rest[..(Width - Cut.Length)] + Cut, Middle);
    }
}
