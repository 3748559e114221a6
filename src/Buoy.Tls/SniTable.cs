using System.Globalization;

namespace Buoy.Tls;

/// <summary>A certificate with the SNI names that select it.</summary>
/// <param name="Certificate">The certificate.</param>
/// <param name="Settings">The TLS settings for clients that get this certificate.</param>
/// <param name="Names">
/// The names, in which <c>*.</c> matches one label. If it is null, the names in the certificate apply.
/// </param>
/// <param name="Exceptions">The names that the wildcards do not match.</param>
public sealed record CertificateUse(
    TlsCertificate Certificate, TlsServerSettings Settings, IReadOnlyList<string>? Names = null,
    IReadOnlyList<string>? Exceptions = null);

/// <summary>
/// The certificates of a listener by name. For each key type, an exact name comes first, then a wildcard for one label;
/// the client decides among the key types. Other names get the default. The table is immutable: new certificates make a
/// new table.
/// </summary>
public sealed class SniTable
{
    private readonly Dictionary<string, TlsServerContext> _exact = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<Wildcard>> _wild = new(StringComparer.Ordinal);
    private readonly Dictionary<string, TlsServerContext>.AlternateLookup<ReadOnlySpan<char>> _exactBy;
    private readonly Dictionary<string, List<Wildcard>>.AlternateLookup<ReadOnlySpan<char>> _wildBy;
    private readonly Dictionary<(TlsServerSettings, string), TlsServerContext> _contexts = [];

    private sealed record Wildcard(TlsServerContext Context, IReadOnlyList<string> Exceptions);

    private SniTable()
    {
        _exactBy = _exact.GetAlternateLookup<ReadOnlySpan<char>>();
        _wildBy = _wild.GetAlternateLookup<ReadOnlySpan<char>>();
    }

    /// <summary>
    /// If a name's ECDSA certificate has other options than its RSA certificate, this maps the name's usual context to
    /// the one with the ECDSA options.
    /// </summary>
    private readonly Dictionary<TlsServerContext, TlsServerContext> _forEcdsa = [];

    public TlsServerContext? ForEcdsa(TlsServerContext found) => _forEcdsa.GetValueOrDefault(found);

    /// <summary>The context for clients that send no name, or an unknown one. It may have no certificate.</summary>
    public TlsServerContext Default { get; private set; } = null!;

    /// <summary>
    /// The context with which each connection starts. It lacks the default certificate's own curves, because they
    /// cannot be unset later.
    /// </summary>
    public TlsServerContext First { get; private set; } = null!;

