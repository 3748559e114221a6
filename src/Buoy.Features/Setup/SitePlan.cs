using System.Net;
using System.Text;
using Buoy.Balancer.Loading;
using Buoy.Control;
using Buoy.Features.Apply;
using Buoy.Features.Floor;
using Buoy.Features.Probes;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Replication;

namespace Buoy.Features.Setup;

/// <summary>What <c>buoy init --site</c> does beyond making a node. Nothing is changed until all is checked.</summary>
/// <param name="Pem">The certificate and its key, or null if the user gave none.</param>
internal sealed record SitePlan(WebSite Site, byte[]? Pem, bool IsSelfSigned, IReadOnlyList<SiteServer> Servers)
{
    private const int BadRequest = 400;

    /// <summary>The port at which clients arrive, or null for the usual one.</summary>
    public int? Port { get; init; }

    /// <summary>The certificate's names that the site does not have.</summary>
    public IReadOnlyList<string> OtherNames { get; init; } = [];

    private byte[] Config => Encoding.UTF8.GetBytes(Site.HaproxyCfg());

    /// <summary>Throws <see cref="FormatException"/> with a message for the user, or what reading throws.</summary>
    /// <param name="force">Whether a certificate that browsers would refuse is taken with a warning.</param>
    public static SitePlan Make(WebSite site, SiteOptions options, UdpAddress floating, bool force) =>
        Check(site, options, [floating], force, static plan => plan.RefuseOtherFiles());

    /// <summary>Checks the certificate and asks the servers, whatever haproxy.cfg will have the site.</summary>
    /// <param name="checkFiles">It gets the plan before anything slow is done.</param>
    public static SitePlan Check(
        WebSite site, SiteOptions options, IEnumerable<UdpAddress> floating, bool force,
        Action<SitePlan>? checkFiles = null)
    {
        RefuseLoop(site, floating);
        byte[]? pem = options.Cert is null ? null : SiteCheck.ReadPem(options.Cert, options.Key);
        string source = options.Key is null ? $"{options.Cert}" : $"{options.Cert} + {options.Key}";
        var plan = new SitePlan(site, pem, IsSelfSigned: false, []);
        checkFiles?.Invoke(plan);
        var certificate = SiteCheck.Run(site, pem, source);
        if (certificate is not null)
        {
            Judge(site, certificate with { File = options.Cert! }, force);
        }

        return plan with
        {
            IsSelfSigned = certificate?.Chain == ChainKind.SelfSigned, Servers = SiteServer.AskAll(site),
            OtherNames = [.. certificate?.Names.Except(site.Names, StringComparer.OrdinalIgnoreCase) ?? []],
        };
    }

    /// <summary>The certificate comes first, so that haproxy.cfg never names a file that is missing.</summary>
    public void Write()
    {
        if (Pem is not null)
        {
            InitCommand.WriteMissing(WebSite.Certificate, () => Pem, NodeFiles.Secret);
        }

        if (File.Exists(NodeFiles.Balancer) && !IsRepeated())
        {
            string kept = Enumerable.Range(1, int.MaxValue).Select(KeptName).First(static name => !Path.Exists(name));
            File.Move(NodeFiles.Balancer, kept);
            Console.WriteLine($"kept the previous haproxy.cfg, which had no site, as {kept}");
        }

        if (OtherNames.Count > 0 && !File.Exists(NodeFiles.Balancer))
        {
            Console.WriteLine($"The certificate is also for {string.Join(", ", OtherNames)}. A name that no site has "
                + "gets 421.\nTo serve one as this site, add it to the line 'acl own_name' and run buoy apply.");
        }

        InitCommand.WriteMissing(NodeFiles.Balancer, () => Config, NodeFiles.Private, NodeFiles.BalancerGroup);
    }

    /// <summary>Has the running cluster load the site. Returns false on failure.</summary>
    /// <param name="needsApply">Whether a balancer or another node may still have the previous files.</param>
    public static bool Activate(bool needsApply)
    {
        // The operator has asked for another site, so its differences need no question.
        if (needsApply && CommandRunner.Run(ApplyCommand.Apply(), "--yes") != 0)
        {
            Console.Error.WriteLine("buoy init: the cluster has not loaded the site. Correct that, remove any probe of "
                + "the previous site, and repeat this");
            return false;
        }

        return true;
    }

    /// <summary>Prints what does not work yet.</summary>
    public void Report()
    {
        foreach (var server in Servers.Where(static s => s.Failure is not null))
        {
            Console.Error.WriteLine($"WARNING: the server {server.Address} {server.Failure}, so it gets no clients "
                + $"yet. If it is mistyped, edit {NodeFiles.Balancer} and run buoy apply");
        }

        // That is what nginx and Apache give to plain HTTP on their port for TLS.
        foreach (var server in Servers.Where(static s => s.Status == BadRequest))
        {
            Console.Error.WriteLine($"WARNING: the server {server.Address} responds to GET / with the status 400, so "
                + "clients will get that. If that port expects TLS, name the one for plain HTTP, or add 'ssl' and "
                + $"'ca-file' to its line in {NodeFiles.Balancer}. Then run buoy apply");
        }

        if (IsSelfSigned)
        {
            Console.Error.WriteLine("WARNING: the certificate is self-signed, so browsers will warn");
        }

        if (Site.Contact is not null)
        {
            Console.WriteLine($"Let's Encrypt must reach port 80 of the floating IP as {string.Join(", ", Site.Names)}."
                + "\nUntil it has issued the certificate, browsers warn; buoy status says why.");
        }
    }

