using Buoy.Cluster.Parts;
using Buoy.Membership.Totem;

namespace Buoy.Cluster.Controller.Validation;

/// <summary>
/// Splits and reassembles a message that is too large for the ring, such as a node's long history. Each part has the
/// header <c>kind:1 index:1 count:1</c>.
/// </summary>
internal sealed class MessageParts
{
    public const int MaxBytes = MessagePacker.MaxMessage;

    private const byte KindByte = (byte)RingMessageKind.Part;
    private const int HeaderBytes = 3;

    private readonly Dictionary<uint, List<byte[]>> _begun = [];

    public static bool Owns(ReadOnlySpan<byte> message) => message is [KindByte, _, _, ..];

    public static IEnumerable<byte[]> Split(byte[] message)
    {
        byte[][] parts = message.Length <= MaxBytes ? [] : [.. message.Chunk(MaxBytes - HeaderBytes)];
        return parts.Select((part, i) => (byte[])[KindByte, (byte)i, checked((byte)parts.Length), .. part])
            .DefaultIfEmpty(message);
    }

    /// <summary>
    /// Returns the whole message if this part completes it, or else null. A node that missed the first part never gets
    /// the message.
    /// </summary>
    public byte[]? Add(uint sender, ReadOnlySpan<byte> part)
    {
        List<byte[]> parts = _begun.Remove(sender, out var begun) && part[1] > 0 ? begun : [];
        if (parts.Count != part[1])
        {
            return null;
        }

        parts.Add(part[HeaderBytes..].ToArray());
        if (parts.Count < part[2] && _begun.TryAdd(sender, parts))
        {
            return null;
        }

        return [.. parts.SelectMany(static p => p)];
    }
}
