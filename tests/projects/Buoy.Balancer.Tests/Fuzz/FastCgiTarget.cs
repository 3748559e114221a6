using System.Text;
using Buoy.Balancer.Language;
using Buoy.Http.FastCgi;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>An application's records give one response however they are cut, and no path leaves the root.</summary>
internal sealed class FastCgiTarget : IFuzzTarget
{
    private static readonly string[] Pieces =
    [
        "Status: 404\n", "Status: 103 Early\r\n", "Status: 204\n", "Location: /a\r\n", "Content-Length: 3\r\n", "\n",
        "Transfer-Encoding: chunked\r\n", "\r\n", "abc", "/..", "/%2e", "%2f",
    ];

    public static byte[] Record(RecordType type, string content)
    {
        var bytes = new ByteQueue();
        FastCgiRecords.Write(bytes, type, ByteText.Bytes(content));
        return bytes.Bytes.ToArray();
    }

    public IEnumerable<byte[]> Examples() => Pieces.Select(static piece => (byte[])[
        .. Record(RecordType.Output, piece + "A: b\n\nab"), .. Record(RecordType.Errors, "warning"),
        .. Record(RecordType.Output, "c"), .. Record(RecordType.EndRequest, new('\0', 8))])
        .Append("/a/%2e%2e/../b/./c%20d"u8.ToArray());

    public byte[] Grow(byte[] input, Random random) => Pieces[random.Next(Pieces.Length)] is var piece
        && input is [(byte)'/', ..]
            ? [.. input, .. ByteText.Bytes(piece)] : [.. Record(RecordType.Output, piece), .. input];

    public void Check(byte[] input)
    {
        var (whole, cut) = (Read(input, 1 << 20), Read(input, 1 + (input.Length % 5)));
        Assert.Equal(whole, cut);
        Assert.True(whole is not (_, IsComplete: true)
            || whole.Value.Text.StartsWith("HTTP/1.1 ", StringComparison.Ordinal));
        byte[] path = new byte[input.Length];
        if (CgiPath.Decode(Guarded.Next(input), path) is >= 0 and var length)
        {
            Assert.DoesNotMatch(@"^[^/]|/\.\.?(/|\z)|[\0\r\n]", ByteText.Of(path.AsSpan(0, length)));
        }
    }

    private static (string Text, bool IsComplete)? Read(byte[] input, int step)
    {
        var (response, text) = (new FastCgiResponse(200, static _ => "Reason", null), new StringBuilder());
        response.Begin(isHead: input.Length % 7 == 0, takesChunks: false);
        foreach (byte[] piece in input.Chunk(step))
        {
            response.Read(Guarded.Next(piece));
            text.Append(ByteText.Of(response.Output));
            response.Skip(response.Output.Length);
        }

        return response.HasFailed ? null : (text.ToString(), response.IsComplete);
    }
}
