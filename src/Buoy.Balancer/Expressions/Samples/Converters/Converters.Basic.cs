namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>The simplest converters (manual 7.3.1). The others are in files of their own.</summary>
internal static unsafe class BasicConverters
{
    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("lower", "", SampleType.Str, SampleType.Str, Lower),
        new("upper", "", SampleType.Str, SampleType.Str, Upper),
        new("reverse", "", SampleType.Str, SampleType.Str, Reverse),
        new("reverse_dom", "", SampleType.Str, SampleType.Str, ReverseDomain),
        new("length", "", SampleType.Str, SampleType.Sint, Length),
        new("bool", "", SampleType.Sint, SampleType.Bool, Bool),
        new("not", "", SampleType.Sint, SampleType.Bool, Not),
    ];

    private static bool Lower(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        byte* p = scope.Temporary.Take(sample.Length);
        for (int i = 0; p != null && i < sample.Length; i++)
        {
            byte b = sample.Data[i];
            p[i] = b is >= (byte)'A' and <= (byte)'Z' ? (byte)(b | 0x20) : b;
        }

        sample.Data = p;
        return p != null;
    }

    private static bool Upper(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        byte* p = scope.Temporary.Take(sample.Length);
        for (int i = 0; p != null && i < sample.Length; i++)
        {
            byte b = sample.Data[i];
            p[i] = b is >= (byte)'a' and <= (byte)'z' ? (byte)(b & ~0x20) : b;
        }

        sample.Data = p;
        return p != null;
    }

    private static bool Reverse(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        byte* p = scope.Temporary.Take(sample.Length);
        for (int i = 0; p != null && i < sample.Length; i++)
        {
            p[i] = sample.Data[sample.Length - 1 - i];
        }

        sample.Data = p;
        return p != null;
    }

    /// <summary>Reverses the order of a domain name's labels. Fails on an empty label.</summary>
    private static bool ReverseDomain(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        if (sample.Bytes.EndsWith((byte)'.'))
        {
            sample.Length--;
        }

        if (!Reverse(scope, arguments, ref sample))
        {
            return false;
        }

        foreach (var range in sample.Bytes.Split((byte)'.'))
        {
            var label = new Span<byte>(sample.Data, sample.Length)[range];
            if (label.IsEmpty)
            {
                return false;
            }

            label.Reverse();
        }

        return true;
    }

    private static bool Length(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetInteger(sample.Length);
        return true;
    }

    private static bool Bool(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetBool(sample.Integer != 0);
        return true;
    }

    private static bool Not(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetBool(sample.Integer == 0);
        return true;
    }
}
