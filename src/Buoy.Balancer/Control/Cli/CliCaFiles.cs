using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The runtime API's commands for CA files and CRL files (management manual 9.3). Like certificates, they are staged
/// and then committed. A commit changes the listeners' verification of clients at once.
/// </summary>
/// <param name="Word">The keyword in the commands: "ca-file" or "crl-file".</param>
/// <param name="Kind">The name in messages: "CA" or "CRL".</param>
internal sealed record CliCaFiles(string Word, string Kind)
{
    public CliReply Show(CliContext c, string[] w)
    {
        var store = CliCertificates.Store(c);
        var pending = Pending(store);
        var s = new StringBuilder();
        if (w.Length < 4)
        {
            if (pending is { } one)
            {
                s.Append("# transaction\n*").Append(Line(one.Path, [one.Pem]));
            }

            s.Append("# filename\n");
            foreach (string path in Paths(c).Order(StringComparer.Ordinal))
            {
                s.Append(Line(path, store.Authorities(path)));
            }

            return new CliReply(s.ToString());
        }

        string[] name = w[3].Split(':');
        bool prepared = pending is { } other && name[0] == "*" + other.Path;
        if (!prepared && !Paths(c).Contains(name[0]))
        {
            return CliReply.Error($"Can't display the {Kind} file : Not found!");
        }

        var parts = Parts(prepared ? [pending!.Value.Pem] : store.Authorities(name[0])).ToList();
        int only = name.Length > 1 ? Units.Atoi(name[1]) : 0;
        if (parts.Count == 0)
        {
            return CliReply.Done;
        }

        s.Append("Filename: ").Append(name[0]).Append("\nStatus: ")
            .Append(prepared || Added(store).Contains(name[0]) ? "Unused" : "Used").Append('\n');
        for (int i = 0; i < parts.Count; i++)
        {
            if (only == 0 || only == i + 1)
            {
                Describe(s, parts[i], i + 1);
            }
        }

        return new CliReply(s.ToString());
    }

    public CliReply Set(CliContext c, string[] w)
    {
        if (w.Length < 4 || c.Session.Payload is not { } payload)
        {
            return CliReply.Error($"'set ssl {Word}' expects the name of a file, and its new content as a payload");
        }

        var store = CliCertificates.Store(c);
        if (!Paths(c).Contains(w[3]))
        {
            return CliReply.Error(
                $"The configuration uses no such {Kind} file, so it cannot be replaced.\nCan't update {w[3]}!");
        }

        if (Pending(store) is { } other && other.Path != w[3])
        {
            return CliReply.Error(
                $"A change of '{other.Path}' is still staged. Commit or abort it before you set '{w[3]}'.\nCan't "
                + $"update {w[3]}!");
        }

        if (!TrustStore.IsWhole(ByteText.Bytes(payload)))
        {
            return CliReply.Error($"Invalid payload\nCan't update {w[3]}!");
        }

        byte[] kept = [];
        if (w[0] == "add")
        {
            kept = Pending(store)?.Pem ?? [.. store.Authorities(w[3]).SelectMany(static pem => pem.Append((byte)'\n'))];
        }

        string done = Pending(store) is null ? "created" : "updated";
        store.Changes.PendingAuthorities[Word] = (w[3], [.. kept, .. ByteText.Bytes(payload)]);
        return CliReply.Note($"transaction {done} for {Kind} {w[3]}!");
    }

    public CliReply Commit(CliContext c, string[] w)
    {
        var store = CliCertificates.Store(c);
        if (w.Length < 4)
        {
            return CliReply.Error($"'commit ssl {Word} expects a filename");
        }

        if (Pending(store) is not { } pending || pending.Path != w[3])
        {
            return CliReply.Error($"No ongoing transaction! !\nCan't commit {w[3]}!");
        }

        store.Changes.PendingAuthorities[Word] = null;
        if (store.ReplaceAuthorities(w[3], pending.Pem, out int users) is { } why)
        {
            return CliReply.Error($"Committing {w[3]}\n{why}\nCan't commit {w[3]}!");
        }

        return CliReply.Note($"Committing {w[3]}{new string('.', users)}\nSuccess!");
    }

    public CliReply Abort(CliContext c, string[] w)
    {
        var store = CliCertificates.Store(c);
        if (w.Length < 4)
        {
            return CliReply.Error($"'abort ssl {Word}' expects a filename");
        }

        if (Pending(store) is not { } pending || pending.Path != w[3])
        {
            return CliReply.Error("No ongoing transaction!");
        }

        store.Changes.PendingAuthorities[Word] = null;
        return CliReply.Note($"Transaction aborted for certificate '{w[3]}'!");
    }

    public CliReply New(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error($"'new ssl {Word}' expects a filename");
        }