    /// <summary>
    /// Builds the table and its contexts. On failure it returns null, and sets <paramref name="wrong"/> to the problem
    /// and the settings that caused it.
    /// </summary>
    /// <param name="settings">The settings for clients that match no certificate.</param>
    /// <param name="uses">The certificates in order of precedence. The first is the default.</param>
    /// <param name="defaults">
    /// The number of certificates that make up the default, which may come with several key types.
    /// </param>
    /// <param name="tickets">The keys that protect session tickets.</param>
    /// <param name="store">The store that holds the CA and CRL files.</param>
    /// <param name="before">The previous table. Its contexts are reused if nothing in them has changed.</param>
    public static SniTable? Make(
        TlsServerSettings settings, IReadOnlyList<CertificateUse> uses, int defaults, TicketKeys? tickets,
        CertificateStore store, SniTable? before, out (ServerProblem Problem, TlsServerSettings Settings) wrong)
    {
        var made = new SniTable();
        var contexts = made._contexts;
        var exact = new Dictionary<string, List<CertificateUse>>(StringComparer.Ordinal);
        var wild = new Dictionary<string, List<CertificateUse>>(StringComparer.Ordinal);
        wrong = default;
        foreach (var use in uses)
        {
            foreach (string name in (use.Names ?? use.Certificate.Facts.HostNames).Select(n => n.ToLowerInvariant())
                .Distinct())
            {
                bool any = name.StartsWith("*.", StringComparison.Ordinal);
                var table = any ? wild : exact;
                string key = any ? name[2..] : name;
                if (!table.TryGetValue(key, out var all))
                {
                    all = [];
                    table[key] = all;
                }

                all.Add(use);
            }
        }

        var problem = default((ServerProblem, TlsServerSettings));
        made.Default = Context(
            uses.Count > 0 ? uses[0].Settings : settings,
            [.. uses.Take(defaults), .. exact.GetValueOrDefault("*") ?? []])!;
        made.First = uses.Count > 0 && uses[0].Settings.Curves != settings.Curves
            ? Make(settings, [], "")! : made.Default;
        foreach (var (name, all) in exact)
        {
            int dot = name.IndexOf('.');
            var wider = dot >= 0 ? wild.GetValueOrDefault(name[(dot + 1)..]) : null;
            if (Context(all[0].Settings, [.. all, .. wider?.Where(u => u.Exceptions?.Contains(name) != true) ?? []])
                is { } context)
            {
                made._exact[name] = context;
            }
        }

        foreach (var (name, all) in wild)
        {
            made._wild[name] = [.. all.GroupBy(u => string.Join(' ', u.Exceptions ?? []))
                .Select(g => Context(g.First().Settings, [.. g]) is { } context
                    ? new Wildcard(context, g.First().Exceptions ?? []) : null)
                .OfType<Wildcard>()];
        }

        wrong = problem;
        return problem.Item1 == ServerProblem.None ? made : null;

        TlsServerContext? Context(TlsServerSettings settings, List<CertificateUse> all)
        {
            // Take the first certificate of each key type. A client must not escape verification by the key type that
            // it asks for.
            var kinds = all.Where(u => u.Settings == settings || (!Verifies(u.Settings) && !Verifies(settings)))
                .DistinctBy(u => u.Certificate.KeyKind).ToList();
            var certificates = kinds.ConvertAll(u => u.Certificate);
            if (kinds.Count < 2 || kinds.Find(u => u.Certificate.KeyKind == "EC") is not { } ecdsa)
            {
                return Make(settings, certificates, "");
            }

            var other = kinds.First(u => u != ecdsa);
            string pair = other.Settings == ecdsa.Settings ? "" : $"{made._forEcdsa.Count}:";
            var usual = Make(EcdsaFirst(other.Settings), certificates, pair);
            if (pair != "" && usual is not null && Make(EcdsaFirst(ecdsa.Settings), certificates, "") is { } preferred)
            {
                made._forEcdsa[usual] = preferred;
            }

            return usual;
        }

        TlsServerContext? Make(TlsServerSettings settings, List<TlsCertificate> certificates, string pair)
        {
            string key = pair + string.Join(' ', certificates.Select(Number));
            if (contexts.TryGetValue((settings, key), out var known))
            {
                return known;
            }

            if (before?._contexts.GetValueOrDefault((settings, key)) is { } old && old.Trust == store.TrustOf(settings))
            {
                return contexts[(settings, key)] = old;
            }

            if (TlsServerContext.Make(settings, certificates, tickets, store, out var found) is { } context)
            {
                return contexts[(settings, key)] = context;
            }

            problem = (found, settings);
            return null;
        }
    }

    /// <summary>Returns the context for a name in lower case, or null if no certificate matches it.</summary>
    public TlsServerContext? Find(ReadOnlySpan<char> name)
    {
        if (_exactBy.TryGetValue(name, out var exact))
        {
            return exact;
        }

        int dot = name.IndexOf('.');
        if (dot >= 0 && _wildBy.TryGetValue(name[(dot + 1)..], out var wild))
        {
            foreach (var one in wild)
            {
                if (!IsExcepted(one, name))
                {
                    return one.Context;
                }
            }
        }

        return null;
    }

    private static bool Verifies(TlsServerSettings settings) => settings.Verification != ClientVerification.None;

    /// <summary>
    /// As in HAProxy, a client that can use ECDSA gets it, even if the list names RSA's ciphers first.
    /// </summary>
    private static TlsServerSettings EcdsaFirst(TlsServerSettings settings)
    {
        if (settings.Ciphers is not { } list || list.StartsWith("DEFAULT", StringComparison.Ordinal))
        {
            return settings;
        }

        return settings with
        {
            Ciphers = string.Join(
                ':', list.Split(':').OrderBy(c => !c.StartsWith("ECDHE-ECDSA-", StringComparison.Ordinal))),
        };
    }

    private static string Number(TlsCertificate certificate) =>
        certificate.Pointer.ToString(CultureInfo.InvariantCulture);

    private static bool IsExcepted(Wildcard wildcard, ReadOnlySpan<char> name)
    {
        foreach (string exception in wildcard.Exceptions)
        {
            if (name.SequenceEqual(exception))
            {
                return true;
            }
        }

        return false;
    }
}
