using System.Formats.Asn1;
using System.Security.Cryptography;

namespace Buoy.Tls;

/// <summary>One part of a distinguished name.</summary>
/// <param name="Type">Its short name (CN, O, emailAddress …), or its object identifier.</param>
/// <param name="Value">The text as UTF-8, with each byte stored in one Latin-1 character.</param>
public readonly record struct NamePart(string Type, string Value);

/// <summary>The fields of a certificate, parsed from its DER form.</summary>
public sealed class CertificateInfo
{
    private const string SubjectAlternativeName = "2.5.29.17", BasicConstraints = "2.5.29.19";
    private const string TransparencyTimestamps = "1.3.6.1.4.1.11129.2.4.2";

    private static readonly Dictionary<string, string> ShortNames = new()
    {
        ["2.5.4.3"] = "CN", ["2.5.4.4"] = "SN", ["2.5.4.5"] = "serialNumber", ["2.5.4.6"] = "C", ["2.5.4.7"] = "L",
        ["2.5.4.8"] = "ST", ["2.5.4.9"] = "street", ["2.5.4.10"] = "O", ["2.5.4.11"] = "OU", ["2.5.4.12"] = "title",
        ["2.5.4.17"] = "postalCode", ["2.5.4.41"] = "name", ["2.5.4.42"] = "GN", ["2.5.4.43"] = "initials",
        ["2.5.4.46"] = "dnQualifier", ["2.5.4.97"] = "organizationIdentifier",
        ["1.2.840.113549.1.9.1"] = "emailAddress", ["0.9.2342.19200300.100.1.25"] = "DC",
        ["0.9.2342.19200300.100.1.1"] = "UID",
    };

    /// <summary>Algorithms by the names that OpenSSL prints.</summary>
    private static readonly Dictionary<string, string> Algorithms = new()
    {
        ["1.2.840.113549.1.1.1"] = "rsaEncryption", ["1.2.840.113549.1.1.4"] = "RSA-MD5",
        ["1.2.840.113549.1.1.5"] = "RSA-SHA1", ["1.2.840.113549.1.1.10"] = "RSASSA-PSS",
        ["1.2.840.113549.1.1.11"] = "RSA-SHA256", ["1.2.840.113549.1.1.12"] = "RSA-SHA384",
        ["1.2.840.113549.1.1.13"] = "RSA-SHA512", ["1.2.840.10045.2.1"] = "id-ecPublicKey",
        ["1.2.840.10045.4.1"] = "ecdsa-with-SHA1", ["1.2.840.10045.4.3.2"] = "ecdsa-with-SHA256",
        ["1.2.840.10045.4.3.3"] = "ecdsa-with-SHA384", ["1.2.840.10045.4.3.4"] = "ecdsa-with-SHA512",
        ["1.3.101.112"] = "ED25519", ["1.3.101.113"] = "ED448", ["1.2.840.10040.4.1"] = "dsaEncryption",
        ["2.16.840.1.101.3.4.3.2"] = "dsa_with_SHA256",
    };

    private CertificateInfo(byte[] der)
    {
        Der = der;
        var all = new AsnReader(der, AsnEncodingRules.BER).ReadSequence();
        var body = all.ReadSequence();
        Version = 1;
        var context = new Asn1Tag(TagClass.ContextSpecific, 0);
        if (body.PeekTag().HasSameClassAndValue(context))
        {
            Version = (int)body.ReadSequence(new Asn1Tag(TagClass.ContextSpecific, 0, true)).ReadInteger() + 1;
        }

        var serial = body.ReadIntegerBytes();
        Serial = serial[(serial.Length > 1 && serial.Span[0] == 0 ? 1 : 0)..].ToArray();
        SignatureAlgorithm = Algorithm(body.ReadSequence());
        Issuer = Name(body.ReadSequence());
        var validity = body.ReadSequence();
        (NotBefore, NotBeforeText) = Time(validity);
        (NotAfter, NotAfterText) = Time(validity);
        Subject = Name(body.ReadSequence());
        KeyAlgorithm = Algorithm(body.ReadSequence().ReadSequence());
        DnsNames = [];
        while (body.HasData)
        {
            if (body.PeekTag() == new Asn1Tag(TagClass.ContextSpecific, 3, true))
            {
                var extensions = body.ReadSequence(new Asn1Tag(TagClass.ContextSpecific, 3, true)).ReadSequence();
                IsAuthority = MayIssue(extensions.Clone());
                IsPublic = Has(extensions.Clone(), TransparencyTimestamps);
                DnsNames = Names(extensions);
            }
            else
            {
                body.ReadEncodedValue();
            }
        }
    }

    /// <summary>The certificate itself.</summary>
    public byte[] Der { get; }

    /// <summary>The X.509 version, from 1 to 3.</summary>
    public int Version { get; }

    /// <summary>The serial number's bytes, most significant first.</summary>
    public byte[] Serial { get; }

    public string SignatureAlgorithm { get; }

    public string KeyAlgorithm { get; }

    public IReadOnlyList<NamePart> Issuer { get; }

    public IReadOnlyList<NamePart> Subject { get; }

    public DateTimeOffset NotBefore { get; }

