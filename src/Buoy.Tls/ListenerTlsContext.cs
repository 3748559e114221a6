using System.Runtime.InteropServices;
using Buoy.Linux;
using static Buoy.Linux.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>Certificates of a listener that a <c>crt</c>, or a line of a list, names.</summary>
/// <param name="Paths">Their files; several where it is a folder or a bundle.</param>
/// <param name="Settings">What their clients are offered and asked for.</param>
/// <param name="Filters">Names, <c>*.</c> for one label, and behind <c>!</c> what they are not for.</param>
public sealed record CertificateEntry(
    IReadOnlyList<string> Paths, TlsServerSettings Settings, IReadOnlyList<string> Filters)
{
    /// <summary>The crt-list that has it, and its line there; null = the bind line itself.</summary>
    public string? List { get; init; }

    /// <inheritdoc cref="List"/>
    public int Line { get; init; }

    /// <summary>What stands there in brackets, with a blank behind each word.</summary>
    public string Options { get; init; } = "";

    /// <summary>How each of them is used.</summary>
    internal IEnumerable<CertificateUse> Uses(CertificateStore store)
    {
        var names = Filters.Where(static f => f[0] != '!').ToList();
        var exceptions = Filters.Where(static f => f[0] == '!').Select(static f => f[1..].ToLowerInvariant()).ToList();
        return Paths.Select(p => store.Certificates[p]).Select(c => new CertificateUse(
            c, Settings,

            // Without names those of the certificate count, less what is excepted.
            names.Count > 0 ? names : exceptions.Contains("*") ? []
                : [.. c.Facts.HostNames.Where(n => !exceptions.Contains(n.ToLowerInvariant()))],
            exceptions));
    }
}

/// <summary>
/// Where clients of a listener come in with TLS: its certificates, which may be exchanged while it runs. Any thread may
/// open connections; changes are one thread's.
/// </summary>
/// <param name="store">Its certificates by their paths.</param>
/// <param name="settings">For clients that find no certificate.</param>
/// <param name="entries">In the order in which they count; the first one's certificate is the default.</param>
/// <param name="first">How many certificates the default has: it may come with several kinds of keys.</param>
/// <param name="strict">Who asks for no name that is here is refused.</param>
/// <param name="tickets">What session tickets are sealed with; null = keys that OpenSSL makes.</param>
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

    /// <summary>For OpenSSL's callback. It stays: connections may outlive everything else.</summary>
    private nint _self;
    private SniTable? _names;

    /// <summary>Its certificates; <see cref="Renew"/> makes a change count.</summary>
    public IReadOnlyList<CertificateEntry> Entries { get; set; } = entries;

    /// <summary>Makes certificates for names that have none; null = those clients get the default.</summary>
    public CertificateGenerator? Forge { get; init; }

    /// <summary>
    /// Makes what new connections get, from the files as the store has them now. False, with what is wrong in whose
    /// settings, where that cannot be: then all stays as it was.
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
        Forge?.Forget();
        return true;
    }

    /// <summary>Its certificates with their names; <c>*</c> stands for clients that find no other.</summary>
    public IEnumerable<(string Path, CertificateUse Use)> Served() =>
        Entries.SelectMany(e => e.Paths.Zip(e.Uses(_store))).Select((one, i) =>
            i < _first && !_strict ? (one.First, one.Second with { Names = [.. one.Second.Names!, "*"] }) : one);

    private TlsServerContext? Make(ReadOnlySpan<char> name)
    {
        if (Forge is { } forge && Entries.SelectMany(static e => e.Paths).FirstOrDefault() is { } first)
        {
            return forge.Find(new string(name), _store.Certificates[first], certificate => TlsServerContext.Make(
                _settings, [certificate], _tickets, _store, out _));
        }

        return null;
    }

    /// <summary>A client's connection begins.</summary>
    /// <param name="closed">An earlier client's connection on this shard, whose object is reused.</param>
    public TlsConnection Open(TlsShard shard, TlsConnection? closed = null) =>
        TlsConnection.Accept(Volatile.Read(ref _names)!.First, shard, closed);

    /// <summary>
    /// The client said whom it wants. Before anything else is decided, the connection gets that context.
    /// </summary>
    [UnmanagedCallersOnly]
    private static int OnHello(nint ssl, int* alert, nint self)
    {
        var entrance = (ListenerTlsContext)GCHandle.FromIntPtr(self).Target!;
        byte* extension;
        nuint length;
        Span<char> name = stackalloc char[MaxName];
        var names = Volatile.Read(ref entrance._names)!;
        bool named = SSL_client_hello_get0_ext(ssl, ServerNameExtension, &extension, &length) == 1;
        name = named ? name[..NameIn(new ReadOnlySpan<byte>(extension, (int)length), name)] : [];
        var found = name.Length > 0 ? names.Find(name) ?? entrance.Make(name) : null;
        if (found is null && entrance._strict)
        {
            *alert = UnrecognizedName;
            return HelloEnds;
        }

        bool isByName = found is not null;
        found = found is null ? names.Default
            : names.ForEcdsa(found) is { } preferred && OffersEcdsa(ssl) ? preferred : found;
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
    /// The name in the extension (RFC 6066, 3), in lower case: the list's length, a type, the name's length, the name.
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
