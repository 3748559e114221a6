namespace Buoy.Balancer.Peers;

/// <summary>
/// The integer encoding of the peers protocol (peers-v2.0.txt, I). A value below 240 takes one byte. A larger one has
/// four bits in the first byte and seven in each following byte.
/// </summary>
internal static class PeerNumbers
{
    private const int Short = 240;

    public static void Write(List<byte> into, long value)
    {
        ulong v = (ulong)value;
        if (v < Short)
        {
            into.Add((byte)v);
            return;
        }

        into.Add((byte)(v | Short));
        v = (v - Short) >> 4;
        while (v >= 128)
        {
            into.Add((byte)(v | 128));
            v = (v - 128) >> 7;
        }

        into.Add((byte)v);
    }

    /// <summary>Returns false if the number is incomplete or too long.</summary>
    public static bool Read(ref ReadOnlySpan<byte> from, out long value)
    {
        value = 0;
        if (from.IsEmpty)
        {
            return false;
        }

        ulong v = from[0];
        int i = 1;
        if (v >= Short)
        {
            int shift = 4;
            do
            {
                if (i == from.Length || shift > 60)
                {
                    return false;
                }

                v += (ulong)from[i] << shift;
                shift += 7;
            }
            while (from[i++] >= 128);
        }

        from = from[i..];
        value = (long)v;
        return true;
    }
}
