namespace Buoy.Balancer.Expressions.Patterns;

/// <summary>
/// Literals of which every text that matches a pattern contains at least one, for <see cref="LiteralFilter"/>. A wrong
/// one would let a request past a rule, so any syntax beyond the plainest yields none.
/// </summary>
internal ref struct RequiredLiterals(ReadOnlySpan<byte> regex)
{
    private const int NoLiteral = -1, Deepest = 32;
    private ReadOnlySpan<byte> _rest = regex;
    private bool _isUnknown;

    /// <summary>Returns the literals that the pattern requires, or null if none are known.</summary>
    public static List<byte[]>? Of(PatternEntry entry, MatchMethod method)
    {
        byte[] text = AsciiFold.Lower(entry.Text);
        return method switch
        {
            MatchMethod.Str => [[LiteralFilter.Start, .. text, LiteralFilter.End]],
            MatchMethod.Beg => [[LiteralFilter.Start, .. text]],
            MatchMethod.End => [[.. text, LiteralFilter.End]],
            MatchMethod.Sub or MatchMethod.Dir or MatchMethod.Dom when text.Length > 0 => [text],
            MatchMethod.Reg or MatchMethod.Regm => OfRegex(entry.Element.Key),

            // This holds only for IPv4 samples.
            MatchMethod.Ip when text.Length == 4 && entry.Bits >= 0 =>
                [[LiteralFilter.Start, .. text.AsSpan(0, entry.Bits / 8)]],
            _ => null,
        };
    }

    public static List<byte[]>? OfRegex(ReadOnlySpan<byte> regex)
    {
        var reader = new RequiredLiterals(regex.StartsWith("(?i)"u8) ? regex[4..] : regex);
        var literals = reader.Alternatives(depth: 0);
        if (reader._isUnknown || !reader._rest.IsEmpty)
        {
            return null;
        }

        return literals;
    }

    private List<byte[]>? Alternatives(int depth)
    {
        _isUnknown |= depth > Deepest;
        var all = Sequence(depth);
        while (Take("|"u8))
        {
            var next = Sequence(depth);
            if (next is null)
            {
                all = null;
            }

            all?.AddRange(next!);
        }

        return all;
    }

    /// <summary>
    /// Reads one alternative, and returns the best literals among its runs of plain characters and its groups.
    /// </summary>
    private List<byte[]>? Sequence(int depth)
    {
        List<byte[]>? best = null;
        List<byte> run = [];
        while (!_isUnknown && _rest is [not ((byte)'|' or (byte)')'), ..])
        {
            int literal = Atom(depth, out var group);
            var (optional, repeated) = Quantifiers();
            if (!optional)
            {
                best = Better(best, group);
            }

            if (literal != NoLiteral && !optional)
            {
                run.Add(AsciiFold.Lower((byte)literal));
            }

            if (literal == NoLiteral || optional || repeated)
            {
                best = Better(best, [[.. run]]);
                run.Clear();
            }
        }

        return Better(best, [[.. run]]);
    }

    /// <summary>
    /// Returns the set whose shortest literal is longer. Routes tend to share their beginning, so the later one wins a
    /// tie.
    /// </summary>
    private static List<byte[]>? Better(List<byte[]>? first, List<byte[]>? second)
    {
        if (second?.Min(static l => l.Length) >= (first?.Min(static l => l.Length) ?? 1))
        {
            return second;
        }

        return first;
    }

    private int Atom(int depth, out List<byte[]>? group)
    {
        group = null;
        switch (Next())
        {
            case '(':
                _ = Take("?:"u8);
                group = Alternatives(depth + 1);
                _isUnknown |= !Take(")"u8);
                return NoLiteral;
            case '[':
                return Class();
            case '\\':
                return Escape();
            case '?' or '*' or '+' or '{':
                // After "(", these characters begin options, assertions and verbs.
                _isUnknown = true;
                return NoLiteral;
            case '.' or '^' or '$' or > '~':
                return NoLiteral;
            case var plain:
                return plain;
        }
    }

    private int Escape()
    {
        char c = Next();
        bool isItself = @" !""#$%&()*+,-./:;=?@[\]^_{|}~".Contains(c);
        _isUnknown |= !isItself && !"bBdDsSwWAzZ".Contains(c);
        return isItself ? c : NoLiteral;
    }

    /// <summary>Only a letter in both cases, as in <c>[Bb]ot</c>, is a literal.</summary>
    private int Class()
    {
        int literal = _rest is [var a, var b, (byte)']', ..] && char.IsAsciiLetter((char)a) && (a ^ b) == 0x20
            ? a : NoLiteral;
        _ = Take("^"u8);
        _ = Take("]"u8);
        for (char c = Next(); c != ']' && !_isUnknown; c = Next())
        {
            _isUnknown = c == '[';
            if (c == '\\')
            {
                _ = Escape();
            }
        }

        return literal;
    }

    private (bool Optional, bool Repeated) Quantifiers()
    {
        bool optional = false, repeated = false;
        while (_rest is [(byte)'?' or (byte)'*' or (byte)'+' or (byte)'{', ..])
        {
            char c = Next();
            optional = optional || c != '+';
            repeated = true;
            if (c == '{')
            {
                _rest = _rest.TrimStart("0123456789,"u8);
                _isUnknown |= !Take("}"u8);
            }
        }

        return (optional, repeated);
    }

    private char Next()
    {
        _isUnknown |= _rest.IsEmpty;
        char c = _rest.IsEmpty ? '\0' : (char)_rest[0];
        _rest = _rest[Math.Min(1, _rest.Length)..];
        return c;
    }

    private bool Take(scoped ReadOnlySpan<byte> text)
    {
        bool found = _rest.StartsWith(text);
        _rest = _rest[(found ? text.Length : 0)..];
        return found;
    }
}
