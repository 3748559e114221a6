using System.Globalization;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary><c>bytes</c>, <c>base2</c>, <c>has_ctl</c> and <c>param</c> (manual of 3.2, 7.3.1).</summary>
internal static unsafe class ByteConverters
{
    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("bytes", "string[,string]", SampleType.Bin, SampleType.Bin, Bytes, CheckBytes),
        new("base2", "", SampleType.Bin, SampleType.Str, Bits),
        new("has_ctl", "[string]", SampleType.Bin, SampleType.Bool, HasControl, CheckMask),
        new("param", "string[,string]", SampleType.Str, SampleType.Str, Parameter,
            static (a, _) => a[1] is { Length: not 1 } ? "Delimiter must be exactly 1 character." : null),
    ];

    /// <summary>Offset and length are each a number or a variable.</summary>
    private static string? CheckBytes(SampleArguments arguments, SampleContext context)
    {
        SampleArguments[] each = [.. new[] { arguments[0], arguments[1] }.OfType<SampleArgument>()
            .Select(static one => new SampleArguments([one]))];
        arguments.Data = each;
        if (arguments[0] is not { Length: > 0 })
        {
            return "expects an offset";
        }

        return each.Select(one => ValueOrVariable.CheckInteger(one, context)).FirstOrDefault(static e => e is not null);
    }

    private static bool Bytes(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var each = (SampleArguments[])arguments.Data!;
        Span<long> numbers = [0, sample.Length];
        for (int i = 0; i < each.Length; i++)
        {
            if (!ValueOrVariable.Integer(scope, each[i], out numbers[i])
                || (numbers[i] < 0 && each[i].Data is VariableName))
            {
                return false;
            }
        }

        // A negative literal counts as a very large number.
        int offset = (int)Math.Min((ulong)numbers[0], (ulong)sample.Length);
        sample.Data += offset;
        sample.Length = (int)Math.Min((ulong)numbers[1], (ulong)(sample.Length - offset));
        return true;
    }

    private static bool Bits(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        int length = 8 * sample.Length;
        byte* p = scope.Temporary.Take(length);
        for (int i = 0; p != null && i < length; i++)
        {
            p[i] = (byte)('0' + ((sample.Data[i / 8] >> (7 - (i % 8))) & 1));
        }

        sample.SetText(p, length);
        return p != null;
    }

    /// <summary>
    /// Parses the mask of <c>has_ctl</c>, which has a bit for each byte below 32, and bit 32 for DEL.
    /// </summary>
    private static string? CheckMask(SampleArguments arguments, SampleContext context)
    {
        const long All = 0x1FFFFFFFF;
        string text = arguments[0]?.Text ?? "";
        long mask = text switch
        {
            "" => All & ~(1L << '\t'),
            "any" => All,
            "http" => 1 | (1 << '\n') | (1 << '\r'),
            ['0', 'x', .. var hex] => long.TryParse(hex, NumberStyles.HexNumber, null, out long n) ? n : -1,
            _ => long.TryParse(text, out long n) ? n : -1,
        };
        arguments.Data = mask;
        if (mask is >= 0 and <= All)
        {
            return null;
        }

        return $"expects 'any', 'http' or a number of 33 bits, got '{text}'";
    }

    private static bool HasControl(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        long found = 0;
        foreach (byte b in sample.Bytes)
        {
            if (b < 32)
            {
                found |= 1L << b;
            }
            else if (b == 127)
            {
                found |= 1L << 32;
            }
        }

        sample.SetBool((found & (long)arguments.Data!) != 0);
        return true;
    }

    private static bool Parameter(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var name = arguments[0]!.Bytes;
        foreach (var range in sample.Bytes.Split(arguments[1] is { } given ? given.Bytes[0] : (byte)'&'))
        {
            var pair = sample.Bytes[range];
            if (pair.StartsWith(name) && pair[name.Length..] is [] or [(byte)'=', ..])
            {
                int at = Math.Min(pair.Length, name.Length + 1);
                sample.SetText(sample.Data + range.Start.Value + at, pair.Length - at);
                return true;
            }
        }

        return false;
    }
}
