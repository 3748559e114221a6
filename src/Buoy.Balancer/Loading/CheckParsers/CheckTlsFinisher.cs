using System.Numerics;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>
/// Creates the TLS contexts of servers and their checks after the whole configuration has been read. Files are loaded
/// here, because the process may later lack the permission to read them. Servers with the same settings share one
/// context.
/// </summary>
internal sealed class CheckTlsFinisher(LoadingContext context, GlobalConfig global)
{
    private readonly Dictionary<CheckTls, BackendTlsContext> _made = [];

    /// <summary>Completes the TLS settings of each server of a proxy.</summary>
    public void Finish(ProxyBuilder proxy)
    {
        var s = proxy.Settings;
        for (int i = 0; i < proxy.Servers.Count; i++)
        {
            var server = proxy.Servers[i];
            try
            {
                var tls = Finish(server, proxy.Name, s.Mode, s);
                proxy.Servers[i] = ReferenceEquals(tls, server.Tls) ? server : server with { Tls = tls };
            }
            catch (ConfigurationException e)
            {
                context.Add(Severity.Alert,
                    $"config : [{server.Place}] : 'server {proxy.Name}/{server.Name}' : {e.Message}");
                if (e.Also is { } also)
                {
                    context.Add(Severity.Alert, also);
                }
            }
        }
    }

    /// <summary>
    /// Returns the completed TLS settings of one server. Throws <see cref="ConfigurationException"/> if they are
    /// invalid.
    /// </summary>
    /// <param name="mode">The mode of the server's traffic.</param>
    /// <param name="backend">The section whose check applies, unless the server names a healthcheck section.</param>
    public CheckTls Finish(ServerConfig server, string proxy, ProxyMode mode, ICheckedSection backend)
    {
        // Checks use TLS if the traffic does, unless they have their own address or port, or no-check-ssl is set.
        bool apart = server is not { CheckPort: null, CheckAddress: null, CheckAddressPort: null }
            || server.Tls.HasPlainChecks;
        var tls = server.Tls.IsOn && !apart ? server.Tls with { Always = true } : server.Tls;
        bool needed = tls.Always || tls.IsOn || HasTlsConnectRule(server.HealthCheck ?? backend);
        try
        {
            if (needed || tls.IsOffered)
            {
                return WithContext(tls, server, proxy, mode);
            }

            return tls;
        }
        catch (ConfigurationException) when (!needed)
        {
            // The server works without TLS; "set server ssl on" is refused for it.
            return tls;
        }
    }

    private CheckTls WithContext(CheckTls tls, ServerConfig server, string proxy, ProxyMode mode)
    {
        var key = tls with { Always = true, ServerName = null, VerifyName = null, Protocols = null,
            TrafficProtocols = Array.Empty<string>(), IsOn = false, IsOffered = false, NoReuse = false,
            TrafficName = null, AutomaticName = null, ChecksAskForHost = false, TrafficWire = [] };
        if (!_made.TryGetValue(key, out var made))
        {
            made = Make(tls, server, proxy);
            _made.Add(key, made);
        }

        // In TCP mode any ALPN protocol may be offered. In HTTP mode, "proto h1" on the server line rules out h2.
        return tls with
        {
            Exit = made,
            TrafficName = tls.TrafficName ?? (mode == ProxyMode.Http && tls.IsOffered ? tls.AutomaticName : null),
            TrafficWire = CheckTls.Wire(
                tls.TrafficProtocols.Where(p => mode == ProxyMode.Tcp || p != "h2" || server.Protocol != "h1")),
        };
    }

    /// <summary>Returns true if a connect rule of the section's check uses TLS.</summary>
    private static bool HasTlsConnectRule(ICheckedSection section) =>
        CheckFinisher.RulesOf(section).Any(static r => r is CheckConnect { Tls: true });

