using Buoy.Balancer.Expressions.Samples;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Health;

/// <summary>Writes the items and frames of SPOP 2.0 (SPOE.txt, 3.1 and 3.2).</summary>
internal static class SpopWriter
{
    public static void Number(ByteQueue into, ulong number)
    {
        var room = into.Reserve(10);
        int length = 0;
        if (number >= 240)
        {
            room[length++] = (byte)(number | 240);
            for (number = (number - 240) >> 4; number >= 128; number = (number - 128) >> 7)
            {
                room[length++] = (byte)(number | 128);
            }
        }

        room[length++] = (byte)number;
        into.Add(length);
    }

    public static void Text(ByteQueue into, scoped ReadOnlySpan<byte> text)
    {
        Number(into, (ulong)text.Length);
        into.Append(text);
    }

    public static void Pair(ByteQueue into, ReadOnlySpan<byte> name, scoped SpopValue value)
    {
        Text(into, name);
        into.Append([value.Type switch
        {
            SampleType.Bool => (byte)(value.Number != 0 ? 0x11 : 1),
            SampleType.Sint => 4,
            SampleType.Ipv4 => 6,
            SampleType.Ipv6 => 7,
            SampleType.Str => 8,
            SampleType.Bin => 9,
            _ => 0,
        }]);
        if (value.Type is SampleType.Sint or SampleType.Str or SampleType.Bin)
        {
            Number(into, (ulong)(value.Type == SampleType.Sint ? value.Number : value.Bytes.Length));
        }

        into.Append(value.Bytes);
    }

    /// <summary>Writes a name and a UINT32 value. Only the HELLO and DISCONNECT frames use that type.</summary>
    public static void Pair(ByteQueue into, ReadOnlySpan<byte> name, int value)
    {
        Text(into, name);
        into.Append([3]);
        Number(into, (ulong)value);
    }
}
