using System.Text;

namespace Buoy.Shell.Terminal;

/// <summary>A candidate for tab completion.</summary>
/// <param name="Text">The completed word.</param>
/// <param name="Note">A short description, shown when several candidates are listed.</param>
/// <param name="Open">Whether the word continues (as after NAME=), so that no space is appended.</param>
public sealed record Candidate(string Text, string Note = "", bool Open = false);

/// <summary>
/// Edits a line on a terminal with the keys that readline(3) has in its emacs mode: arrows, Home, End, Ctrl-A E B F D K
/// U W Y L T, Alt-B F D, history with the arrows and Ctrl-R, completion with Tab. A line that is wider than the
/// terminal scrolls horizontally.
/// </summary>
public sealed class LineEditor(
    Func<ConsoleKeyInfo> read, TextWriter output, Func<int> width, LineHistory history,
    Func<string, IReadOnlyList<Candidate>> complete)
{
    /// <summary>If there are more candidates than this, only their number is shown.</summary>
    private const int MaxListed = 100;

    private readonly StringBuilder _line = new();
    private string _prompt = "";
    private string _killed = "";
    private string _draft = "";
    private int _at;
    private int _back;
    private bool _tabbed;

    /// <summary>Returns the next line, or null at the end of the input (Ctrl-D on an empty line).</summary>
    public string? ReadLine(string prompt)
    {
        _prompt = prompt;
        _line.Clear();
        _at = 0;
        _back = 0;
        _tabbed = false;
        Draw();
        while (true)
        {
            ConsoleKeyInfo key = read();
            bool tab = key.Key == ConsoleKey.Tab;
            switch (Press(key))
            {
                case Outcome.Line:
                    if (_prompt.Length + _line.Length >= width())
                    {
                        // Only a part of the line was visible, so print all of it to leave it on the screen.
                        output.Write($"\r{_prompt}{_line}\x1b[K");
                    }

                    output.Write("\n");
                    output.Flush();
                    string text = _line.ToString();
                    history.Add(text);
                    return text;
                case Outcome.End:
                    output.Write("\n");
                    output.Flush();
                    return null;
                case Outcome.Cancelled:
                    output.Write("^C\n");
                    _line.Clear();
                    _at = 0;
                    _back = 0;
                    break;
            }

            _tabbed = tab;
            Draw();
        }
    }

    private enum Outcome
    {
        More,
        Line,
        End,
        Cancelled,
    }

    private Outcome Press(ConsoleKeyInfo key)
    {
        bool control = key.Modifiers.HasFlag(ConsoleModifiers.Control);
        if (key.Modifiers.HasFlag(ConsoleModifiers.Alt))
        {
            HandleWordKey(key.Key);
            return Outcome.More;
        }

        switch (key.Key)
        {
            case ConsoleKey.Enter:
            case ConsoleKey.J or ConsoleKey.M when control:
                return Outcome.Line;
            case ConsoleKey.C when control:
                return Outcome.Cancelled;
            case ConsoleKey.D when control && _line.Length == 0:
                return Outcome.End;
            case ConsoleKey.Tab:
                Complete();
                break;
            case ConsoleKey.R when control:
                return Search();
            default:
                bool handled = control ? HandleControlKey(key.Key) : HandleEditingKey(key.Key);
                if (!handled && !char.IsControl(key.KeyChar))
                {
                    _line.Insert(_at++, key.KeyChar);
                }

                break;
        }

        return Outcome.More;
    }

    private bool HandleEditingKey(ConsoleKey key)
    {
        switch (key)
        {
            case ConsoleKey.LeftArrow: _at = Math.Max(0, _at - 1); break;
            case ConsoleKey.RightArrow: _at = Math.Min(_line.Length, _at + 1); break;
            case ConsoleKey.Home: _at = 0; break;
            case ConsoleKey.End: _at = _line.Length; break;
            case ConsoleKey.UpArrow: Recall(1); break;
            case ConsoleKey.DownArrow: Recall(-1); break;
            case ConsoleKey.Backspace: Remove(_at - 1, _at); break;
            case ConsoleKey.Delete: Remove(_at, _at + 1); break;
            case ConsoleKey.Escape: break;
            default: return false;
        }

        return true;
    }

    private bool HandleControlKey(ConsoleKey key)
    {
        switch (key)
        {
            case ConsoleKey.A: _at = 0; break;
            case ConsoleKey.E: _at = _line.Length; break;
            case ConsoleKey.B: _at = Math.Max(0, _at - 1); break;
            case ConsoleKey.F: _at = Math.Min(_line.Length, _at + 1); break;
            case ConsoleKey.P: Recall(1); break;
            case ConsoleKey.N: Recall(-1); break;
            case ConsoleKey.H or ConsoleKey.Backspace: Remove(_at - 1, _at); break;
            case ConsoleKey.D: Remove(_at, _at + 1); break;
            case ConsoleKey.K: Kill(_at, _line.Length); break;
            case ConsoleKey.U: Kill(0, _at); break;
            case ConsoleKey.W: Kill(WordStart(), _at); break;
            case ConsoleKey.LeftArrow: _at = WordStart(); break;
            case ConsoleKey.RightArrow: _at = WordEnd(); break;
            case ConsoleKey.Y:
                _line.Insert(_at, _killed);
                _at += _killed.Length;
                break;
            case ConsoleKey.T when _at > 0 && _line.Length > 1:
                int i = Math.Min(_at, _line.Length - 1);
                (_line[i - 1], _line[i]) = (_line[i], _line[i - 1]);
                _at = i + 1;
                break;
            case ConsoleKey.L:
                output.Write("\x1b[H\x1b[2J");
                break;
        }

        return true;
    }

    private void HandleWordKey(ConsoleKey key)
    {
        switch (key)
        {
            case ConsoleKey.B: _at = WordStart(); break;
            case ConsoleKey.F: _at = WordEnd(); break;
            case ConsoleKey.D: Kill(_at, WordEnd()); break;
            case ConsoleKey.Backspace: Kill(WordStart(), _at); break;
        }
    }

    private int WordStart()
    {
        int i = _at;
        while (i > 0 && _line[i - 1] == ' ')
        {
            i--;
        }

        while (i > 0 && _line[i - 1] != ' ')
        {
            i--;
        }

        return i;
    }

    private int WordEnd()
    {
        int i = _at;
        while (i < _line.Length && _line[i] == ' ')
        {
            i++;
        }

        while (i < _line.Length && _line[i] != ' ')
        {
            i++;
        }

        return i;
    }

    private void Remove(int from, int to)
    {
        if (from >= 0 && to <= _line.Length && from < to)
        {
            _line.Remove(from, to - from);
            _at = from;
        }
    }

    private void Kill(int from, int to)
    {
        if (from < to)
        {
            _killed = _line.ToString(from, to - from);
            Remove(from, to);
        }
    }

    /// <summary>
    /// Moves through the history. The line that was being typed is kept, and comes after the newest entry.
    /// </summary>
    private void Recall(int step)
    {
        if (_back == 0)
        {
            _draft = _line.ToString();
        }

        int back = _back + step;
        if (back < 0 || back > history.Count)
        {
            return;
        }

        _back = back;
        Put(back == 0 ? _draft : history.Back(back));
    }

    private void Put(string text)
    {
        _line.Clear().Append(text);
        _at = text.Length;
    }

    /// <summary>
    /// Handles Ctrl-R: finds the newest line that contains the typed text. Each further Ctrl-R finds the next older
    /// one.
    /// </summary>
    private Outcome Search()
    {
        string wanted = "", found = _line.ToString();
        int back = 0;
        while (true)
        {
            output.Write($"\r\x1b[K(reverse-i-search)`{wanted}': {found}");
            output.Flush();
            ConsoleKeyInfo key = read();
            bool control = key.Modifiers.HasFlag(ConsoleModifiers.Control);
            if (control && key.Key == ConsoleKey.R)
            {
                back++;
            }
            else if (key.Key == ConsoleKey.Backspace && wanted.Length > 0)
            {
                wanted = wanted[..^1];
                back = 0;
            }
            else if (!control && !char.IsControl(key.KeyChar))
            {
                wanted = wanted + key.KeyChar;
                back = 0;
            }
            else
            {
                if (control && key.Key is ConsoleKey.G or ConsoleKey.C)
                {
                    return Outcome.More;
                }

                Put(found);
                return key.Key == ConsoleKey.Enter ? Outcome.Line : Outcome.More;
            }

            found = history.Find(wanted, ref back) ?? found;
        }
    }

    /// <summary>Inserts the common prefix of all candidates. A second Tab lists them.</summary>
    private void Complete()
    {
        string before = _line.ToString(0, _at);
        int start = before.LastIndexOf(' ') + 1;
        string word = before[start..];
        IReadOnlyList<Candidate> all = [.. complete(before).Where(c =>
            c.Text.StartsWith(word, StringComparison.Ordinal))];
        if (all.Count == 0)
        {
            output.Write("\a");
            return;
        }

        string common = all[0].Text;
        foreach (Candidate c in all)
        {
            int n = 0;
            while (n < common.Length && n < c.Text.Length && common[n] == c.Text[n])
            {
                n++;
            }

            common = common[..n];
        }

        if (all.Count == 1 && !all[0].Open)
        {
            common += " ";
        }

        if (common.Length > word.Length)
        {
            _line.Insert(_at, common[word.Length..]);
            _at += common.Length - word.Length;
        }
        else if (_tabbed)
        {
            List(all);
        }
    }

    private void List(IReadOnlyList<Candidate> all)
    {
        output.Write("\n");
        if (all.Count > MaxListed)
        {
            output.Write($"{all.Count} possibilities: type some letters more\n");
            return;
        }

        int columns = Math.Max(20, width());
        int longest = all.Max(c => c.Text.Length) + 2;
        if (all.Any(c => c.Note.Length > 0))
        {
            foreach (Candidate c in all)
            {
                string line = $"  {c.Text.PadRight(longest)}{c.Note}";
                output.Write((line.Length > columns ? line[..columns] : line).TrimEnd() + "\n");
            }

            return;
        }

        int per = Math.Max(1, columns / longest);
        for (int i = 0; i < all.Count; i += per)
        {
            output.Write(string.Concat(all.Skip(i).Take(per).Select(c => c.Text.PadRight(longest))).TrimEnd() + "\n");
        }
    }

    private void Draw()
    {
        int visibleWidth = Math.Max(10, width() - _prompt.Length - 1);
        int from = Math.Max(0, _at - visibleWidth + 1);
        string shown = _line.ToString(from, Math.Min(visibleWidth, _line.Length - from));
        output.Write($"\r{_prompt}{shown}\x1b[K\r\x1b[{_prompt.Length + _at - from}C");
        output.Flush();
    }
}
