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

    /// <summary>The text is an argument of a rule, where an absent value is empty instead of "-".</summary>
    Argument = 8,

    /// <summary>Encoded as a JSON value.</summary>
    Json = 16,

    /// <summary>Encoded as a CBOR value, in hexadecimal digits.</summary>
    Cbor = 32,

    /// <summary>CBOR is written as raw bytes.</summary>
    Binary = 64,

    Encoded = Json | Cbor,
}

/// <summary>Writes text into a fixed buffer. Text that does not fit is cut off.</summary>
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

    /// <summary>Writes a number in upper-case hexadecimal, padded with zeros to <paramref name="digits"/>.</summary>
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

    /// <summary>Writes a decimal number, padded with zeros to <paramref name="digits"/>.</summary>
    public void AddPadded(long number, int digits)
    {
        for (long limit = 10; digits > 1; digits--, limit *= 10)
        {
            Add(number < limit ? "0"u8 : default);
        }

        Add(number);
    }

    /// <summary>
    /// Writes text for a log line. Bytes that are not printable ASCII or that occur in <paramref name="special"/>
    /// become #XX.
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

    /// <summary>Writes an absent string: <c>""</c> if quoted, nothing in a rule's argument, else <c>-</c>.</summary>
    public void AddAbsent(LogFlags flags)
    {
        if ((flags & LogFlags.Quote) != 0)
        {
            Add("\"\""u8);
        }
        else if ((flags & LogFlags.Argument) == 0)
        {
            Add("-"u8);
        }
    }

    /// <summary>Writes a string, quoted and escaped according to the flags.</summary>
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

    /// <summary>Writes text unchanged, except for the escapes of the flag E.</summary>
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
    /// Writes text for an HTTP message. Control characters other than the tab become %XX, so that a value cannot end
    /// its line.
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
        if ((flags & LogFlags.Escape) != 0 && b is (byte)'"' or (byte)'\\' or (byte)']')
        {
            Add((byte)'\\');
        }

        Add(b);
    }
}
