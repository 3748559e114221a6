using Buoy.Http.Http2;

namespace Buoy.Http.FastCgi;

/// <summary>The records of FastCGI 1.0 that a web server and a responder exchange.</summary>
public enum RecordType : byte
{
    BeginRequest = 1,
    EndRequest = 3,
    Parameters = 4,
    Input = 5,
    Output = 6,
    Errors = 7,
}

/// <summary>Writes records. A connection has one request, so its ID is always 1.</summary>
public static class FastCgiRecords
{
    public const int HeaderSize = 8;

    public static void Begin(ByteQueue into) => Write(into, RecordType.BeginRequest, [0, 1, 0, 0, 0, 0, 0, 0]);

    /// <summary>
    /// Writes as many records as the content needs. Empty content writes the record that ends its stream.
    /// </summary>
    public static void Write(ByteQueue into, RecordType type, scoped ReadOnlySpan<byte> content)
    {
        for (int at = 0; at == 0 || at < content.Length; at += ushort.MaxValue)
        {
            int length = Math.Min(content.Length - at, ushort.MaxValue);
            into.Append([1, (byte)type, 0, 1, (byte)(length >> 8), (byte)length, 0, 0]);
            into.Append(content.Slice(at, length));
        }
    }
}
