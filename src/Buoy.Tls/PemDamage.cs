using System.Buffers;
using System.Buffers.Text;
using System.Formats.Asn1;
using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Tls;

/// <summary>
/// The first damage in a PEM text (RFC 7468). OpenSSL reports no line number, and silently skips a block whose first
/// line is lost. Text between the blocks does not count as damage.
/// </summary>
public sealed record PemDamage(int Line, string Cause)
{
    private static readonly SearchValues<byte> Base64Text =
        SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/= \t\r\n"u8);

    private static byte LastVisible
    {
        get
        {
            if (RuntimeInformation.ProcessArchitecture == Architecture.X64)
            {
                return (byte)0x7f;
            }

            return byte.MaxValue;
        }
    }

    private static ReadOnlySpan<byte> Begin => "-----BEGIN "u8;

    private static ReadOnlySpan<byte> End => "-----END "u8;

    /// <summary>Returns the first damage, or null if the text is intact.</summary>
    /// <param name="wasRejected">
    /// True if OpenSSL has rejected the text. Each block is then decoded again, which is slow.
    /// </param>
    public static PemDamage? Find(ReadOnlySpan<byte> pem, bool wasRejected)
    {
        Block? open = null;
        int number = 0;
        bool isCommentedOut = false, followsEnd = false;
        foreach (var range in pem.Split((byte)'\n'))
        {
            number++;
            var line = WithoutInvisibleEnd(pem[range].TrimStart(Encoding.UTF8.Preamble));
            bool repeatsEnd = followsEnd && line.IndexOf(Begin) < 0;
            followsEnd = line.StartsWith(End) || (line.IsEmpty && followsEnd);
            if (open is not null && line.StartsWith(End))
            {
                var damage = OfEndLine(open, line, number) ?? OfBody(open, pem[open.Body..range.Start], wasRejected)
                    ?? (wasRejected ? OfContent(open, pem[open.Start..range.End]) : null);
                if (damage is not null)
                {
                    return damage;
                }

                open = null;
            }
            else if (open is not null && line.IndexOf(Begin) >= 0)
            {
                return CutOff(open);
            }
            else if (line.StartsWith(Begin))
            {
                if (!line.EndsWith("-----"u8) || line.IndexOf(End) >= 0)
                {
                    return new(number, "expected a newline after five dashes at the end of the BEGIN line");
                }

                open = new(Encoding.ASCII.GetString(line[Begin.Length..^5]), number, range.Start, range.End);
                isCommentedOut = false;
            }
            else if (line.StartsWith(End) && !isCommentedOut && !repeatsEnd)
            {
                return new(number, "this END line has no BEGIN line");
            }
            else if (line.IndexOf("-----"u8) >= 0)
            {
                isCommentedOut = line.TrimStart("# \t"u8).StartsWith(Begin) && line.Contains((byte)'#');
            }
        }

        return open is null ? null : CutOff(open);
    }

    public string Describe(string file) => $"'{file}' is damaged at line {Line}: {Cause}";

    /// <summary>
    /// Trims invisible bytes from the end of a line, as OpenSSL does, such as a non-breaking space from a mail. OpenSSL
    /// keeps bytes beyond ASCII on platforms where C's char is unsigned.
    /// </summary>
    private static ReadOnlySpan<byte> WithoutInvisibleEnd(ReadOnlySpan<byte> line) =>
        line[..(line.LastIndexOfAnyInRange((byte)'!', LastVisible) + 1)];

    private static byte[] WithoutInvisibleEnds(ReadOnlySpan<byte> text)
    {
        byte[] blanked = text.ToArray();
        foreach (var range in text.Split((byte)'\n'))
        {
            blanked.AsSpan(range)[WithoutInvisibleEnd(text[range]).Length..].Fill((byte)' ');
        }

        return blanked;
    }

    private static PemDamage CutOff(Block block) => block.Damage("is cut off: it has no END line");

    private static PemDamage? OfEndLine(Block block, ReadOnlySpan<byte> line, int number)
    {
        string expected = $"-----END {block.Label}-----", found = Encoding.ASCII.GetString(line);
        if (found == expected)
        {
            return null;
        }

        bool hasTrailingText = found.StartsWith(expected, StringComparison.Ordinal);
        return new(number, hasTrailingText ? $"a newline is missing after {expected}" : $"expected {expected}");
    }

    /// <param name="body">The block's text, starting at the newline of its BEGIN line.</param>
    private static PemDamage? OfBody(Block block, ReadOnlySpan<byte> body, bool wasRejected)
    {
        bool hasHeaders = body.IndexOf("Proc-Type:"u8) >= 0;
        if (!block.HoldsDer || hasHeaders)
        {
            return null;
        }

        if (body.ContainsAnyExcept(Base64Text))
        {
            body = WithoutInvisibleEnds(body);
        }

        int wrong = body.IndexOfAnyExcept(Base64Text);
        if (wrong >= 0)
        {
            return new(block.Line + body[..wrong].Count((byte)'\n'),
                $"found the byte 0x{body[wrong]:x2}, expected base64");
        }

        if (wasRejected)
        {
            int empty = Math.Max(body[1..].IndexOf("\n\n"u8), body[1..].IndexOf("\n\r\n"u8));
            if (empty >= 0)
            {
                return new(block.Line + body[..(empty + 2)].Count((byte)'\n'), "found an empty line, expected base64");
            }
        }

        if (IsComplete(body))
        {
            return null;
        }

        return block.Damage("is incomplete: a line or a character is missing");
    }

    /// <summary>Returns whether the decoded data has as many bytes as its ASN.1 header announces.</summary>
    private static bool IsComplete(ReadOnlySpan<byte> base64)
    {
        byte[] der = new byte[base64.Length];
        if (Base64.DecodeFromUtf8(base64, der, out _, out int length) != OperationStatus.Done)
        {
            return false;
        }

        try
        {
            _ = AsnDecoder.ReadEncodedValue(der.AsSpan(0, length), AsnEncodingRules.BER, out _, out _, out _);
            return true;
        }
        catch (AsnContentException)
        {
            return false;
        }
    }

    private static PemDamage? OfContent(Block block, ReadOnlySpan<byte> text)
    {
        if (block.IsCertificateOrList && !TrustStore.IsWhole(text.ToArray()))
        {
            return block.Damage("cannot be decoded");
        }

        return null;
    }

    private sealed record Block(string Label, int Line, Index Start, Index Body)
    {
        public bool IsCertificateOrList =>
            Label is "CERTIFICATE" or "TRUSTED CERTIFICATE" or "X509 CERTIFICATE" or "X509 CRL";

        public bool HoldsDer => IsCertificateOrList || Label is "PRIVATE KEY" or "RSA PRIVATE KEY" or "EC PRIVATE KEY"
            or "DSA PRIVATE KEY" or "PUBLIC KEY" or "RSA PUBLIC KEY" or "DH PARAMETERS" or "EC PARAMETERS";

        public PemDamage Damage(string what) => new(Line, $"the {Label} that begins there {what}");
    }
}
