using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The runtime API's commands for certificates (management manual 9.3). A new one is staged by <c>set ssl cert</c>, and
/// is used for new connections after <c>commit ssl cert</c>.
/// </summary>
internal static class CliCertificates
{
    /// <summary>The error reply if OpenSSL is not available, otherwise null.</summary>
    public static CliReply? WithoutOpenSsl => TlsLibrary.Problem is { } missing ? CliReply.Error(missing) : null;

    private static readonly string[] Endings = [".key", ".issuer", ".ocsp", ".sctl"];

    public static CliReply Show(CliContext c, string[] w)
    {
        var store = Store(c);
        var changes = store.Changes;
        if (w.Length < 4)
        {
            var s = new StringBuilder();
            if (changes.Pending is { } one)
            {
                s.Append("# transaction\n*").Append(one.Path).Append('\n');
            }

            s.Append("# filename\n");
            foreach (string path in store.Certificates.Keys.Union(changes.Empty)
                .Union(store.Aliases.Where(a => IsKnown(store, a.Value)).Select(static a => a.Key))
                .Order(StringComparer.Ordinal))
            {
                s.Append(path).Append('\n');
            }

            return new CliReply(s.ToString());
        }

        string name = w[3];
        if (name.EndsWith(".ocsp", StringComparison.Ordinal)
            && store.Certificates.TryGetValue(name[..^".ocsp".Length], out var owner))
        {
            return new CliReply(CliOcsp.Text(owner.Status));
        }

        if (name[0] == '*' && changes.Pending is { } pending && pending.Path == name[1..])
        {
            if (pending.Certificate is { } prepared)
            {
                return new CliReply(Details(name, prepared, used: false));
            }

            return CliReply.Error($"Can't display the certificate: {pending.Problem}");
        }

        if (changes.Empty.Contains(name))
        {
            return new CliReply($"Filename: {name}\nStatus: Empty\nOCSP Response Key: \n");
        }

        if (store.Certificates.TryGetValue(name, out var known))
        {
            return new CliReply(Details(name, known, store.UsersOf(name) > 0));
        }

        return CliReply.Error("No single certificate has this name. 'show ssl cert' lists the names.");
    }

    public static CliReply Set(CliContext c, string[] w)
    {
        if (w.Length < 4 || c.Session.Payload is not { } payload)
        {
            return CliReply.Error("'set ssl cert' expects the name of a file, and its new content as a payload");
        }

        var store = Store(c);
        string path = w[3], ending = "";
        if (!IsKnown(store, path) && Array.Find(Endings, e => path.EndsWith(e, StringComparison.Ordinal)) is { } found)
        {
            path = path[..^found.Length];
            ending = found;
            if (store.DropsExtension && !IsKnown(store, path))
            {
                path += ".crt";
            }
        }

        if (store.Changes.Pending is { } other && other.Path != path)
        {
            return CliReply.Error(
                $"A change of '{other.Path}' is still staged. Commit or abort it before you set '{path}'.\nCan't "
                + $"update {path}!");
        }

        if (!IsKnown(store, path))
        {
            return CliReply.Error(
                $"No such certificate is loaded. Make it with 'new ssl cert' first.\nCan't update {w[3]}!");
        }

        byte[] content;
        try
        {
            content = ending == ".ocsp" ? Convert.FromBase64String(payload) : ByteText.Bytes(payload);
        }
        catch (FormatException)
        {
            return CliReply.Error($"Can't load the payload\nCan't update {w[3]}!");
        }

        bool updates = store.Changes.Pending is not null;
        if (store.Changes.Prepare(path, ending, content) is { } problem)
        {
            return CliReply.Error($"{problem}\nCan't load the payload\nCan't update {w[3]}!");
        }

        return CliReply.Note($"Transaction {(updates ? "updated" : "created")} for certificate {path}!");
    }

    public static CliReply Commit(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error("'commit ssl cert expects a filename");
        }

        var store = Store(c);
        if ((Mismatch(store, w[3]) ?? store.Changes.Pending!.Problem) is { } problem)
        {
            return CliReply.Error($"{problem}\nCan't commit {w[3]}!");
        }

        if (store.Changes.Commit() is { } why)
        {
            return CliReply.Error($"Committing {w[3]}\n{why}\nCan't commit {w[3]}!");
        }

