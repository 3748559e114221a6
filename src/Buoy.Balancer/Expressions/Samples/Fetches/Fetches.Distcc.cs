using System.Buffers.Text;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>
/// Fetches on distcc's messages (manual 7.3.5). They consist of tokens of four letters and a number in eight
/// hexadecimal digits. Some tokens are followed by a body of that many bytes.
/// </summary>
internal static unsafe class DistccFetches
{
    private const int TokenSize = 4;
    private const int HeadSize = 12;

    /// <summary>Tokens whose number is the length of what follows.</summary>
    private static readonly string[] WithBody =
        ["ARGV", "DOTI", "DOTO", "SERR", "SOUT", "CDIR", "NAME", "LINK", "FILE", "DOTD"];

    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("distcc_param", "string[,integer]", SampleType.Sint, SampleSource.EitherBuffer,
            (SampleScope c, SampleArguments a, ref Sample s) => Find(c, a, body: false, ref s), Check),
        new("distcc_body", "string[,integer]", SampleType.Bin, SampleSource.EitherBuffer,
            (SampleScope c, SampleArguments a, ref Sample s) => Find(c, a, body: true, ref s), Check),
    ];

    private static string? Check(SampleArguments arguments, SampleContext context)
    {
        if (arguments[0]?.Length == TokenSize)
        {
            return null;
        }

        return "a distcc token has four letters, such as ARGV";
    }

    private static bool Find(SampleScope scope, SampleArguments arguments, bool body, ref Sample sample)
    {
        byte* data = scope.IsResponse ? scope.ResponseBytes : scope.RequestBytes;
        int buffered = scope.IsResponse ? scope.ResponseLength : scope.RequestLength;
        int length = data == null ? 0 : buffered;
        long wanted = arguments.Integer(1, 0);
        int seen = 0;
        for (int at = 0; at + HeadSize <= length;)
        {
            var token = new ReadOnlySpan<byte>(data + at, TokenSize);
            if (!Utf8Parser.TryParse(new ReadOnlySpan<byte>(data + at + TokenSize, 8), out uint number, out int used,
                'x') || used != 8)
            {
                return false;
            }

            at += HeadSize;
            uint size = WithBody.Contains(ByteText.Of(token)) ? number : 0;
            if (token.SequenceEqual(arguments[0]!.Bytes) && (wanted == 0 || ++seen == wanted))
            {
                if (!body)
                {
                    sample.SetInteger(number);
                    return true;
                }

                if (at + (long)size > length)
                {
                    break;
                }

                sample.SetText(data + at, (int)size, SampleType.Bin);
                return true;
            }

            if (at + (long)size > length)
            {
                break;
            }

            at += (int)size;
        }

        if (scope.AwaitsBytes)
        {
            sample.Flags |= SampleFlags.MayChange;
        }

        return false;
    }
}
