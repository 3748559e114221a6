using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Links;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Reports this balancer's <see cref="Inventory"/> to one daemon. Control thread only.</summary>
internal sealed class InventoryReporter(ControlPlane plane)
{
    /// <summary>With more certificates than this, the inventory is read less often than once a second.</summary>
    private const int CertificatesPerSecond = 200;
    private const int MaxNamed = 20;

    private readonly CertificateVerdicts _verdicts = new();
    private Inventory? _sent;
    private int _seconds;

    private BalancerConfig Config => plane.State.Config;

    private IEnumerable<BindConfig> Binds => Config.Binds.Where(b => !Config.Proxies[b.Proxy].Disabled);

    private int? SecurityLevel =>
        Config.Global.Kept.TryGetValue("ssl-security-level", out string? level) ? Language.Units.Atoi(level) : null;

    private IEnumerable<Tls.ListenerTlsContext> Listeners =>
        Binds.Select(static b => b.Tls?.Entrance).OfType<Tls.ListenerTlsContext>().Distinct();

    /// <inheritdoc cref="Inventory.Ports"/>
    public static string PortsOf(BalancerConfig config) => PortSettings.Line((
        from bind in config.Binds
        let proxy = config.Proxies[bind.Proxy]
        where !proxy.Disabled && bind.EndPoint is not null
        let hasBackend = proxy.Servers.Count > 0 || proxy.DefaultBackend is not null || proxy.Rules?.Backends is [_, ..]
        select new PortSettings(bind.EndPoint!.Port, bind.Tls is not null, bind.AcceptProxy, hasBackend)).Distinct());

    public static List<ServerLine> LinesOf(BalancerConfig config) =>
    [
        .. from server in config.Servers
           where server is { Unseen: false, Dynamic: false }
           group server by (server.Proxy, server.Host, server.Port) into same
           let sharesName = same.Skip(1).Any()
           from server in same
           let isFilledLater = server.Resolvers is not null || server.InitAddr.Contains("none")
           let isDnsSlot = server.IsName && isFilledLater && (sharesName || server.Host is ['_', ..])
           select new ServerLine(
               $"{config.Proxies[server.Proxy].Name}/{server.Name}", server.LineDigest, !server.Disabled && !isDnsSlot),
    ];

    public static void WriteLinesIfAsked(BalancerConfig config)
    {
        if (Environment.GetEnvironmentVariable(ServerLine.Variable) is not { Length: > 0 } path)
        {
            return;
        }

        try
        {
            File.WriteAllLines(path, LinesOf(config).Select(static line => line.Text));
        }
        catch (IOException)
        {
            // The list only serves a warning, and a full disk must not fail the check.
        }
    }

    /// <summary>Called when a new daemon has connected, which needs the whole inventory again.</summary>
    public void Restart() => _sent = null;

    /// <summary>Called once a second. Returns null if there is nothing new to report.</summary>
    public Frame? Report()
    {
        bool isDue = _sent is null || ++_seconds * CertificatesPerSecond >= _sent.Certificates.Count;

        // The first report is made during the start, for which clients may be waiting.
        if (_sent is not null && (isDue || _verdicts.IsBehind))
        {
            var loaded = Listeners.SelectMany(FilesOf).Select(file => Config.Certificates.Certificates[file]);
            _verdicts.JudgeSome(loaded, SecurityLevel);
        }

        if (!isDue)
        {
            return null;
        }

        _seconds = 0;
        var present = new Inventory(_sent?.Addresses ?? [.. Addresses()], Certificates(),
            [.. plane.Proxies.Where(IsPaused).Select(static p => p.Config.Name)])
        {
            Ports = _sent?.Ports ?? PortsOf(Config),
            Damage = [.. Config.Certificates.Damage.Values.Distinct().Take(MaxNamed)],
            Mistakes = [.. Config.Mistakes.Take(MaxNamed)],
            Closed = [.. Config.ClosedProxies.Take(MaxNamed)],
            Servers = _sent?.Servers ?? LinesOf(Config),
            Unresolved = [.. plane.LateNames.Missing.Take(MaxNamed)],
            Variables = Config.Files.Variables,
        };
        bool isKnown = _sent is not null && _sent.Certificates.SequenceEqual(present.Certificates)
            && _sent.Paused.SequenceEqual(present.Paused) && _sent.Damage.SequenceEqual(present.Damage)
            && _sent.Unresolved.SequenceEqual(present.Unresolved);
        if (isKnown)
        {
            return null;
        }

        _sent = present;
        return new(FrameKind.Inventory, Body: (present with { Offers = TlsOffers.Of(Config) }).Write());
    }