    private BackendTlsContext Make(CheckTls tls, ServerConfig server, string proxy)
    {
        if (TlsLibrary.Problem is { } missing)
        {
            throw new ConfigurationException(missing);
        }

        bool verifies = tls.Verify ?? Setting("ssl-server-verify") != "none";
        if (verifies && tls.Authorities is null)
        {
            throw new ConfigurationException(
                "the server's certificate cannot be verified without a CA. Add ca-file FILE, or ca-file @system-ca. To "
                + "trust any certificate, add verify none.");
        }

        var store = context.Certificates;
        if (tls.Certificate is { } certificate && store.Load(certificate, out string? problem) is null)
        {
            throw new ConfigurationException(problem!);
        }

        var versions = Versions(tls.Versions, server, proxy);
        var whole = tls with
        {
            Verify = verifies, Ciphers = tls.Ciphers ?? Setting("ssl-default-server-ciphers"),
            CipherSuites = tls.CipherSuites ?? Setting("ssl-default-server-ciphersuites"),
            NoTickets = tls.NoTickets ?? Setting("ssl-default-server-options")?.Split(' ')
                .LastOrDefault(static o => o is "no-tls-tickets" or "tls-tickets") == "no-tls-tickets",
            Renegotiates = tls.Renegotiates ?? Setting("ssl-default-server-options")?.Split(' ')
                .LastOrDefault(static o => o is "renegotiate" or "no-renegotiate") != "no-renegotiate",
            Curves = tls.Curves ?? Setting("ssl-default-server-curves"),
            Signatures = tls.Signatures ?? Setting("ssl-default-server-sigalgs"),
            ClientSignatures = tls.ClientSignatures ?? Setting("ssl-default-server-client-sigalgs"),
        };
        int? level = Setting("ssl-security-level") is { } text ? Units.Atoi(text) : null;
        bool keepsSecrets = Setting("tune.ssl.keylog") == "on";
        return new BackendTlsContext(() => Open(whole, versions, level, keepsSecrets, store));
    }

    /// <summary>Creates a TLS context from the current contents of the certificate store.</summary>
    private static TlsClientContext Open(
        CheckTls tls, (int Lowest, int Highest) versions, int? level, bool keepsSecrets, CertificateStore store)
    {
        var made = new TlsClientContext();
        if (keepsSecrets)
        {
            made.KeepSecrets();
        }

        if (level is { } weakest)
        {
            made.SetSecurityLevel(weakest);
        }

        if (tls.NoTickets == true)
        {
            made.RefuseTickets();
        }

        if (tls.Renegotiates == false)
        {
            made.RefuseRenegotiation();
        }

        made.SetVersions(versions.Lowest, versions.Highest);
        made.Trust(store.TrustOf(tls.Authorities, null, tls.Revocations));
        if (tls.Certificate is { } path && store.Certificates.TryGetValue(path, out var certificate))
        {
            made.Show(certificate);
        }

        if (tls.Verify == true)
        {
            made.Verify();
        }

        (string? List, Func<string, bool> Set, string What)[] lists =
        [
            (tls.Ciphers, made.SetCiphers, "SSL cipher list"),
            (tls.CipherSuites, made.SetCipherSuites, "TLS 1.3 cipher suites"),
            (tls.Curves, made.SetCurves, "SSL curves list"),
            (tls.Signatures, list => made.SetSignatures(list, own: false), "SSL signature algorithms list"),
            (tls.ClientSignatures, list => made.SetSignatures(list, own: true), "SSL client signature algorithms list"),
        ];
        var wrong = Array.Find(lists, static l => l.List is not null && !l.Set(l.List));
        if (wrong.List is not null)
        {
            throw new ConfigurationException($"unable to set {wrong.What} to '{wrong.List}'.");
        }

        return made;
    }

    private string? Setting(string keyword) => global.Kept.TryGetValue(keyword, out string? value) ? value : null;

    private (int Lowest, int Highest) Versions(TlsVersions own, ServerConfig server, string proxy)
    {
        const int Lowest = 0x301, Highest = 0x304, All = 0x1E;
        var general = CheckTlsParser.Defaults(Setting("ssl-default-server-options") ?? "");
        int low = own.Lowest > 0 ? own.Lowest : general.Lowest;
        int high = own.Highest > 0 ? own.Highest : general.Highest;
        int without = own.Without | general.Without;
        string head = $"config : [{server.Place}] : 'server {proxy}/{server.Name}' : ";
        if ((low > 0 || high > 0) && without > 0)
        {
            context.Add(Severity.Warning,
                $"{head}ssl-min-ver and ssl-max-ver override this server's options no-sslv3 and no-tlsv1x. Remove "
                + "those.");
        }
        else if ((without & All) > 0)
        {
            int left = All & ~without;
            low = left == 0 ? Highest : 0x300 + BitOperations.TrailingZeroCount(left);
            high = left == 0 ? Lowest : 0x300 + BitOperations.Log2((uint)left);
            for (int v = low + 1; v < high; v++)
            {
                if ((left & (1 << (v & 0xFF))) == 0)
                {
                    context.Add(Severity.Warning,
                        $"{head}backend '{proxy}': server '{server.Name}' turns TLSv1.{v - Lowest} off between two "
                        + "versions that are on. Give one range with ssl-min-ver and ssl-max-ver.");
                }
            }
        }

        if ((high > 0 && high < Lowest) || (high > 0 && low > high))
        {
            throw new ConfigurationException(
                $"backend '{proxy}': the options of server '{server.Name}' leave no TLS version on.");
        }

        return (low < Lowest ? 0 : low, high);
    }
}