        if (Paths(c).Contains(w[3]))
        {
            return CliReply.Error($"{Kind} file '{w[3]}' already exists!");
        }

        var store = CliCertificates.Store(c);
        Added(store).Add(w[3]);
        store.SetAuthorities(w[3], []);
        return CliReply.Note($"New {Kind} file created '{w[3]}'!");
    }

    public CliReply Delete(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error($"'del ssl {Word}' expects a {Kind} file name");
        }

        string head = $"Can't remove the {Kind} file: {Kind} file '{w[3]}'";
        if (!Paths(c).Contains(w[3]))
        {
            return CliReply.Error($"{head} doesn't exist!\n");
        }

        var store = CliCertificates.Store(c);
        if (Named(c).Contains(w[3]))
        {
            return CliReply.Error($"{head} in use, can't be deleted!\n");
        }

        Added(store).Remove(w[3]);
        store.ForgetAuthorities(w[3]);
        return CliReply.Note($"{Kind} file '{w[3]}' deleted!");
    }

    private SortedSet<string> Added(CertificateStore store)
    {
        if (Word == "ca-file")
        {
            return store.Changes.AddedAuthorities;
        }

        return store.Changes.AddedRevocations;
    }

    private (string Path, byte[] Pem)? Pending(CertificateStore store) =>
        store.Changes.PendingAuthorities.GetValueOrDefault(Word);

    /// <summary>All files that are known.</summary>
    private HashSet<string> Paths(CliContext c) => [.. Named(c), .. Added(CliCertificates.Store(c))];

    /// <summary>Returns the files that the configuration or a crt-list refers to.</summary>
    private HashSet<string> Named(CliContext c)
    {
        var config = c.Plane.State.Config;
        var settings = config.Certificates.Listeners
            .SelectMany(static e => e.Entries).Select(static e => e.Settings).ToList();
        if (Word == "ca-file")
        {
            return [.. settings.SelectMany(static s => (string?[])[s.Authorities, s.UntoldAuthorities])
                .Concat(config.Certificates.Clients.Select(static s => s.Authorities)).OfType<string>()];
        }

        return [.. settings.Select(static s => s.Revocations)
            .Concat(config.Certificates.Clients.Select(static s => s.Revocations)).OfType<string>()];
    }

    private string Line(string path, IReadOnlyList<byte[]> texts)
    {
        if (Word == "ca-file")
        {
            return string.Create(CultureInfo.InvariantCulture, $"{path} - {Parts(texts).Count()} certificate(s)\n");
        }

        return path + "\n";
    }

    private void Describe(StringBuilder s, byte[] der, int number)
    {
        if (Word == "ca-file" && CertificateInfo.Read(der) is { } facts)
        {
            s.Append(CultureInfo.InvariantCulture, $" \nCertificate #{number}:\n");
            CliCertificates.Facts(s, facts, TlsCertificate.KeyNameOf(der));
        }
        else if (CrlInfo.Read(der) is { } list)
        {
            string nextUpdate = list.NextAt is { } next ? CliCertificates.Time(next) : "";
            s.Append(CultureInfo.InvariantCulture, $" \nCertificate Revocation List #{number}:\n")
                .Append(CultureInfo.InvariantCulture, $"Version {list.Version}\n")
                .Append("Signature Algorithm: ").Append(list.SignatureAlgorithm).Append("\nIssuer: ")
                .Append(CertificateInfo.OnOneLine(list.Issuer)).Append("\nLast Update: ")
                .Append(CliCertificates.Time(list.MadeAt)).Append("\nNext Update: ")
                .Append(nextUpdate).Append('\n')
                .Append(list.Revoked.Count > 0 ? "Revoked Certificates:\n" : "No Revoked Certificates.\n");
            foreach (var (serial, at) in list.Revoked)
            {
                s.Append("    Serial Number: ").Append(Convert.ToHexString(serial))
                    .Append("\n        Revocation Date: ").Append(CliCertificates.Time(at)).Append('\n');
            }
        }
    }

    /// <summary>Returns the DER form of each certificate, or each CRL, in these PEM texts.</summary>
    private IEnumerable<byte[]> Parts(IReadOnlyList<byte[]> texts)
    {
        foreach (byte[] text in texts)
        {
            string rest = ByteText.Of(text);
            while (PemEncoding.TryFind(rest, out var found))
            {
                string label = rest[found.Label];
                bool isWanted = Word == "ca-file"
                    ? label is "CERTIFICATE" or "TRUSTED CERTIFICATE" : label == "X509 CRL";
                if (isWanted)
                {
                    yield return Convert.FromBase64String(rest[found.Base64Data]);
                }

                rest = rest[found.Location.End..];
            }
        }
    }
}
