using System.Buffers.Text;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>
/// <c>fix_is_valid</c> and <c>fix_tag_value</c> (manual 7.3.1), which read the first message of the Financial
/// Information eXchange protocol.
/// </summary>
internal static unsafe class FixConverters
{
    private const byte Separator = 1;
    private const int BeginString = 8;
    private const int BodyLength = 9;
    private const int MsgType = 35;
    private const int CheckSum = 10;

    /// <summary>The length of "10=nnn" and its separator.</summary>
    private const int CheckSumSize = 7;

    private static readonly string[] Versions = ["FIX.4.0", "FIX.4.1", "FIX.4.2", "FIX.4.3", "FIX.4.4", "FIXT.1.1"];

    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("fix_is_valid", "", SampleType.Bin, SampleType.Bool, IsValid),
        new("fix_tag_value", "string", SampleType.Bin, SampleType.Bin, TagValue, Check),
    ];

    private static string? Check(SampleArguments arguments, SampleContext context)
    {
        string text = arguments[0]?.Text ?? "";
        int? tag = text switch
        {
            "BeginString" => BeginString, "BodyLength" => BodyLength, "MsgType" => MsgType, "SenderCompID" => 49,
            "TargetCompID" => 56, "CheckSum" => CheckSum, _ => null,
        };
        if (tag is null)
        {
            if (!int.TryParse(text, System.Globalization.NumberStyles.None, null, out int number) || number == 0)
            {
                return $"Unknown FIX tag name '{text}'";
            }

            tag = number;
        }

        arguments.Data = tag;
        return null;
    }

    /// <summary>Reads the next field. Returns false if there is none or it is malformed.</summary>
    private static bool Next(ref ReadOnlySpan<byte> rest, out int tag, out ReadOnlySpan<byte> value)
    {
        value = default;
        tag = 0;
        int end = rest.IndexOf(Separator);
        int equals = rest.IndexOf((byte)'=');
        if (end < 0 || equals <= 0 || equals + 1 >= end)
        {
            return false;
        }

        if (!Utf8Parser.TryParse(rest, out tag, out int used) || used != equals || tag <= 0)
        {
            return false;
        }

        value = rest[(equals + 1)..end];
        rest = rest[(end + 1)..];
        return true;
    }

    private static bool TagValue(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var rest = sample.Bytes;
        while (Next(ref rest, out int tag, out var value))
        {
            if (tag == (int)arguments.Data!)
            {
                fixed (byte* p = value)
                {
                    // The value is a part of the input sample's memory, so the pointer stays valid.
                    sample.SetText(p, value.Length, SampleType.Bin);
                }

                return true;
            }
        }

        // The message has ended, so the result is final.
        sample.Flags &= ~SampleFlags.MayChange;
        return false;
    }

    private static bool IsValid(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        bool valid = Judge(sample.Bytes);
        sample.SetBool(valid);
        return true;
    }

    private static bool Judge(ReadOnlySpan<byte> message)
    {
        var rest = message;
        if (!Next(ref rest, out int tag, out var value) || tag != BeginString
            || Array.IndexOf(Versions, ByteText.Of(value)) < 0)
        {
            return false;
        }

        if (!Next(ref rest, out tag, out value) || tag != BodyLength
            || !Utf8Parser.TryParse(value, out int length, out int used) || used != value.Length)
        {
            return false;
        }

        int body = message.Length - rest.Length;
        if (length < 0 || body + (long)length + CheckSumSize > message.Length)
        {
            return false;
        }

        var fields = message.Slice(body, length);
        if (!Next(ref fields, out tag, out _) || tag != MsgType)
        {
            return false;
        }

        while (!fields.IsEmpty)
        {
            if (!Next(ref fields, out tag, out _) || tag == CheckSum)
            {
                return false;
            }
        }

        var last = message.Slice(body + length, CheckSumSize);
        if (!Next(ref last, out tag, out value) || tag != CheckSum || value.Length != 3
            || !Utf8Parser.TryParse(value, out int said, out used) || used != 3)
        {
            return false;
        }

        int sum = 0;
        foreach (byte b in message[..(body + length)])
        {
            sum += b;
        }

        return (sum & 0xff) == said;
    }
}
