namespace Buoy.Shell.Language;

/// <summary>Reads the words of one command in order, and builds syntax errors worded as in crmsh.</summary>
internal sealed class WordReader(IReadOnlyList<string> given, string kind)
{
    private readonly List<string> _words = [.. given];
    private int _at = 1;

    /// <summary>The current word, or null past the end.</summary>
    public string? Current => _at < _words.Count ? _words[_at] : null;

    public bool AtEnd => _at >= _words.Count;

    /// <summary>
    /// The command's name in error messages. While resource sets are parsed, it is "role" or "action" instead.
    /// </summary>
    public string Kind { get; set; } = kind;

    /// <summary>The line as it was written.</summary>
    public IReadOnlyList<string> Words => given;

    public string? Peek(int ahead = 1) => _at + ahead < _words.Count ? _words[_at + ahead] : null;

    public void Back() => _at--;

    /// <summary>Takes the current word.</summary>
    public string Take()
    {
        if (AtEnd)
        {
            throw Error("expected another word");
        }

        return _words[_at++];
    }

    /// <summary>Takes the current word, which must be a name and not NAME=VALUE.</summary>
    /// <param name="what">What was expected, for the error.</param>
    public string TakeName(string what = "a name")
    {
        if (Current is { } c && !c.Contains('='))
        {
            return Take();
        }

        throw Error("expected " + what);
    }

    /// <summary>Consumes the current word if it equals this one, ignoring case.</summary>
    public bool Try(string word)
    {
        if (Current is { } c && c.Equals(word, StringComparison.OrdinalIgnoreCase))
        {
            _at++;
            return true;
        }

        return false;
    }

    /// <summary>Takes NAME=VALUE when the current word is one.</summary>
    public bool TryPair(out string name, out string value)
    {
        string word = Current ?? "";
        int equals = word.IndexOf('=');
        if (equals > 0)
        {
            name = word[..equals];
            value = word[(equals + 1)..];
            _at++;
            return true;
        }

        name = "";
        value = "";
        return false;
    }

    /// <summary>
    /// If the line's last word is NAME=VALUE with this name and an allowed value, removes it and returns the value.
    /// Returns null otherwise.
    /// </summary>
    public string? TryLastPair(string name, Func<string, bool> isAllowed)
    {
        if (AtEnd || !_words[^1].StartsWith(name + "=", StringComparison.Ordinal)
            || !isAllowed(_words[^1][(name.Length + 1)..]))
        {
            return null;
        }

        string value = _words[^1][(name.Length + 1)..];
        _words.RemoveAt(_words.Count - 1);
        return value;
    }

    /// <summary>
    /// Splits brackets off the start and end of the remaining words, so that each becomes a separate word.
    /// </summary>
    public void SplitBrackets()
    {
        for (int i = _at; i < _words.Count; i++)
        {
            string word = _words[i];
            if (word.Length > 1 && word[0] is '(' or '[')
            {
                _words[i] = word[..1];
                _words.Insert(i + 1, word[1..]);
            }
            else if (word.Length > 1 && word[^1] is ')' or ']')
            {
                _words[i] = word[..^1];
                _words.Insert(i + 1, word[^1..]);
            }
        }
    }

    /// <summary>Throws unless the command has at least this many arguments.</summary>
    public void AtLeast(int arguments)
    {
        if (given.Count <= arguments)
        {
            throw Error($"expected {arguments} or more arguments; see: crm help configure {given[0]}", null);
        }
    }

    /// <summary>Throws if any words are left.</summary>
    public void End()
    {
        if (!AtEnd)
        {
            throw Error("expected the end of the line");
        }
    }

    public CrmSyntaxException Error(string what) => Error(what, Current);

    public CrmSyntaxException Error(string what, string? near) =>
        new($"{Kind}: {(near is null ? "" : $"at '{near}': ")}{what}. The line is: {Line}");

    public string Line => string.Join(' ', given);
}
