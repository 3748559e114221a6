using System.Diagnostics;
using System.Text;
using Buoy.Tests;

namespace Buoy.Cib.Tests;

/// <summary>Files as Pacemaker and its users write them.</summary>
public sealed class FileTests
{
    [Theory]
    [InlineData("<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>", "iso-8859-1", false)]
    [InlineData("<?xml version='1.0' encoding='utf-8'?>", "utf-8", false)]
    [InlineData("", "utf-8", false)]
    [InlineData("<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>", "utf-8", true)]
    [InlineData("<?xml version=\"1.0\"?>", "utf-16", true)]
    public void Decode_HeedsTheEncodingThatIsNamed(string declaration, string encoding, bool mark)
    {
        string text = declaration + "<cib description=\"Größe\"/>";
        Encoding e = Encoding.GetEncoding(encoding);
        Assert.Equal(text, CibFile.Decode([.. mark ? e.GetPreamble() : [], .. e.GetBytes(text)]));
    }

    [Fact]
    public void Decode_OfAnUnknownEncoding_NamesIt() => Assert.Contains("x-none",
        Assert.Throws<InvalidDataException>(
            () => CibFile.Decode("<?xml version=\"1.0\" encoding=\"x-none\"?><a/>"u8.ToArray()))
            .Message);

    /// <summary>Several blocks, long runs and noise, as bzip2 itself packs them.</summary>
    [Theory]
    [InlineData(1, "-1")]
    [InlineData(60_000, "-9")]
    [InlineData(1_300_000, "-1")]
    [InlineData(1_300_000, "-9")]
    public void Decompress_GivesWhatBzip2Packed(int size, string level)
    {
        SharedData.RequireProgram("bzip2");
        byte[] data = new byte[size];
        new Random(size).NextBytes(data.AsSpan(size / 3, size / 3));
        for (int i = size * 2 / 3; i < size; i++)
        {
            data[i] = (byte)"<nvpair id=\"x\"/>"[i % 16];
        }

        byte[] packed = Pack(data, level);
        Assert.Equal(data, Bzip2.Decompress(packed));
        Assert.Equal([.. data, .. data], Bzip2.Decompress([.. packed, .. packed]));
        Assert.Throws<InvalidDataException>(() => Bzip2.Decompress(packed[..^5]));
        packed[packed.Length / 2] ^= 0x10;
        Assert.Throws<InvalidDataException>(() => Bzip2.Decompress(packed));
    }

    private static byte[] Pack(byte[] data, string level)
    {
        string file = Path.GetTempFileName();
        File.WriteAllBytes(file, data);
        using Process p = Process.Start("bzip2", [level, "-f", file]);
        p.WaitForExit();
        byte[] packed = File.ReadAllBytes(file + ".bz2");
        File.Delete(file + ".bz2");
        return packed;
    }
}
