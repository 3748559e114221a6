using ICSharpCode.SharpZipLib;
using ICSharpCode.SharpZipLib.BZip2;

namespace Buoy.Cib;

/// <summary>Reads files that are compressed with bzip2, such as Pacemaker's saved scheduler inputs.</summary>
public static class Bzip2
{
    public static bool Is(ReadOnlySpan<byte> data) => data.StartsWith("BZh"u8);

    /// <summary>Decompresses one or several concatenated streams. Throws <see cref="InvalidDataException"/>.</summary>
    public static byte[] Decompress(byte[] data)
    {
        using var packed = new MemoryStream(data);
        using var plain = new MemoryStream();
        try
        {
            while (packed.Position < packed.Length)
            {
                using var stream = new BZip2InputStream(packed) { IsStreamOwner = false };
                CibFile.Copy(stream, plain);
            }
        }
        catch (Exception e) when (e is SharpZipBaseException or IOException or IndexOutOfRangeException)
        {
            throw new InvalidDataException($"damaged bzip2 data: {e.Message}", e);
        }

        return plain.ToArray();
    }
}
