using System.Runtime.InteropServices;

namespace Buoy.Http;

/// <summary>
/// The start of a header section in packed form, the form of every message from or to an HTTP/2 stream. Behind it stand
/// the method or status, the target or reason, and a record for each field: four bytes with the lengths of name and
/// value, then both. No byte in them is syntax. The form never leaves the process, and no peer's bytes are read as it.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 1)]
internal struct PackedHeaders
{
    public const int Size = 17;

    /// <summary>Bytes of a record before the name.</summary>
    public const int RecordSize = 4;

    public const int MaxName = 255, MaxValue = 0xffffff;

    /// <summary>Always 0, with which no HTTP/1 start line begins.</summary>
    public byte Marker;

    /// <summary>Of the whole section.</summary>
    public int Length;

    /// <summary>Of the method, or of the status.</summary>
    public int FirstLength;

    /// <summary>Of the target, or of the reason.</summary>
    public int SecondLength;

    /// <summary>Where the first record begins.</summary>
    public int Fields;

    public static uint Record(int nameLength, int valueLength) => (uint)(nameLength | (valueLength << 8));

    public static (int Name, int Value) LengthsOf(uint record) => ((int)(record & 0xff), (int)(record >> 8));
}
