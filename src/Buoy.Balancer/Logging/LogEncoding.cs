using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Logging;

/// <summary>Writes the items of a log format as JSON or CBOR values, with exactly the same bytes as HAProxy.</summary>
internal static class LogEncoding
{
    /// <param name="type">The type that the format asks for, or null to use the sample's type.</param>
    public static void Write(
        ref LogText into, LogFlags flags, SampleExpression expression, SampleScope scope, SampleType? type)
    {
        bool found = expression.Evaluate(scope, out var sample);
        if (found && type is null && sample.Type == SampleType.Bin && (flags & LogFlags.Cbor) != 0)
        {
            LogCbor.Chunked(ref into, flags, sample.Bytes, isText: false);
            return;
        }

        if (found)
        {
            var castTo = SampleType.Sint;
            if (type != SampleType.Bool)
            {
                type ??= sample.Type is SampleType.Bool or SampleType.Sint ? sample.Type : SampleType.Str;
                castTo = type.Value;
            }

            found = SampleCasts.Apply(scope, ref sample, castTo);
        }

        if (found && type != SampleType.Str)
        {
            Number(ref into, flags, sample.Integer, type);
        }
        else
        {
            Text(ref into, flags, found ? sample.Bytes : default);
        }
    }

    /// <param name="text">The variable's value as it appears in a plain log line.</param>
    public static void Write(
        ref LogText into, LogFlags flags, LogVariable variable, scoped ReadOnlySpan<byte> text, SampleType? type)
    {
        if (text.IsEmpty && variable is >= LogVariable.RequestHeaders and <= LogVariable.ResponseHeadersClf)
        {
            Literal(ref into, flags, "null"u8, LogCbor.Null);
        }
        else if ((flags & LogFlags.Cbor) != 0
            && variable is (>= LogVariable.Method and <= LogVariable.Version) or LogVariable.Request)
        {
            LogCbor.Chunked(ref into, flags, text, isText: true);
        }
        else if ((type != SampleType.Str || (flags & LogFlags.Cbor) != 0) && !IsAlwaysText(variable)
            && long.TryParse(text, out long n))
        {
            Number(ref into, flags, n, type);
        }
        else
        {
            Text(ref into, flags, text);
        }
    }

    /// <summary>Returns the encoded name of an object member, with the separators that precede its value.</summary>
    public static string Key(LogFlags flags, string name, bool isFirst)
    {
        var into = new LogText(new byte[(6 * name.Length) + 18]);
        Text(ref into, flags, ByteText.Bytes(name));
        string text = ByteText.Of(into.Written);
        if ((flags & LogFlags.Cbor) != 0)
        {
            return text;
        }

        return $"{(isFirst ? "" : ", ")}{text}: ";
    }

    /// <summary>Returns the delimiters of a JSON object or a CBOR map.</summary>
    public static (string Open, string Close) Braces(LogFlags flags)
    {
        if ((flags & LogFlags.Cbor) == 0)
        {
            return ("{", "}");
        }

        if ((flags & LogFlags.Binary) != 0)
        {
            return ("\xBF", "\xFF");
        }

        return ("BF", "FF");
    }

    private static void Literal(ref LogText into, LogFlags flags, scoped ReadOnlySpan<byte> json, byte cbor)
    {
        if ((flags & LogFlags.Cbor) != 0)
        {
            LogCbor.Add(ref into, flags, [cbor]);
        }
        else
        {
            into.Add(json);
        }
    }

    private static void Text(ref LogText into, LogFlags flags, scoped ReadOnlySpan<byte> text)
    {
        if ((flags & LogFlags.Cbor) != 0)
        {
            LogCbor.Text(ref into, flags, text);
            return;
        }

        into.Add((byte)'"');
        foreach (byte b in text)
        {
            if (b is >= (byte)' ' and <= (byte)'~' and not ((byte)'"' or (byte)'\\'))
            {
                into.Add(b);
                continue;
            }

            int at = "\"\\\b\f\n\r\t"u8.IndexOf(b);
            if (at >= 0)
            {
                into.Add([(byte)'\\', "\"\\bfnrt"u8[at]]);
            }
            else
            {
                into.Add("\\u"u8);
                into.AddHex(b, 4);
            }
        }

        into.Add((byte)'"');
    }

    private static void Number(ref LogText into, LogFlags flags, long n, SampleType? type)
    {
        if (type == SampleType.Bool)
        {
            var json = n != 0 ? "true"u8 : "false"u8;
            byte cbor = n != 0 ? LogCbor.True : LogCbor.False;
            Literal(ref into, flags, json, cbor);
        }
        else if ((flags & LogFlags.Cbor) != 0)
        {
            LogCbor.Number(ref into, flags, n);
        }
        else
        {
            into.Add(n);
        }
    }

    /// <summary>Returns true for variables that are encoded as text even if their value consists of digits.</summary>
    private static bool IsAlwaysText(LogVariable variable) =>
        variable is (>= LogVariable.RequestCookie and <= LogVariable.UniqueId) or LogVariable.Backend
            or LogVariable.Frontend or LogVariable.FrontendTransport or LogVariable.Server
            or LogVariable.RequestHeadersClf or LogVariable.ResponseHeadersClf;
}
