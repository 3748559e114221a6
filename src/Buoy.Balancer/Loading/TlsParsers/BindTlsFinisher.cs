using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Linux.Files;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// Creates the TLS contexts of bind lines after the whole configuration has been read. At that point the global
/// defaults are known, and files can still be read.
/// </summary>
internal sealed class BindTlsFinisher(LoadingContext context, GlobalConfig global)
{
    private const int Tls12 = 0x303, Tls13 = 0x304, Tls10 = 0x301;

    /// <summary>Every HTTP/2 client may send frames of this size (RFC 9113, 4.2).</summary>
    private const int Http2Frame = 16384;

    private const string DhSize = "tune.ssl.default-dh-param";

    /// <summary>The default size of the DH group. The group is also never larger than the certificate's key.</summary>
    private const int DefaultDhBits = 4096;

    /// <summary>Creates the TLS context of each TLS bind of a proxy.</summary>
    public void Finish(ProxyBuilder proxy)
    {
        for (int i = 0; i < proxy.Binds.Count; i++)
        {
            var bind = proxy.Binds[i];
            if (bind.Tls is not { IsOn: true } tls)
            {
                continue;
            }

            try
            {
                tls = tls with { Certificates = [.. tls.Certificates, .. proxy.Certificates] };
                if (tls.Settings.Protocols is null && OffersHttp2(proxy, bind))
                {
                    tls = tls with { Settings = tls.Settings with { Protocols = "h2,http/1.1" } };
                }

                proxy.Binds[i] = bind with { Tls = Finish(tls, proxy, bind) };
            }
            catch (ConfigurationException e)
            {
                context.Add(Severity.Alert, $"config : Proxy '{proxy.Name}': {e.Message}");
            }
        }
    }

    /// <summary>Creates the TLS context of a QUIC bind. Throws <see cref="ConfigurationException"/>.</summary>
    public BindConfig FinishQuic(ProxyBuilder proxy, BindConfig bind)
    {
        var tls = bind.Tls! with
        {
            Certificates = [.. bind.Tls.Certificates, .. proxy.Certificates],
            Settings = bind.Tls.Settings with { IsQuic = true },
        };
        return bind with { Tls = Finish(tls, proxy, bind) };
    }

    /// <summary>
    /// Restricts settings to what QUIC can use. This is needed because crt-lists and defaults are shared with TCP
    /// binds.
    /// </summary>
    private static TlsServerSettings ForQuic(TlsServerSettings s) => s with
    {
        Protocols = "h3", Lowest = Tls13, Highest = Tls13,
        CipherSuites = s.CipherSuites is null ? null : QuicCipherSuites(s.CipherSuites),
    };

    private static string QuicCipherSuites(string suites)
    {
        var usable = suites.Split(':').Where(static c => !c.Contains("_CCM")).ToList();
        if (usable.Count == 0)
        {
            throw new ConfigurationException("QUIC needs AES-GCM or ChaCha20");
        }

        return string.Join(':', usable);
    }

    /// <summary>Without <c>alpn</c>, HTTP/2 is offered wherever it can be served (configuration manual 5.1).</summary>
    private bool OffersHttp2(ProxyBuilder proxy, BindConfig bind) =>
        proxy.Settings.Mode == ProxyMode.Http && bind.Protocol != "h1" && global.BufferSize >= Http2Frame;

    private BindTls Finish(BindTls tls, ProxyBuilder proxy, BindConfig bind)
    {
        string where = $"for bind '{bind.Text}' at [{bind.Place}]";
        var general = Complete(tls, proxy.Name, where);
        var certificates = tls.Certificates.Where(static named => named.Paths.Count > 0).ToList();
        var entries = certificates.ConvertAll(named => Entry(tls, named, general, proxy.Name, where));
        bool strict = tls.IsStrict ?? IsDefault("strict-sni", unless: "no-strict-sni");
        if (entries.Count == 0 && !strict)
        {
            throw new ConfigurationException($"no SSL certificate specified {where} (use 'crt').");
        }

        if (entries.Count == 0)
        {
            context.Add(Severity.Warning, $"config : Proxy '{proxy.Name}': each handshake fails until a certificate is "
                + $"added {where}.");
        }

        ReportExpired(entries, proxy.Name, where);
        ReportDheWithoutParameters(entries, where, bind.Place);
        int first = certificates.Count > 0 ? certificates[0].First : 1;
        var entrance = new ListenerTlsContext(context.Certificates, general, entries, first, strict,
            tls.Tickets ?? context.Tickets) { Generator = tls.MakesCertificates ? Forge(tls, where) : null };
        if (!entrance.Renew(out var wrong))
        {
            throw new ConfigurationException(Problem(wrong.Problem, wrong.Settings) + $" {where}.");
        }

        foreach (string path in entries.SelectMany(static e => e.Paths).Distinct()
            .Where(path => context.Certificates.Certificates[path].IsTooWeak))
        {
            context.Advise($"config : the certificate '{path}' {where} has a key or a signature that is too weak, so "
                + "its clients will fail. Replace it, or lower 'ssl-security-level'.");
        }

        context.Certificates.Listeners.Add(entrance);
        return tls with { Entrance = entrance };
    }

