using System.Globalization;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>How a log-format variable is written (configuration manual 8.2.6).</summary>
[Flags]
internal enum LogFlags : byte
{
    None = 0,

    /// <summary>Strings and addresses in double quotes.</summary>
    Quote = 1,

    /// <summary>Addresses, ports and some numbers in hexadecimal digits.</summary>
    Hex = 2,

    /// <summary>A backslash before <c>"</c>, <c>\</c> and <c>]</c>.</summary>
    Escape = 4,

    /// <summary>In an argument of a rule: what is absent is empty there, not "-".</summary>
    Argument = 8,

    /// <summary>As a value of JSON.</summary>
    Json = 16,

    /// <summary>As a value of CBOR, in hexadecimal digits.</summary>
    Cbor = 32,

    /// <summary>CBOR as its bytes.</summary>
    Binary = 64,

    Encoded = Json | Cbor,
}

/// <summary>Text being written into a buffer that is never left: what does not fit is cut.</summary>
internal ref struct LogText(Span<byte> into)
{
    private readonly Span<byte> _into = into;

    /// <summary>Bytes written.</summary>
    public int Length { get; private set; }

    public readonly ReadOnlySpan<byte> Written => _into[..Length];

    public void Add(byte b)
    {
        if (Length < _into.Length)
        {
            _into[Length++] = b;
        }
    }

    public void Add(scoped ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty)
        {
            return;
        }

        int n = Math.Min(text.Length, _into.Length - Length);
        text[..n].CopyTo(_into[Length..]);
        Length += n;
    }

    /// <summary>Latin-1 text.</summary>
    public void Add(string text)
    {
        int n = Math.Min(text.Length, _into.Length - Length);
        ByteText.Bytes(text.AsSpan(0, n), _into[Length..]);
        Length += n;
    }

    public void Add(long number)
    {
        if ((ulong)number < 10)
        {
            Add((byte)('0' + number));
            return;
        }

        Span<byte> digits = stackalloc byte[20];
        number.TryFormat(digits, out int n, default, CultureInfo.InvariantCulture);
        Add(digits[..n]);
    }

    /// <summary>Hexadecimal, upper case, of at least that many digits.</summary>
    public void AddHex(long number, int digits)
    {
        Span<byte> text = stackalloc byte[16];
        ((ulong)number).TryFormat(text, out int n, "X", CultureInfo.InvariantCulture);
        for (int i = n; i < digits; i++)
        {
            Add((byte)'0');
        }

        Add(text[..n]);
    }

    /// <summary>A decimal number of at least that many digits.</summary>
    public void AddPadded(long number, int digits)
    {
        for (long limit = 10; digits > 1; digits--, limit *= 10)
        {
            Add(number < limit ? "0"u8 : default);
        }

        Add(number);
    }

    /// <summary>
    /// Text as log lines carry it: what is not printable ASCII, and what <paramref name="special"/> holds, becomes #XX.
    /// </summary>
    public void AddEncoded(scoped ReadOnlySpan<byte> text, scoped ReadOnlySpan<byte> special, LogFlags flags)
    {
        if (!text.ContainsAnyExceptInRange((byte)' ', (byte)'~') && !text.ContainsAny(special))
        {
            AddEscaped(text, flags);
            return;
        }

        foreach (byte b in text)
        {
            if (b is < (byte)' ' or > (byte)'~' || special.Contains(b))
            {
                Add((byte)'#');
                AddHex(b, 2);
            }
            else
            {
                AddEscaped(b, flags);
            }
        }
    }

    /// <summary>A string that is absent: <c>-</c>, in quotes nothing between them.</summary>
    public void AddAbsent(LogFlags flags) =>
        Add((flags & LogFlags.Quote) != 0 ? "\"\""u8 : (flags & LogFlags.Argument) != 0 ? default : "-"u8);

    /// <summary>A string, quoted and escaped as the flags say.</summary>
    public void AddValue(LogFlags flags, scoped ReadOnlySpan<byte> text)
    {
        AddQuote(flags);
        AddEscaped(text, flags);
        AddQuote(flags);
    }

    public void AddValue(LogFlags flags, RetainedText? text)
    {
        if (text?.IfSet is null)
        {
            AddAbsent(flags);
            return;
        }

        AddValue(flags, text.Bytes);
    }

    public void AddValue(LogFlags flags, string? text, scoped ReadOnlySpan<byte> suffix = default)
    {
        if (text is null)
        {
            AddAbsent(flags);
            return;
        }

        AddQuote(flags);
        foreach (char c in text)
        {
            AddEscaped(c <= byte.MaxValue ? (byte)c : (byte)'?', flags);
        }

        Add(suffix);
        AddQuote(flags);
    }

    private void AddQuote(LogFlags flags)
    {
        if ((flags & LogFlags.Quote) != 0)
        {
            Add((byte)'"');
        }
    }

    /// <summary>Text as it is, but for the escapes of the flag E.</summary>
    public void AddEscaped(scoped ReadOnlySpan<byte> text, LogFlags flags)
    {
        if ((flags & LogFlags.Escape) == 0)
        {
            Add(text);
            return;
        }

        foreach (byte b in text)
        {
            AddEscaped(b, flags);
        }
    }

    /// <summary>
    /// Text for a message of HTTP: control characters, but for the tab, become %XX, or a value could end its line.
    /// </summary>
    public void AddForMessage(scoped ReadOnlySpan<byte> text, LogFlags flags)
    {
        foreach (byte b in text)
        {
            if (b is (< (byte)' ' and not (byte)'\t') or 127)
            {
                Add((byte)'%');
                AddHex(b, 2);
            }
            else
            {
                AddEscaped(b, flags);
            }
        }
    }

    private void AddEscaped(byte b, LogFlags flags)
    {
        if ((flags & LogFlags.Escape) != 0 && b is (byte)'"' or (byte)'\\' or (byte)']'
            && (flags & LogFlags.Escape) != 0)
        {
            Add((byte)'\\');
        }

        Add(b);
    }
}
