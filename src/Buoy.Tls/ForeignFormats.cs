using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Buoy.Linux.Processes;

namespace Buoy.Tls;

/// <summary>Names the format of a file that should have been in PEM, and the command that converts it.</summary>
public static class ForeignFormats
{
    /// <summary>Returns null if the content has no format that is known here.</summary>
    public static string? Describe(string file, ReadOnlySpan<byte> content)
    {
        string name = ShellWord.Quote(file);
        var (format, command) = content.IndexOf("-----BEGIN "u8) < 0 ? OfBinary(content, name) : OfText(content, name);
        if (format is not null)
        {
            return $"'{file}' is {format}, expected PEM ({command} prints that)";
        }

        if (content.IndexOf("CERTIFICATE REQUEST-----"u8) >= 0 && content.IndexOf("BEGIN CERTIFICATE-----"u8) < 0)
        {
            return $"'{file}' is a signing request (CSR), expected the certificate that the authority has issued";
        }

        return null;
    }

    private static (string? Format, string? Command) OfText(ReadOnlySpan<byte> content, string name)
    {
        if (content.IndexOf("-----BEGIN PKCS7"u8) >= 0)
        {
            return ("PKCS #7 (P7B)", $"openssl pkcs7 -print_certs -in {name}");
        }

        if (content.Contains((byte)'\r') && !content.Contains((byte)'\n'))
        {
            return ("a text whose lines end with a lone CR", $@"tr '\r' '\n' <{name}");
        }

        foreach (var range in content.Split((byte)'\n'))
        {
            var line = content[range];
            if (line is [(byte)' ' or (byte)'\t', ..] && line.TrimStart(" \t"u8).StartsWith("-----BEGIN "u8))
            {
                return ("indented", $"sed 's/^[[:space:]]*//' {name}");
            }
        }

        return default;
    }

    private static (string? Format, string? Command) OfBinary(ReadOnlySpan<byte> content, string name)
    {
        const byte Sequence = 0x30;
        if (content is not [Sequence, ..])
        {
            return default;
        }

        return ContentType(content) switch
        {
            X509ContentType.Cert => ("a certificate in DER", $"openssl x509 -inform DER -in {name}"),
            X509ContentType.Pkcs12 => ("PKCS #12 (PFX)", $"openssl pkcs12 -noenc -in {name}"),
            X509ContentType.Pkcs7 => ("PKCS #7 (P7B) in DER", $"openssl pkcs7 -inform DER -print_certs -in {name}"),
            _ when !System.Text.Ascii.IsValid(content) => ("perhaps a key in DER", $"openssl pkey -in {name}"),
            _ => default,
        };
    }

    private static X509ContentType ContentType(ReadOnlySpan<byte> content)
    {
        try
        {
            return X509Certificate2.GetCertContentType(content);
        }
        catch (CryptographicException)
        {
            return X509ContentType.Unknown;
        }
    }
}