    private CertificateGenerator Forge(BindTls tls, string where)
    {
        if (tls.SigningFile is not { } path)
        {
            throw new ConfigurationException(
                $"generate-certificates has no CA to sign with {where}. Add ca-sign-file.");
        }

        byte[]? pem = ReferencedFiles.Exists(path) ? ReferencedFiles.ReadUtf8(path) : null;
        context.Certificates.Inspect(path, path, pem);
        return (pem is null ? null : CertificateGenerator.Read(pem, tls.SigningPassword))
            ?? throw new ConfigurationException(
                $"cannot enable certificate generation {where}: '{path}' must have a certificate and its key, in PEM.");
    }

    /// <summary>
    /// Builds the entry for the certificates of a bind line or a crt-list line, with their effective settings.
    /// </summary>
    private CertificateEntry Entry(
        BindTls tls, NamedCertificates named, TlsServerSettings general, string proxy, string where)
    {
        var own = named.Options.Aggregate(
            tls, (before, o) => BindTlsParser.Apply(context, before, o.Option, o.Value)!);
        return new CertificateEntry(
            named.Paths, named.Options.Count == 0 ? general : Complete(own, proxy, where), named.Filters)
        {
            List = named.Place?.File, Line = named.Place?.Line ?? 0,
            Options = string.Concat(
                named.Options.Select(static o => o.Option + (o.Value.Length > 0 ? $" {o.Value} " : " "))),
        };
    }

    /// <summary>
    /// Builds the entry for a line that is added to a crt-list at run time, for one of the binds that use the list.
    /// </summary>
    public CertificateEntry Entry(BindConfig bind, ProxyConfig proxy, NamedCertificates named)
    {
        string where = $"for bind '{bind.Text}'";
        return Entry(
            bind.Tls!, named, Complete(bind.Tls!, proxy.Name, where), proxy.Name, where);
    }

