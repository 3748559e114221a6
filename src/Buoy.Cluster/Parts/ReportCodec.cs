using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Buoy.Cluster.Parts;

/// <summary>
/// A report's form on the ring: a header that begins with its <see cref="RingMessageKind"/>, and then JSON.
/// </summary>
public sealed class ReportCodec<T>(byte[] header, JsonTypeInfo<T> json)
    where T : class
{
    public ReportCodec(RingMessageKind kind, JsonTypeInfo<T> json)
        : this([(byte)kind], json)
    {
    }

    public byte[] Write(T report) => [.. header, .. JsonSerializer.SerializeToUtf8Bytes(report, json)];

    /// <summary>Throws <see cref="JsonException"/> for a damaged message.</summary>
    public T? Read(ReadOnlySpan<byte> message) => JsonSerializer.Deserialize(message[header.Length..], json);
}
