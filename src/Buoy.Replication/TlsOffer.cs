namespace Buoy.Replication;

/// <summary>What a certificate's file has of its issuer. Released values never change.</summary>
public enum ChainKind : byte
{
    Missing,
    SelfSigned,
    Root,
    Intermediate,
}

/// <summary>A certificate as the clients of one listener get it. Its times are seconds since 1970.</summary>
/// <param name="Names">The names that select the certificate and for which it is valid, in lower case.</param>
/// <param name="IsManaged">ACME replaces it, so it may be a placeholder.</param>
public sealed record OfferedCertificate(
    string File, IReadOnlyList<string> Names, long NotBefore, long NotAfter, string Issuer, ChainKind Chain,
    bool IsManaged)
{
    /// <summary>Why a client has refused it in a handshake. Only the check of a changed file makes one.</summary>
    public string Refusal { get; init; } = "";

    /// <summary>The issuer at which its chain ended in that handshake, if this machine does not trust it.</summary>
    public string UnknownIssuer { get; init; } = "";
}

/// <summary>The certificates of one bind line. An apply compares the running ones with those of its files.</summary>
/// <param name="Ports">0 stands for a socket without a port.</param>
public sealed record TlsOffer(IReadOnlyList<int> Ports, IReadOnlyList<OfferedCertificate> Certificates)
{
    /// <summary>
    /// The environment variable that names the file in which the configuration check before a start lists the
    /// certificates. Thousands of them would not fit into its output.
    /// </summary>
    public const string Variable = "BUOY_CERTIFICATE_LIST";

    private const string Prefix = "certificates:";

    /// <summary>Encodes the content of that file as one more line of the check's result.</summary>
    public static string LineOf(byte[] listed) => Prefix + Convert.ToBase64String(listed);

    /// <summary>Returns the list of certificates in the lines of a check's result, or null if there is none.</summary>
    public static byte[]? ListedIn(IEnumerable<string> lines)
    {
        if (lines.LastOrDefault(static l => l.StartsWith(Prefix, StringComparison.Ordinal)) is { } line
            && System.Buffers.Text.Base64.IsValid(line.AsSpan(Prefix.Length)))
        {
            return Convert.FromBase64String(line[Prefix.Length..]);
        }

        return null;
    }

    /// <summary>Returns whether a name is in a set, either itself or through a wildcard for one label.</summary>
    public static bool Covers(IReadOnlySet<string> names, string name)
    {
        if (names.Contains(name))
        {
            return true;
        }

        int dot = name.IndexOf('.');
        return dot > 0 && names.Contains($"*{name[dot..]}");
    }

    public static List<TlsOffer> Read(byte[] bytes)
    {
        using var r = new BinaryReader(new MemoryStream(bytes));
        var offers = List(() => new TlsOffer(List(r.ReadInt32), List(() => new OfferedCertificate(r.ReadString(),
            List(r.ReadString), r.ReadInt64(), r.ReadInt64(), r.ReadString(), (ChainKind)r.ReadByte(),
            r.ReadBoolean()))));
        if (r.BaseStream.Position == bytes.Length)
        {
            return offers;
        }

        return offers.ConvertAll(offer => offer with { Certificates = [.. offer.Certificates.Select(WithVerdict)] });

        OfferedCertificate WithVerdict(OfferedCertificate c) =>
            c with { Refusal = r.ReadString(), UnknownIssuer = r.ReadString() };

        List<T> List<T>(Func<T> read) => [.. Enumerable.Range(0, r.ReadInt32()).Select(_ => read())];
    }

    public static byte[] Write(IReadOnlyList<TlsOffer> offers)
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        List(offers, offer =>
        {
            List(offer.Ports, w.Write);
            List(offer.Certificates, certificate =>
            {
                w.Write(certificate.File);
                List(certificate.Names, w.Write);
                w.Write(certificate.NotBefore);
                w.Write(certificate.NotAfter);
                w.Write(certificate.Issuer);
                w.Write((byte)certificate.Chain);
                w.Write(certificate.IsManaged);
            });
        });

        // The handshakes' results follow the list, which stays as a running balancer of any release reports it.
        var all = offers.SelectMany(static offer => offer.Certificates).ToList();
        foreach (var certificate in all.Exists(static c => c.Refusal + c.UnknownIssuer != "") ? all : [])
        {
            w.Write(certificate.Refusal);
            w.Write(certificate.UnknownIssuer);
        }

        return bytes.ToArray();

        void List<T>(IReadOnlyList<T> items, Action<T> write)
        {
            w.Write(items.Count);
            items.ToList().ForEach(write);
        }
    }
}
