using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Health;

/// <summary>A typed value of SPOP (SPOE.txt, 3.1). NULL has the type Any.</summary>
internal readonly ref struct SpopValue(SampleType type, long number = 0, ReadOnlySpan<byte> bytes = default)
{
    public SampleType Type => type;

    public long Number => number;

    public ReadOnlySpan<byte> Bytes { get; } = bytes;
}

/// <summary>Reads the items of an SPOP frame. After a malformed item, all further reads return empty values.</summary>
internal ref struct SpopReader(ReadOnlySpan<byte> frame)
{
    public ReadOnlySpan<byte> Rest { get; private set; } = frame;

    public bool HasFailed { get; private set; }

    public ReadOnlySpan<byte> Take(ulong length)
    {
        HasFailed |= length > (ulong)Rest.Length;
        var taken = HasFailed ? default : Rest[..(int)length];
        Rest = HasFailed ? default : Rest[taken.Length..];
        return taken;
    }

    public byte Byte() => Take(1) is [var b] ? b : default;

    public ReadOnlySpan<byte> Text() => Take(Number());

    public ulong Number()
    {
        ulong number = Byte();
        bool hasMore = number >= 240;
        for (int shift = 4; hasMore; shift += 7)
        {
            HasFailed |= shift > 60;
            byte next = Byte();
            number += (ulong)next << shift;
            hasMore = next >= 128;
        }

        return number;
    }

    /// <summary>
    /// Reads a typed value. The type is in the low four bits of the first byte, although the specification draws it
    /// first.
    /// </summary>
    public SpopValue Value()
    {
        byte type = Byte();
        HasFailed |= (type & 15) > 9;
        return (type & 15) switch
        {
            1 => new(SampleType.Bool, (type >> 4) & 1),
            >= 2 and <= 5 => new(SampleType.Sint, (long)Number()),
            6 => new(SampleType.Ipv4, bytes: Take(4)),
            7 => new(SampleType.Ipv6, bytes: Take(16)),
            8 => new(SampleType.Str, bytes: Text()),
            9 => new(SampleType.Bin, bytes: Text()),
            _ => new(SampleType.Any, bytes: Take(0)),
        };
    }
}