        return CliReply.Note($"Committing {w[3]}{new string('.', store.UsersOf(w[3]))}\nSuccess!");
    }

    public static CliReply Abort(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error("'abort ssl cert' expects a filename");
        }

        if (Mismatch(Store(c), w[3]) is { } problem)
        {
            return CliReply.Error(problem == NothingPending ? "No ongoing transaction!" : problem);
        }

        Store(c).Changes.Abort();
        return CliReply.Note($"Transaction aborted for certificate '{w[3]}'!");
    }

    public static CliReply New(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error("'new ssl cert' expects a filename");
        }

        if (IsKnown(Store(c), w[3]))
        {
            return CliReply.Error($"Certificate '{w[3]}' already exists!");
        }

        Store(c).Changes.Empty.Add(w[3]);
        return CliReply.Note($"New empty certificate store '{w[3]}'!");
    }

    public static CliReply Delete(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error("Name the certificate that 'del ssl cert' is to forget");
        }

        string head = $"Can't remove the certificate: certificate '{w[3]}'";
        if (!IsKnown(Store(c), w[3]))
        {
            return CliReply.Error($"{head} doesn't exist!\n");
        }

        if (Store(c).UsersOf(w[3]) > 0)
        {
            return CliReply.Error($"{head} in use, can't be deleted!\n");
        }

        if (!Store(c).Changes.Empty.Remove(w[3]))
        {
            _ = Store(c).Remove(w[3]);
        }

        return CliReply.Note($"Certificate '{w[3]}' deleted!");
    }

    private const string NothingPending = "No ongoing transaction! !";

    private static string? Mismatch(CertificateStore store, string path)
    {
        if (store.Changes.Pending is not { } pending)
        {
            return NothingPending;
        }

        if (pending.Path == path)
        {
            return null;
        }

        return $"A change of '{pending.Path}' is staged, but none of '{path}'";
    }

    private static bool IsKnown(CertificateStore store, string path) =>
        store.Certificates.ContainsKey(path) || store.Changes.Empty.Contains(path);

    internal static CertificateStore Store(CliContext c) => c.Plane.State.Config.Certificates;

    private static string Details(string name, TlsCertificate certificate, bool used)
    {
        var s = new StringBuilder();
        s.Append("Filename: ").Append(name).Append("\nStatus: ").Append(used ? "Used" : "Unused").Append('\n');
        if (certificate.Texts.ChainFile is { } chain)
        {
            s.Append("Chain Filename: ").Append(chain).Append('\n');
        }

        Facts(s, certificate.Facts, certificate.KeyName);
        foreach (var above in certificate.Chain)
        {
            s.Append("Chain Subject: ").Append(CertificateInfo.OnOneLine(above.Subject)).Append("\nChain Issuer: ")
                .Append(CertificateInfo.OnOneLine(above.Issuer)).Append('\n');
        }

        string status = certificate.Status is { } known ? Convert.ToHexStringLower(known.Certificate) : "";
        return s.Append("OCSP Response Key: ").Append(status).Append('\n').ToString();
    }

    /// <summary>Appends the fields that are printed for every certificate.</summary>
    internal static void Facts(StringBuilder s, CertificateInfo f, string key) => s
        .Append("Serial: ").Append(Convert.ToHexString(f.Serial)).Append("\nnotBefore: ").Append(Time(f.NotBefore))
        .Append("\nnotAfter: ").Append(Time(f.NotAfter)).Append("\nSubject Alternative Name: ")
        .AppendJoin(", ", f.DnsNames.Select(static n => $"DNS:{n}")).Append("\nAlgorithm: ").Append(key)
        .Append("\nSHA1 FingerPrint: ").Append(Convert.ToHexString(f.Sha1)).Append("\nSubject: ")
        .Append(CertificateInfo.OnOneLine(f.Subject)).Append("\nIssuer: ")
        .Append(CertificateInfo.OnOneLine(f.Issuer)).Append('\n');

    internal static string Time(DateTimeOffset time) => time.ToUniversalTime()
        .ToString("MMM ", CultureInfo.InvariantCulture)
        + time.UtcDateTime.Day.ToString(CultureInfo.InvariantCulture).PadLeft(2)
        + time.ToUniversalTime().ToString(" HH:mm:ss yyyy 'GMT'", CultureInfo.InvariantCulture);

    /// <summary>show ssl providers.</summary>
    public static CliReply Providers()
    {
        if (TlsLibrary.Problem is { } missing)
        {
            return CliReply.Error(missing);
        }

        return new(
            $"Loaded providers : \n{string.Concat(TlsProviders.Names().Select(static name => $"\t- {name}\n"))}");
    }
}
