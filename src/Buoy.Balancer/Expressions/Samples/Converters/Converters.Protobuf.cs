using System.Buffers.Binary;

namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>
/// <c>protobuf</c> and <c>ungrpc</c> (manual 7.3.1): a field of a protocol buffers message, by its number.
/// </summary>
internal static unsafe class ProtobufConverters
{
    private const string Signature = "Protocol buffers field number[,string]";

    /// <summary>The size of a gRPC message header: a compression flag and a four-byte length.</summary>
    private const int GrpcHead = 5;

    private enum Wire { Varint = 0, Fixed64 = 1, Bytes = 2, Fixed32 = 5 }

    /// <param name="Path">The field numbers that lead from the outer message to the field.</param>
    /// <param name="Type">The field's type, or null to return its raw bytes.</param>
    private sealed record Field(ulong[] Path, string? Type);

    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("protobuf", Signature, SampleType.Bin, SampleType.Bin,
            (SampleScope c, SampleArguments a, ref Sample s) => Extract(c, (Field)a.Data!, s.Bytes, ref s), Check),
        new("ungrpc", Signature, SampleType.Bin, SampleType.Bin, Ungrpc, Check),
    ];

    private static string? Check(SampleArguments arguments, SampleContext context)
    {
        string text = arguments[0]?.Text ?? "";
        var path = new List<ulong>();
        foreach (string part in text.Split('.'))
        {
            path.Add(ulong.TryParse(part, System.Globalization.NumberStyles.None, null, out ulong number) ? number : 0);
        }

        string? type = arguments[1]?.Text;
        if (type is not null && WireOf(type) is null)
        {
            return $"Wrong protocol buffer type '{type}'";
        }

        arguments.Data = new Field([.. path], type);
        return null;
    }

    private static Wire? WireOf(string type) => type switch
    {
        "int32" or "int64" or "uint32" or "uint64" or "sint32" or "sint64" or "bool" or "enum" => Wire.Varint,
        "fixed64" or "sfixed64" or "double" => Wire.Fixed64,
        "fixed32" or "sfixed32" or "float" => Wire.Fixed32,
        _ => null,
    };

    private static bool Ungrpc(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var rest = sample.Bytes;
        while (rest.Length > GrpcHead)
        {
            uint size = BinaryPrimitives.ReadUInt32BigEndian(rest[1..]);
            rest = rest[GrpcHead..];
            if (size > rest.Length)
            {
                return false;
            }

            if (Extract(scope, (Field)arguments.Data!, rest[..(int)size], ref sample))
            {
                return true;
            }

            rest = rest[(int)size..];
        }

        return false;
    }

    private static bool Extract(SampleScope scope, Field field, ReadOnlySpan<byte> message, ref Sample sample)
    {
        for (int level = 0; level < field.Path.Length; level++)
        {
            if (!Find(message, field.Path[level], out var wire, out var value))
            {
                return false;
            }

            if (level < field.Path.Length - 1)
            {
                if (wire != Wire.Bytes)
                {
                    return false;
                }

                message = value;
                continue;
            }

            if (field.Type is null)
            {
                fixed (byte* p = value)
                {
                    // The value is a part of the input sample's memory, so the pointer stays valid.
                    sample.SetText(p, value.Length, SampleType.Bin);
                }

                return true;
            }

            return WireOf(field.Type) == wire && Number(field.Type, value, ref sample);
        }

        return false;
    }

    private static bool Find(ReadOnlySpan<byte> message, ulong number, out Wire wire, out ReadOnlySpan<byte> value)
    {
        value = default;
        wire = default;
        while (!message.IsEmpty)
        {
            if (!Varint(ref message, out ulong key))
            {
                return false;
            }

            wire = (Wire)(key & 7);
            var rest = message;
            ulong size = 0;
            switch (wire)
            {
                case Wire.Varint when Varint(ref rest, out _):
                    size = (ulong)(message.Length - rest.Length);
                    break;
                case Wire.Fixed64 or Wire.Fixed32:
                    size = wire == Wire.Fixed64 ? 8u : 4u;
                    break;
                case Wire.Bytes when Varint(ref message, out size):
                    break;
                default:
                    return false;
            }

            if (size > (ulong)message.Length)
            {
                return false;
            }

            value = message[..(int)size];
            if (key >> 3 == number)
            {
                return true;
            }

            message = message[(int)size..];
        }

        return false;
    }

    private static bool Varint(ref ReadOnlySpan<byte> from, out ulong value)
    {
        value = 0;
        for (int i = 0; i < from.Length && i < 10; i++)
        {
            value |= (ulong)(from[i] & 0x7f) << (7 * i);
            if (from[i] < 0x80)
            {
                from = from[(i + 1)..];
                return true;
            }
        }

        return false;
    }

    private static bool Number(string type, ReadOnlySpan<byte> value, ref Sample sample)
    {
        switch (WireOf(type))
        {
            case Wire.Varint:
                _ = Varint(ref value, out ulong raw);
                sample.SetInteger(type switch
                {
                    "int32" or "enum" => (int)raw,
                    "uint32" => (uint)raw,
                    "sint32" or "sint64" => (long)(raw >> 1) ^ -(long)(raw & 1),
                    "bool" => raw != 0 ? 1 : 0,
                    _ => (long)raw,
                });
                return true;
            case Wire.Fixed32:
                int four = BinaryPrimitives.ReadInt32LittleEndian(value);
                sample.SetInteger(type switch
                {
                    "fixed32" => (uint)four, "float" => (long)BitConverter.Int32BitsToSingle(four), _ => four,
                });
                return true;
            default:
                long eight = BinaryPrimitives.ReadInt64LittleEndian(value);
                sample.SetInteger(type == "double" ? (long)BitConverter.Int64BitsToDouble(eight) : eight);
                return true;
        }
    }
}
