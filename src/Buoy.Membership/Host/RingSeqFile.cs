using System.Buffers.Binary;
using System.Globalization;
using System.Text;

namespace Buoy.Membership.Host;

/// <summary>
/// The file <c>ringid_ID</c> in the state directory, which stores a ring sequence number at least as high as any that
/// was used. Two slots, each with a checksum, are overwritten in turn, so that a torn write leaves the other slot
/// intact and a store costs one fsync. A damaged file is an error and is not read as 0, because a ring ID would then be
/// used twice.
/// </summary>
public sealed class RingSeqFile(string directory, uint nodeId)
{
    private const int SlotSize = 64;
    private int _slot;

    public string Path { get; } = System.IO.Path.Combine(directory, $"ringid_{nodeId}");

    /// <summary>
    /// Returns the stored number, or 0 if there is no file. Throws <see cref="IOException"/> if the file is damaged.
    /// </summary>
    public ulong Load()
    {
        if (!File.Exists(Path))
        {
            return 0;
        }

        byte[] bytes = File.ReadAllBytes(Path);
        ulong? highest = OfCorosync(bytes);
        for (int i = 0; i < 2; i++)
        {
            if (bytes.Length >= (i + 1) * SlotSize && Parse(bytes.AsSpan(i * SlotSize, SlotSize)) is { } seq
                && seq >= (highest ?? 0))
            {
                highest = seq;
                _slot = 1 - i;
            }
        }

        return highest ?? throw new IOException($"{Path}: damaged: expected a ring sequence number and its checksum");
    }

    /// <summary>Stores the number, and returns only when it is durable. Throws <see cref="IOException"/>.</summary>
    public void Store(ulong seq)
    {
        Directory.CreateDirectory(directory);
        using var handle = File.OpenHandle(Path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.Read);
        byte[] slot = Encoding.ASCII.GetBytes(Line(seq).PadRight(SlotSize - 1) + "\n");
        if (RandomAccess.GetLength(handle) < 2 * SlotSize)
        {
            RandomAccess.Write(handle, slot, (1 - _slot) * SlotSize);
        }

        RandomAccess.Write(handle, slot, _slot * SlotSize);
        RandomAccess.FlushToDisk(handle);
        _slot = 1 - _slot;
    }

    /// <summary>
    /// Reads Corosync's format. Corosync keeps its number in the same file, as eight bytes written over the beginning.
    /// A node that switches between Corosync and Buoy continues from the higher number.
    /// </summary>
    private static ulong? OfCorosync(ReadOnlySpan<byte> bytes)
    {
        if (bytes is [_, _, _, _, _, _, _, not 0])
        {
            // Corosync read eight characters of Buoy's text as its number, and truncated the file. Buoy's number had
            // fewer digits than this one.
            return 100_000_000;
        }

        if (bytes is not [_, _, _, _, _, _, _, 0, ..])
        {
            return null;
        }

        ulong seq = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        return seq > 0 || bytes.Length == sizeof(ulong) ? seq : null;
    }

    private static string Line(ulong seq) =>
        $"{seq} {(unchecked(seq * 0x9E3779B97F4A7C15UL) ^ 0x62756F79UL).ToString("x16", CultureInfo.InvariantCulture)}";

    private static ulong? Parse(ReadOnlySpan<byte> slot)
    {
        string text = Encoding.ASCII.GetString(slot).TrimEnd();
        int space = text.IndexOf(' ');
        if (space > 0 && ulong.TryParse(text[..space], NumberStyles.None, CultureInfo.InvariantCulture,
            out ulong seq)
            && text == Line(seq))
        {
            return seq;
        }

        return null;
    }
}