    private static bool IsPaused(ProxyRuntime proxy) =>
        !proxy.Stopped && proxy.Config.HasFrontend && (proxy.Paused || proxy.MaxConn == 0);

    /// <summary>An inherited or transparent socket can get the clients of any address.</summary>
    private IEnumerable<BoundAddress> Addresses() => (
        from bind in Binds.Concat<ListenerConfig>(Config.UdpBinds)
            .Concat(Config.LogForwards.SelectMany(static f => f.Datagrams.Concat(f.Streams)))
        let address = AddressOf(bind)
        where address is not null && !Language.VanishedNames.IsStandIn(address)
        let isWildcard = address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)
        let mustBeLocal = !isWildcard && bind is { Interface: null, Namespace: null, EndPoint: not null }
        select new BoundAddress(address, $"{bind.Place}", mustBeLocal))
        .DistinctBy(static b => (b.Address, b.MustBeLocal));

    private static IPAddress? AddressOf(ListenerConfig bind)
    {
        if (bind.Fd is not null || bind.Transparent)
        {
            return IPAddress.IPv6Any;
        }

        var endPoint = bind.EndPoint ?? (bind as BindConfig)?.Quic?.EndPoint;
        return endPoint?.Address;
    }

    private IEnumerable<string> FilesOf(Tls.ListenerTlsContext listener) =>
        listener.Entries.SelectMany(static e => e.Paths).Where(Config.Certificates.Certificates.ContainsKey).Distinct();

    private List<LoadedCertificate> Certificates()
    {
        var store = Config.Certificates.Certificates;
        var errors = plane.Acme.RenewalErrors();
        Dictionary<string, LoadedCertificate> found = [];
        foreach (var listener in Listeners)
        {
            var files = FilesOf(listener).ToList();
            bool hasAnother = files.Count > 1 && files.Exists(f => store[f].End > DateTimeOffset.UtcNow);
            foreach (string file in files)
            {
                var loaded = store[file];

                // The default among several certificates is often one that only scanners get.
                bool isUsed = loaded.WasRequested || (loaded.WasDefault && !hasAnother);
                Add(new(file, loaded.Facts.NotBefore.ToUnixTimeSeconds(), loaded.End.ToUnixTimeSeconds(), isUsed,
                    errors.GetValueOrDefault(file, ""))
                {
                    Part = loaded.End < loaded.Facts.NotAfter ? ExpiringPart.Intermediate : ExpiringPart.Certificate,
                    Refusal = _verdicts.RefusalOf(loaded),
                });
            }

            ClientTrust.Of(listener, Config.Certificates, DateTimeOffset.UtcNow).ToList().ForEach(Add);
        }

        return [.. found.Values];

        // The file name is a metric's label, so each file has one entry, with its earliest expiry.
        void Add(LoadedCertificate next)
        {
            var known = found.GetValueOrDefault(next.File, next);
            var first = next.NotAfter < known.NotAfter ? next : known;
            found[next.File] = first with
            {
                IsUsed = known.IsUsed || next.IsUsed, Refusal = known.Refusal ?? next.Refusal,
            };
        }
    }
}
