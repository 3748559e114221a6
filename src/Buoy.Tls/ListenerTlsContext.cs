using System.Runtime.InteropServices;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>The certificates of a listener that one <c>crt</c> option, or one line of a crt-list, names.</summary>
/// <param name="Paths">The certificate files. There are several for a directory or a bundle.</param>
/// <param name="Settings">The TLS settings for clients that get these certificates.</param>
/// <param name="Filters">The SNI filters. <c>*.</c> matches one label, and a leading <c>!</c> excludes a name.</param>
public sealed record CertificateEntry(
    IReadOnlyList<string> Paths, TlsServerSettings Settings, IReadOnlyList<string> Filters)
{
    /// <summary>
    /// The crt-list that contains the entry, and its line number there. The list is null for an entry on the bind line
    /// itself.
    /// </summary>
    public string? List { get; init; }

    /// <inheritdoc cref="List"/>
    public int Line { get; init; }

    /// <summary>The SSL options in brackets on the crt-list line, with a space after each word.</summary>
    public string Options { get; init; } = "";

    /// <summary>Returns each certificate of the entry with its settings and the names that it serves.</summary>
    internal IEnumerable<CertificateUse> Uses(CertificateStore store)
    {
        var names = Filters.Where(static f => f[0] != '!').ToList();
        var exceptions = Filters.Where(static f => f[0] == '!').Select(static f => f[1..].ToLowerInvariant()).ToList();
        return Paths.Select(p => store.Certificates[p])
            .Select(c => new CertificateUse(c, Settings, NamesOf(c), exceptions));

        List<string> NamesOf(TlsCertificate certificate)
        {
            if (names.Count > 0)
            {
                return names;
            }

            if (exceptions.Contains("*"))
            {
                return [];
            }

            // Without positive filters, the certificate's own names apply, except for the excluded ones.
            return [.. certificate.Facts.HostNames.Where(n => !exceptions.Contains(n.ToLowerInvariant()))];
        }
    }
}

