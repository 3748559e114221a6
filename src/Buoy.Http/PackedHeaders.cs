using System.Runtime.InteropServices;

namespace Buoy.Http;

/// <summary>
/// The prefix of a header section in packed form, which every message from or to an HTTP/2 stream has. It is followed
/// by the method or status, the target or reason, and a record for each field: four bytes with the lengths of name and
/// value, then the name and the value. There are no delimiters. The form never leaves the process, and bytes from a
/// peer are never interpreted as it.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct PackedHeaders
{
    public const int Size = 17;

    /// <summary>Bytes of a record before the name.</summary>
    public const int RecordSize = 4;

    public const int MaxName = 255, MaxValue = 0xffffff;

    /// <summary>Always 0, which cannot be the first byte of an HTTP/1 start line.</summary>
    public byte Marker;

    /// <summary>The length of the whole section.</summary>
    public int Length;

    /// <summary>The length of the method or of the status.</summary>
    public int FirstLength;

    /// <summary>The length of the target or of the reason.</summary>
    public int SecondLength;

    /// <summary>The offset of the first field's record.</summary>
    public int Fields;

    public static uint Record(int nameLength, int valueLength) => (uint)(nameLength | (valueLength << 8));

    public static (int Name, int Value) LengthsOf(uint record) => ((int)(record & 0xff), (int)(record >> 8));
}