    /// <summary>Adds the site's probe if it passes now, and otherwise prints the command for later.</summary>
    /// <param name="namesAddress">Whether a command must name the floating IP, because there are several.</param>
    public void AddProbe(string address, bool isRouted, bool namesAddress)
    {
        var probe = ProbeFor(address, isRouted);
        bool hasServer = Servers.Any(static s => s.Failure is null);
        if ((hasServer ? ProbeCommand.AddUnlessKnown(probe) : "no server responds") is { } failure)
        {
            Console.WriteLine($"The site has no probe yet: {failure}\nOnce it is served, add one. An apply that breaks "
                + $"it goes back:\n\n  {CommandFor(probe, namesAddress)}\n");
        }
    }

    /// <summary>
    /// The probe verifies the certificate's name and dates, but not its issuer. ACME may not have issued it yet, and a
    /// node that joins later may not trust its authority.
    /// </summary>
    /// <param name="isRouted">Whether the floating IP is announced by BGP, so that only its node can reach it.</param>
    internal Probe ProbeFor(string address, bool isRouted)
    {
        var serving = Servers.Where(static s => s.Failure is null).ToList();
        string port = Port is null || Port == Site.Ports[^1] ? "" : $":{Port}";
        return new($"{(Site.HasTls ? "https" : "http")}://{Site.Names[0]}{port}/", address)
        {
            Text = serving.Select(static s => s.Text).Distinct().ToList() is [var text] ? text : null,
            Status = serving.Select(static s => s.Status).Distinct().ToList() is [> BadRequest and var code]
                ? code : null,
            TrustsAnyIssuer = Site.HasTls,
            IsLocal = isRouted,
        };
    }

    private string CommandFor(Probe probe, bool namesAddress)
    {
        string text = ShellWord.Quote(probe.Text ?? "WORDS");
        string issuer = probe.TrustsAnyIssuer ? " --any-issuer" : "";
        string local = probe.IsLocal ? " --local" : "";
        string target = namesAddress ? $" --address {probe.Address}" : "";
        return $"buoy probe add {probe.Url} --text {text}{issuer}{local}{target}";
    }

    private static string KeptName(int number) =>
        number == 1 ? $"{NodeFiles.Balancer}.before-init" : $"{NodeFiles.Balancer}.before-init.{number}";

    private static bool Has(string path, byte[] content) => File.ReadAllBytes(path).AsSpan().SequenceEqual(content);

    private static void RefuseLoop(WebSite site, IEnumerable<UdpAddress> floating)
    {
        var own = UdpInterfaces.List().Select(static i => i.Address).Concat(floating).ToList();
        bool IsOwn(IPAddress ip) => IPAddress.IsLoopback(ip) || own.Exists(a => a == UdpAddress.Parse($"{ip}"));
        if (site.Servers.FirstOrDefault(s => site.Ports.Contains(s.Port) && IsOwn(s.Address)) is { } server)
        {
            throw new FormatException($"--server is '{server}', where the balancer itself will listen. Expected "
                + "another machine, or another port of this one");
        }
    }

    private static void Judge(WebSite site, OfferedCertificate certificate, bool force)
    {
        var flaws = SiteCheck.Flaws(site, certificate);
        if (flaws.Count > 0 && !force)
        {
            string chain = certificate.Chain == ChainKind.Missing
                ? "--cert takes the whole chain, as in fullchain.pem. Append the certificate of a private authority.\n"
                : "";
            throw new FormatException($"{string.Join('\n', flaws)}\n{chain}--force takes the certificate as it is");
        }

        flaws.ForEach(static flaw => Console.Error.WriteLine($"WARNING: {flaw}"));

        // A private authority and a gap in a public one's chain look the same from here.
        if (flaws.Count == 0 && certificate is { Chain: ChainKind.Intermediate, UnknownIssuer: not "" })
        {
            Console.Error.WriteLine($"WARNING: the certificate's chain ends at {certificate.UnknownIssuer}, which this "
                + "machine does not trust, so clients fail unless they do. If that is no private root, append it");
        }
    }

    /// <summary>Whether haproxy.cfg is the untouched one of a plain init, or has no proxy, as Debian's.</summary>
    private static bool HasPlaceholder()
    {
        string text = File.ReadAllText(NodeFiles.Balancer);
        if (text == StarterFiles.HaproxyCfg || text == StarterFiles.AllActiveCfg)
        {
            return true;
        }

        // Debian's file need not load here, because the error pages that it names may have gone with its package.
        HashSet<string> keywords = [];
        var options = LoadOptions.OfThisNode() with { OnLine = (words, _) => keywords.UnionWith(words.Take(1)) };
        _ = ConfigurationLoader.Load([NodeFiles.Balancer], options);
        return !keywords.Overlaps(["frontend", "backend", "listen", "log-forward", "bind", "dgram-bind", "server"]);
    }

    private bool IsRepeated() => Site.IsWrittenIn(File.ReadAllText(NodeFiles.Balancer));

    private void RefuseOtherFiles()
    {
        bool hasConfig = File.Exists(NodeFiles.Balancer);
        bool isRepeated = hasConfig && IsRepeated();
        if (hasConfig && !isRepeated && !HasPlaceholder())
        {
            throw new FormatException($"{NodeFiles.Balancer} exists, and is not what these options would write. To "
                + "keep it, edit it and run buoy apply, or leave out --site and its options. To replace it, move it "
                + "away first");
        }

        if (!Site.HasTls || !File.Exists(WebSite.Certificate))
        {
            return;
        }

        // After an earlier run with --acme, the file has the certificate that was ordered.
        bool isExpected = Pem is null ? isRepeated : Has(WebSite.Certificate, Pem);
        if (!isExpected)
        {
            throw new FormatException($"{WebSite.Certificate} exists with another certificate or key. To use it, give "
                + $"only --cert {WebSite.Certificate}. To replace it, move it away first");
        }
    }
}
