using System.Formats.Asn1;
using System.Security.Cryptography;

namespace Buoy.Tls;

/// <summary>The fields of a certificate revocation list (RFC 5280, 5), parsed from its DER form.</summary>
public sealed class CrlInfo
{
    private CrlInfo(byte[] der, bool withEntries)
    {
        var body = new AsnReader(der, AsnEncodingRules.BER).ReadSequence().ReadSequence();
        Version = body.PeekTag().HasSameClassAndValue(Asn1Tag.Integer) ? (int)body.ReadInteger() + 1 : 1;
        SignatureAlgorithm = CertificateInfo.Algorithm(body.ReadSequence());
        Issuer = CertificateInfo.Name(body.ReadSequence());
        (MadeAt, _) = CertificateInfo.Time(body);
        if (IsTime(body))
        {
            (NextAt, _) = CertificateInfo.Time(body);
        }

        if (!withEntries || !body.HasData || !body.PeekTag().HasSameClassAndValue(Asn1Tag.Sequence))
        {
            return;
        }

        for (var list = body.ReadSequence(); list.HasData;)
        {
            var one = list.ReadSequence();
            var serial = one.ReadIntegerBytes();
            Revoked.Add((serial[(serial.Length > 1 && serial.Span[0] == 0 ? 1 : 0)..].ToArray(),
                CertificateInfo.Time(one).Item1));
        }
    }

    public int Version { get; }

    public string SignatureAlgorithm { get; }

    public IReadOnlyList<NamePart> Issuer { get; }

    public DateTimeOffset MadeAt { get; }

    /// <summary>The nextUpdate time, or null if the list has none.</summary>
    public DateTimeOffset? NextAt { get; }

    /// <summary>The serial numbers of the revoked certificates, with their revocation times.</summary>
    public List<(byte[] Serial, DateTimeOffset At)> Revoked { get; } = [];

    /// <summary>Parses a list. Returns null if the data is not a valid CRL.</summary>
    public static CrlInfo? Read(byte[] der) => Read(der, withEntries: true);

    /// <param name="withEntries">False leaves <see cref="Revoked"/> empty. A list can have a million entries.</param>
    internal static CrlInfo? Read(byte[] der, bool withEntries)
    {
        try
        {
            return new CrlInfo(der, withEntries);
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException or OverflowException)
        {
            return null;
        }
    }

    private static bool IsTime(AsnReader body) => body.HasData
        && (body.PeekTag().HasSameClassAndValue(Asn1Tag.UtcTime)
            || body.PeekTag().HasSameClassAndValue(Asn1Tag.GeneralizedTime));
}
