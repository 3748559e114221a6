using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Tls;

/// <summary>ALPN protocol lists in wire format, where each name is preceded by its length.</summary>
internal static unsafe class ProtocolList
{
    private const int Accepted = 0, NoneInCommon = 3;

    /// <summary>
    /// The lists in native memory, each as a four-byte length followed by the names. There are few, and they are never
    /// freed, because connections may outlive their context.
    /// </summary>
    private static readonly ConcurrentDictionary<string, nint> Lists = new();

    /// <summary>A list for <see cref="Choose"/>.</summary>
    public static nint Of(string names) => Lists.GetOrAdd(names, static names =>
    {
        byte[] wire = Wire(names);
        nint list = (nint)NativeMemory.Alloc((nuint)(sizeof(int) + wire.Length));
        *(int*)list = wire.Length;
        wire.CopyTo(new Span<byte>((byte*)list + sizeof(int), wire.Length));
        return list;
    });

    public static byte[] Wire(string names) =>
        [.. names.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Encoding.Latin1.GetBytes)
            .Where(n => n.Length <= byte.MaxValue).SelectMany(n => (byte[])[(byte)n.Length, .. n])];

    /// <summary>
    /// OpenSSL's ALPN callback. It selects the first of our protocols that the client offers too. If there is none, the
    /// handshake continues without ALPN.
    /// </summary>
    [UnmanagedCallersOnly]
    public static int Choose(nint ssl, byte** chosen, byte* chosenLength, byte* offered, uint length, nint list)
    {
        var ours = new ReadOnlySpan<byte>((byte*)list + sizeof(int), *(int*)list);
        for (; !ours.IsEmpty; ours = ours[(ours[0] + 1)..])
        {
            for (uint at = 0; at < length && at + offered[at] < length; at += offered[at] + 1u)
            {
                if (new ReadOnlySpan<byte>(offered + at + 1, offered[at]).SequenceEqual(ours[1..(ours[0] + 1)]))
                {
                    *chosen = offered + at + 1;
                    *chosenLength = offered[at];
                    return Accepted;
                }
            }
        }

        return NoneInCommon;
    }
}
