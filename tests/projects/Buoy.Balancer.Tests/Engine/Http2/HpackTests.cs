using Buoy.Http.Http2;
using CsCheck;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>Field blocks: the examples of RFC 7541, whatever an encoder may write, and damage.</summary>
public sealed class HpackTests
{
    /// <summary>Appendix C.2 to C.6: blocks that one connection sends, with the table's size after each.</summary>
    [Theory]
    [InlineData(4096, "400a637573746f6d2d6b65790d637573746f6d2d686561646572", "custom-key: custom-header", 55)]
    [InlineData(4096, "040c2f73616d706c652f70617468", ":path: /sample/path", 0)]
    [InlineData(4096, "100870617373776f726406736563726574", "password: secret", 0)]
    [InlineData(4096, "82", ":method: GET", 0)]
    [InlineData(
        4096,
        "828684410f7777772e6578616d706c652e636f6d|828684be58086e6f2d6361636865"
        + "|828785bf400a637573746f6d2d6b65790c637573746f6d2d76616c7565",
        ":method: GET|:scheme: https|:path: /index.html|:authority: www.example.com|custom-key: custom-value", 164)]
    [InlineData(
        4096,
        "828684418cf1e3c2e5f23a6ba0ab90f4ff|828684be5886a8eb10649cbf"
        + "|828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf",
        ":method: GET|:scheme: https|:path: /index.html|:authority: www.example.com|custom-key: custom-value", 164)]
    [InlineData(
        256,
        "4803333032580770726976617465611d4d6f6e2c203231204f637420323031332032303a31333a323120474d546e17687474"
        + "70733a2f2f7777772e6578616d706c652e636f6d|4803333037c1c0bf"
        + "|88c1611d4d6f6e2c203231204f637420323031332032303a31333a323220474d54c05a04677a69707738666f6f3d4153444a"
        + "4b48514b425a584f5157454f50495541585157454f49553b206d61782d6167653d333630303b2076657273696f6e3d31",
        LastAnswer, 215)]
    [InlineData(
        256,
        "488264025885aec3771a4b6196d07abe941054d444a8200595040b8166e082a62d1bff6e919d29ad171863c78f0b97c8e9ae82"
        + "ae43d3|4883640effc1c0bf"
        + "|88c16196d07abe941054d444a8200595040b8166e084a62d1bffc05a839bd9ab77ad94e7821dd7f2e6c7b335dfdfcd5b3960"
        + "d5af27087f3672c1ab270fb5291f9587316065c003ed4ee5b1063d5007",
        LastAnswer, 215)]
    public void Blocks_OfTheStandard_AreRead(int tableSize, string blocks, string last, int size)
    {
        var decoder = new HpackDecoder();
        decoder.Table.SetMaxSize(tableSize);
        string? read = null;
        foreach (string block in blocks.Split('|'))
        {
            read = Read(decoder, Convert.FromHexString(block));
        }

        Assert.Equal(last, read);
        Assert.Equal(size, decoder.Table.Size);
    }

    private const string LastAnswer =
        ":status: 200|cache-control: private|date: Mon, 21 Oct 2013 20:13:22 GMT|location: https://www.example.com"
        + "|content-encoding: gzip|set-cookie: foo=ASDJKHQKBZXOQWEOPIUAXQWEOIU; max-age=3600; version=1";

    /// <summary>Null where the block is broken.</summary>
    internal static string? Read(HpackDecoder decoder, ReadOnlySpan<byte> block)
    {
        byte[] scratch = new byte[(block.Length * 13 / 8) + HpackTable.SizeLimit];
        var fields = new List<string>();
        decoder.Begin();
        while (true)
        {
            switch (decoder.Next(ref block, scratch, out var name, out var value))
            {
                case HpackResult.Field:
                    fields.Add($"{HpackWriter.Latin(name)}: {HpackWriter.Latin(value)}");
                    break;
                case HpackResult.End:
                    return string.Join('|', fields);
                default:
                    return null;
            }
        }
    }

    private static readonly string[] Names = [":path", "cookie", "x-a", "x-b", "accept", "x-long-name-of-a-field"];

