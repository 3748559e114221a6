using System.Buffers.Binary;
using System.Globalization;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary><c>fc_pp_tlv</c>: any TLV of the client's PROXY header, such as a cloud provider's endpoint id.</summary>
internal static class ProxyTlvFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("fc_pp_tlv", "string", SampleType.Str, SampleSource.ClientConnection, Next, Check) { FollowsStream = true },
    ];

    private static string? Check(SampleArguments arguments, SampleContext context)
    {
        string text = arguments[0]?.Text ?? "";
        int type = text switch
        {
            "ALPN" => 1, "AUTHORITY" => 2, "CRC32" or "CRC32C" => 3, "NOOP" => 4, "UNIQUE_ID" => 5, "SSL" => 0x20,
            "SSL_VERSION" => 0x21, "SSL_CN" => 0x22, "SSL_CIPHER" => 0x23, "SSL_SIG_ALG" => 0x24, "SSL_KEY_ALG" => 0x25,
            "NETNS" => 0x30,
            ['0', 'x', .. var hex] => byte.TryParse(hex, NumberStyles.HexNumber, null, out byte n) ? n : -1,
            _ => byte.TryParse(text, out byte n) ? n : -1,
        };
        arguments.Data = type;
        if (type < 0)
        {
            return $"expects a number from 0 to 255 or a name such as AUTHORITY, got '{text}'";
        }

        return null;
    }

    private static bool Next(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        ReadOnlySpan<byte> all = scope.Stream?.ProxyValues;
        for (int at = (int)sample.Cursor, end; at + 3 <= all.Length; at = end)
        {
            end = Math.Min(all.Length, at + 3 + BinaryPrimitives.ReadUInt16BigEndian(all[(at + 1)..]));
            if (all[at] == (int)arguments.Data!)
            {
                sample.Cursor = end;
                sample.Flags |= SampleFlags.NotLast;
                return sample.SetCopy(scope, all[(at + 3)..end]);
            }
        }

        return false;
    }
}