    public DateTimeOffset NotAfter { get; }

    /// <summary>The time as it is written in the certificate, such as <c>261222065426Z</c>.</summary>
    public string NotBeforeText { get; }

    /// <inheritdoc cref="NotBeforeText"/>
    public string NotAfterText { get; }

    /// <summary>DNS names of the subject's alternative names.</summary>
    public IReadOnlyList<string> DnsNames { get; }

    /// <summary>
    /// The host names that the certificate is valid for. As in HAProxy, these are the alternative names and each common
    /// name as well.
    /// </summary>
    public IEnumerable<string> HostNames => DnsNames.Concat(Subject.Where(p => p.Type == "CN").Select(p => p.Value));

    public bool IsSelfIssued => Subject.SequenceEqual(Issuer);

    /// <summary>Whether it is listed in Certificate Transparency logs, which take only public authorities.</summary>
    public bool IsPublic { get; }

    /// <summary>Whether its basic constraints let it issue certificates.</summary>
    internal bool IsAuthority { get; }

    public byte[] Sha1 => field ??= SHA1.HashData(Der);

    /// <summary>Formats a distinguished name on one line, such as <c>/C=NL/CN=user one</c>.</summary>
    public static string OnOneLine(IEnumerable<NamePart> name) =>
        string.Concat(name.Select(p => $"/{p.Type}={p.Value}"));

    /// <summary>Parses a certificate. Returns null if the data is not a valid certificate.</summary>
    public static CertificateInfo? Read(byte[] der)
    {
        try
        {
            return new CertificateInfo(der);
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException or OverflowException)
        {
            return null;
        }
    }

    internal static string Algorithm(AsnReader sequence)
    {
        string id = sequence.ReadObjectIdentifier();
        return Algorithms.TryGetValue(id, out string? name) ? name : id;
    }

    internal static List<NamePart> Name(AsnReader sequence)
    {
        var parts = new List<NamePart>();
        while (sequence.HasData)
        {
            var set = sequence.ReadSetOf(skipSortOrderValidation: true);
            while (set.HasData)
            {
                var pair = set.ReadSequence();
                string type = pair.ReadObjectIdentifier();
                AsnDecoder.ReadEncodedValue(
                    pair.PeekEncodedValue().Span, AsnEncodingRules.BER, out int at, out int length, out _);
                parts.Add(new NamePart(
                    ShortNames.TryGetValue(type, out string? name) ? name : type,
                    string.Create(length, pair.PeekEncodedValue().Slice(at, length), static (into, bytes) =>
                    {
                        for (int i = 0; i < into.Length; i++)
                        {
                            into[i] = (char)bytes.Span[i];
                        }
                    })));
            }
        }

        return parts;
    }

    internal static (DateTimeOffset, string) Time(AsnReader validity)
    {
        AsnDecoder.ReadEncodedValue(
            validity.PeekEncodedValue().Span, AsnEncodingRules.BER, out int at, out int length, out _);
        string text = System.Text.Encoding.ASCII.GetString(validity.PeekEncodedValue().Span.Slice(at, length));

        // The text has two digits of the year, also after 2049 (configuration manual 7.3.4, ssl_c_notafter).
        if (validity.PeekTag().HasSameClassAndValue(Asn1Tag.UtcTime))
        {
            return (validity.ReadUtcTime(), text);
        }

        return (validity.ReadGeneralizedTime(), text[2..]);
    }

    private static bool Has(AsnReader extensions, string id)
    {
        while (extensions.HasData)
        {
            if (extensions.ReadSequence().ReadObjectIdentifier() == id)
            {
                return true;
            }
        }

        return false;
    }

    private static bool MayIssue(AsnReader extensions)
    {
        while (extensions.HasData)
        {
            var extension = extensions.ReadSequence();
            if (extension.ReadObjectIdentifier() != BasicConstraints)
            {
                continue;
            }

            if (extension.PeekTag().HasSameClassAndValue(Asn1Tag.Boolean))
            {
                _ = extension.ReadBoolean();
            }

            // A sequence that begins with TRUE. A malformed value must not make the certificate unreadable.
            return extension.ReadOctetString() is [0x30, _, 1, 1, not 0, ..];
        }

        return false;
    }

    private static List<string> Names(AsnReader extensions)
    {
        const int Dns = 2;
        var names = new List<string>();
        while (extensions.HasData)
        {
            var extension = extensions.ReadSequence();
            if (extension.ReadObjectIdentifier() != SubjectAlternativeName)
            {
                continue;
            }

            if (extension.PeekTag().HasSameClassAndValue(Asn1Tag.Boolean))
            {
                _ = extension.ReadBoolean();
            }

            var list = new AsnReader(extension.ReadOctetString(), AsnEncodingRules.BER).ReadSequence();
            while (list.HasData)
            {
                var tag = list.PeekTag();
                if (tag.HasSameClassAndValue(new Asn1Tag(TagClass.ContextSpecific, Dns)))
                {
                    names.Add(list.ReadCharacterString(UniversalTagNumber.IA5String, tag));
                }
                else
                {
                    list.ReadEncodedValue();
                }
            }
        }

        return names;
    }
}