    private static readonly Gen<(string Name, string Value, FieldForm Form, bool Packed)> Field = Gen.Select(
        Gen.Int[0, Names.Length - 1].Select(i => Names[i]),
        Gen.OneOf(Gen.String[Gen.Char[' ', '~'], 0, 12], Gen.String[Gen.Char['\0', '\u00ff'], 0, 1500]),
        Gen.Enum<FieldForm>(), Gen.Bool);

    [Fact]
    public void Blocks_OfAnyEncoder_AreRead() =>
        Gen.Select(Gen.Int[-20, 4096], Field.Array[0, 12]).Array[1, 20].SampleFixed(blocks =>
        {
            var writer = new HpackWriter();
            var decoder = new HpackDecoder();
            foreach (var (size, fields) in blocks)
            {
                if (size >= 0)
                {
                    writer.SetSize(size);
                }

                foreach (var (name, value, form, packed) in fields)
                {
                    writer.Add(name, value, form, packed);
                }

                Assert.Equal(
                    string.Join('|', fields.Select(f => $"{f.Name}: {f.Value}")), Read(decoder, writer.TakeBlock()));
                Assert.Equal(writer.Size, decoder.Table.Size);
            }
        });

    [Fact]
    public void Blocks_OfOurs_AreRead() => Field.Array[0, 12].SampleFixed(fields =>
    {
        byte[] block = new byte[20_000];
        int at = 0;
        foreach (var (name, value, _, _) in fields)
        {
            at += HpackEncoder.Write(block.AsSpan(at), System.Text.Encoding.Latin1.GetBytes(name),
                System.Text.Encoding.Latin1.GetBytes(value));
        }

        Assert.Equal(
            string.Join('|', fields.Select(f => $"{f.Name}: {f.Value}")),
            Read(new HpackDecoder(), block.AsSpan(0, at)));
    });

    [Theory]
    [InlineData("200", "88")]
    [InlineData("404", "8d")]
    [InlineData("418", "0803343138")]
    public void Status_OfAnAnswer_IsWrittenShort(string status, string hex)
    {
        byte[] block = new byte[8];
        int length = HpackEncoder.WriteStatus(block, System.Text.Encoding.ASCII.GetBytes(status));
        Assert.Equal(hex, Convert.ToHexStringLower(block.AsSpan(0, length)));
    }

    /// <summary>RFC 7541: each of these is an error of decoding.</summary>
    [Theory]
    [InlineData("80", "field number 0 (6.1)")]
    [InlineData("be", "a field that the table does not have (2.3.3)")]
    [InlineData("7f00", "a name that it does not have")]
    [InlineData("8220", "a new size of the table behind a field (4.2)")]
    [InlineData("3fe21f", "a size above what we allow (6.3)")]
    [InlineData("ff8080808080", "a number without end (5.1)")]
    [InlineData("ffffffffff0f", "a number that is too large (5.1)")]
    [InlineData("ff", "half a number")]
    [InlineData("000461", "half a string")]
    [InlineData("00", "a name that is missing")]
    [InlineData("0001618100", "padding that is no part of the mark (5.2)")]
    [InlineData("000161821fff", "padding of more than seven bits (5.2)")]
    [InlineData("00016184ffffffff", "the mark itself (5.2)")]
    public void Block_ThatBreaksTheRules_IsRefused(string hex, string why) =>
        Assert.True(Read(new HpackDecoder(), Convert.FromHexString(hex)) is null, why);

    [Fact]
    public void Blocks_OfAnyBytes_EndOrAreRefused() =>
        Gen.Byte.Array[0, 300].Array[1, 5].SampleFixed(blocks =>
        {
            var decoder = new HpackDecoder();
            foreach (byte[] block in blocks)
            {
                _ = Read(decoder, block);
                Assert.InRange(decoder.Table.Size, 0, HpackTable.SizeLimit);
            }
        });

    [Fact]
    public void Strings_OfAnyBytes_ComeBackFromTheirCode() => Gen.Byte.Array[0, 400].SampleFixed(text =>
    {
        byte[] packed = HpackWriter.Pack(text);
        byte[] back = new byte[text.Length];
        Assert.Equal(text.Length, Huffman.Decode(packed, back));
        Assert.Equal(text, back);
        Assert.True(text.Length == 0 || Huffman.Decode(packed, new byte[text.Length - 1]) < 0);
    });
}