/// <summary>
/// The TLS configuration of a listener, whose certificates can be replaced at run time. Any thread may open
/// connections, but only one thread may make changes.
/// </summary>
/// <param name="store">The store that holds the certificates by their paths.</param>
/// <param name="settings">The settings for clients that match no certificate.</param>
/// <param name="entries">The certificates in order of precedence. The first entry's certificate is the default.</param>
/// <param name="first">
/// The number of certificates that make up the default, which may come with several key types.
/// </param>
/// <param name="strict">Whether a client is refused unless it asks for a known name (strict-sni).</param>
/// <param name="tickets">The keys that protect session tickets, or null for keys that OpenSSL generates.</param>
public sealed unsafe class ListenerTlsContext(
    CertificateStore store, TlsServerSettings settings, IReadOnlyList<CertificateEntry> entries, int first, bool strict,
    TicketKeys? tickets)
{
    private const int UnrecognizedName = 112;
    private const int MaxName = 255;
    private readonly CertificateStore _store = store;
    private readonly TlsServerSettings _settings = settings;
    private readonly int _first = first;
    private readonly bool _strict = strict;
    private readonly TicketKeys? _tickets = tickets;

    /// <summary>
    /// A GC handle for OpenSSL's callback. It is never freed, because connections may outlive everything else.
    /// </summary>
    private nint _self;
    private SniTable? _names;

    /// <summary>The listener's certificates. A change takes effect with <see cref="Renew"/>.</summary>
    public IReadOnlyList<CertificateEntry> Entries { get; set; } = entries;

    /// <summary>
    /// Generates certificates for names that have none. If it is null, such clients get the default certificate.
    /// </summary>
    public CertificateGenerator? Generator { get; init; }

    /// <summary>
    /// Rebuilds the contexts for new connections from the store's current files. On failure it changes nothing, returns
    /// false, and sets <paramref name="wrong"/> to the problem and the settings that caused it.
    /// </summary>
    public bool Renew(out (ServerProblem Problem, TlsServerSettings Settings) wrong)
    {
        var names = SniTable.Make(
            _settings, [.. Entries.SelectMany(e => e.Uses(_store))], _first, _tickets, _store, _names, out wrong);
        if (names is null)
        {
            return false;
        }

        if (_self == 0)
        {
            _self = GCHandle.ToIntPtr(GCHandle.Alloc(this));
        }

        SSL_CTX_set_client_hello_cb(
            names.First.Pointer, (nint)(delegate* unmanaged<nint, int*, nint, int>)&OnHello, _self);
        Volatile.Write(ref _names, names);
        Generator?.Forget();
        return true;
    }

    /// <summary>
    /// Returns the listener's certificates with their names. <c>*</c> stands for clients that match no other name.
    /// </summary>
    public IEnumerable<(string Path, CertificateUse Use)> Served() =>
        Entries.SelectMany(e => e.Paths.Zip(e.Uses(_store))).Select((one, i) =>
            i < _first && !_strict ? (one.First, one.Second with { Names = [.. one.Second.Names!, "*"] }) : one);

    private TlsServerContext? Make(ReadOnlySpan<char> name)
    {
        if (Generator is { } forge && Entries.SelectMany(static e => e.Paths).FirstOrDefault() is { } first)
        {
            return forge.Find(new string(name), _store.Certificates[first], certificate => TlsServerContext.Make(
                _settings, [certificate], _tickets, _store, out _));
        }

        return null;
    }

    /// <summary>Starts the TLS connection of a new client.</summary>
    /// <param name="closed">An earlier client's connection on this shard, whose object is reused.</param>
    public TlsConnection Open(TlsShard shard, TlsConnection? closed = null) =>
        TlsConnection.Accept(Volatile.Read(ref _names)!.First, shard, closed);

    /// <summary>
    /// OpenSSL's ClientHello callback. It selects the context by the SNI name before anything else is negotiated.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnHello(nint ssl, int* alert, nint self)
    {
        try
        {
            return SelectContext(ssl, alert, self);
        }
        catch (Exception e)
        {
            return CallbackFaults.Fail(e, HelloEnds);
        }
    }

    private static int SelectContext(nint ssl, int* alert, nint self)
    {
        var listener = (ListenerTlsContext)GCHandle.FromIntPtr(self).Target!;
        byte* extension;
        nuint length;
        Span<char> name = stackalloc char[MaxName];
        var names = Volatile.Read(ref listener._names)!;
        bool named = SSL_client_hello_get0_ext(ssl, ServerNameExtension, &extension, &length) == 1;
        name = named ? name[..NameIn(new ReadOnlySpan<byte>(extension, (int)length), name)] : [];
        var found = name.Length > 0 ? names.Find(name) ?? listener.Make(name) : null;
        if (found is null && listener._strict)
        {
            *alert = UnrecognizedName;
            return HelloEnds;
        }

        bool isByName = found is not null;
        if (found is null)
        {
            found = names.Default;
        }
        else if (names.ForEcdsa(found) is { } preferred && OffersEcdsa(ssl))
        {
            found = preferred;
        }

        found.NoteUse(isByName);
        if (found.Pointer != SSL_get_SSL_CTX(ssl))
        {
            found.TakeOver(ssl, names.First);
            GC.KeepAlive(names);
        }

        return HelloGoesOn;
    }

    private static bool OffersEcdsa(nint ssl)
    {
        const int SignatureAlgorithms = 13, Ecdsa = 3;
        byte* list;
        nuint length;
        bool hasList = SSL_client_hello_get0_ext(ssl, SignatureAlgorithms, &list, &length) == 1;
        for (nuint i = 3; hasList && i < length; i += 2)
        {
            if (list[i] == Ecdsa)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Copies the name from the SNI extension (RFC 6066, 3) in lower case, and returns its length, or 0 if there is no
    /// valid name. The extension holds the list's length, a type, the name's length and the name.
    /// </summary>
    private static int NameIn(ReadOnlySpan<byte> extension, Span<char> into)
    {
        const int Head = 5;
        int length = extension.Length < Head ? 0 : (extension[3] << 8) | extension[4];
        if (length == 0 || length > into.Length || length > extension.Length - Head || extension[2] != 0)
        {
            return 0;
        }

        for (int i = 0; i < length; i++)
        {
            into[i] = char.ToLowerInvariant((char)extension[Head + i]);
        }

        return length;
    }
}