    /// <summary>
    /// Reports expired certificates, which clients reject and HAProxy does not mention. The message is a notice,
    /// because a warning can prevent a start (<c>zero-warning</c>).
    /// </summary>
    private void ReportExpired(List<CertificateEntry> entries, string proxy, string where)
    {
        foreach (string path in entries.SelectMany(static e => e.Paths).Distinct())
        {
            var end = context.Certificates.Certificates[path].Facts.NotAfter;
            if (end < DateTimeOffset.UtcNow)
            {
                context.Add(Severity.Notice, $"config : Proxy '{proxy}': the certificate '{path}' {where} expired on "
                    + string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{end:yyyy-MM-dd}."));
            }
        }
    }

    private static string Problem(ServerProblem problem, TlsServerSettings settings) => problem switch
    {
        ServerProblem.Ciphers => $"OpenSSL has none of the ciphers '{settings.Ciphers}'",
        ServerProblem.CipherSuites => $"OpenSSL refuses the ciphersuites '{settings.CipherSuites}'",
        ServerProblem.Curves => $"OpenSSL refuses the curves '{settings.Curves}'",
        ServerProblem.Signatures => $"unable to set SSL signature algorithms list to '{settings.Signatures}'",
        ServerProblem.ClientSignatures =>
            $"OpenSSL refuses the client-sigalgs '{settings.ClientSignatures}'",
        ServerProblem.WeakCertificate => "a certificate is too weak for 'ssl-security-level'",
        ServerProblem.Authorities => $"unable to load CA file '{settings.Authorities}'",
        _ => $"unable to configure CRL file '{settings.Revocations}'",
    };

    /// <summary>Returns the settings with the global defaults filled in.</summary>
    private TlsServerSettings Complete(BindTls tls, string proxy, string where)
    {
        string[] options = (Setting("ssl-default-bind-options") ?? "").Split(' ');
        var s = tls.Settings;
        if (s.Verification != ClientVerification.None && s.Authorities is null && s.UntoldAuthorities is null)
        {
            throw new ConfigurationException($"clients cannot be verified without a CA. Add ca-file {where}.");
        }

        var defaults = CheckTlsParser.Defaults(string.Join(' ', options));
        var (lowest, highest) = Versions(tls.Versions, defaults, proxy, where);
        string? ciphers = s.Ciphers ?? Setting("ssl-default-bind-ciphers");
        s = s with
        {
            Ciphers = ciphers,
            CipherSuites = s.CipherSuites ?? Setting("ssl-default-bind-ciphersuites"),
            Curves = s.Curves ?? Setting("ssl-default-bind-curves"),
            Signatures = s.Signatures ?? Setting("ssl-default-bind-sigalgs"),
            ClientSignatures = s.ClientSignatures ?? Setting("ssl-default-bind-client-sigalgs"),
            Lowest = lowest, Highest = highest,
            SecurityLevel = Setting("ssl-security-level") is { } level ? Units.Atoi(level) : null,
            DhParameters = global.DhParameters,
            DhBits = ChooseDhBits(ciphers),
            SessionLifetime = global.TlsSessionLifetime, SkipsRoots = Setting("ssl-skip-self-issued-ca") is not null,
            CachedSessions = Setting("tune.ssl.cachesize") is { } size ? Math.Max(0, Units.Atoi(size)) : null,
            KeepsSecrets = Setting("tune.ssl.keylog") == "on",
            NoTickets = tls.NoTickets ?? IsDefault("no-tls-tickets", unless: "tls-tickets"),
            ClientChooses = s.ClientChooses || options.Contains("prefer-client-ciphers"),
        };
        return s.IsQuic ? ForQuic(s) : s;
    }

    private int ChooseDhBits(string? ciphers)
    {
        if (Setting(DhSize) is { } bits)
        {
            return Units.Atoi(bits);
        }

        // This list is a mistake without parameters. A start that survives it must still complete handshakes.
        return NamedCiphers(ciphers) is [_, ..] named && Array.TrueForAll(named, IsDhe) ? DefaultDhBits : 0;
    }

    private static string[] NamedCiphers(string? ciphers) =>
        Array.FindAll((ciphers ?? "").Split(':', ',', ' '), static c => c is [not ('!' or '-' or '+' or '@'), ..]);

    private static bool IsDhe(string cipher) =>
        cipher.Split('-', '+').Any(static part => part is "DHE" or "EDH" or "DH" or "kDHE" or "kEDH");

    /// <summary>
    /// As in HAProxy, DHE is not offered without parameters. A list with other ciphers too causes only a warning,
    /// because Debian's own haproxy.cfg has such a list.
    /// </summary>
    private void ReportDheWithoutParameters(List<CertificateEntry> entries, string where, SourcePlace place)
    {
        if (global.DhParameters is not null || Setting(DhSize) is not null)
        {
            return;
        }

        var affected = entries.FindAll(e => Array.Exists(NamedCiphers(e.Settings.Ciphers), IsDhe)
            && !e.Paths.Any(path => DhParameters.AreIn(context.Certificates.Certificates[path].Texts.Pem)));
        if (affected.Exists(static e => e.Settings.DhBits > 0))
        {
            context.Mistake($"all ciphers are DHE, but there are no DH parameters. Add {DhSize} 2048 to the global "
                + "section, or add ECDHE ciphers.", place);
        }
        else if (affected.Count > 0)
        {
            context.Advise($"config : DHE ciphers have no parameters {where}, so they are not offered. "
                + $"Set '{DhSize} 2048', or remove these ciphers.");
        }
    }

    /// <summary>
    /// Returns true if ssl-default-bind-options sets the option. Of two opposite options, the last one wins.
    /// </summary>
    private bool IsDefault(string option, string unless) =>
        Setting("ssl-default-bind-options")?.Split(' ').LastOrDefault(o => o == option || o == unless) == option;

    private string? Setting(string keyword) => global.Kept.TryGetValue(keyword, out string? value) ? value : null;

    /// <summary>
    /// Returns the range of TLS versions. It starts at TLS 1.2, unless a minimum or a lower maximum is configured.
    /// </summary>
    private (int Lowest, int Highest) Versions(TlsVersions own, TlsVersions general, string proxy, string where)
    {
        int low = own.Lowest > 0 ? own.Lowest : general.Lowest;
        int high = own.Highest > 0 ? own.Highest : general.Highest;
        int without = own.Without | general.Without;
        if ((low > 0 || high > 0) && without > 0)
        {
            context.Add(Severity.Warning, $"config : Proxy '{proxy}': ssl-min-ver and ssl-max-ver override the options "
                + $"no-sslv3 and no-tlsv1x {where}. Remove those.");
            without = 0;
        }

        if (low > 0)
        {
            low = Math.Max(low, Tls10);
        }
        else
        {
            low = high is > 0 and < Tls12 ? high : Tls12;
        }

        if (high <= 0)
        {
            high = Tls13;
        }

        while (low <= high && (without & (1 << (low & 0xFF))) != 0)
        {
            low++;
        }

        while (high >= low && (without & (1 << (high & 0xFF))) != 0)
        {
            high--;
        }

        if (low > high)
        {
            throw new ConfigurationException($"the options leave no TLS version on {where}.");
        }

        return (low, high);
    }
}
