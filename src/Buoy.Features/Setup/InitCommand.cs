using System.CommandLine;
using System.Net;
using System.Text;
using Buoy.Features.Addresses;
using Buoy.Features.Check;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Setup;

/// <summary>
/// <c>buoy init</c>: makes this machine the first node of a cluster. Writes the files that are missing, starts the
/// service, configures a floating address, and invites the next node.
/// </summary>
internal static class InitCommand
{
    /// <summary>The command exits with 0 if the node runs.</summary>
    public static Command Create()
    {
        var address = new Option<string?>("--address")
        {
            Description = "floating IP that clients use; the load balancer runs beside it",
            HelpName = "IP[/LENGTH]",
        };
        var gateway = new Option<string?>("--server-gateway")
        {
            Description = "for servers behind another interface: a floating IP there, which protects their connections",
            HelpName = "IP[/LENGTH]",
        };
        var crm = new Option<string?>("--crm")
        {
            Description = "lines for crm configure, taken if the cluster has no resources", HelpName = "FILE",
        };
        var cluster = new Option<string>("--cluster")
        {
            Description = "the cluster's name (default: buoy)", HelpName = "NAME",
        };
        var node = new Option<string?>("--node-address")
        {
            Description = "this node's own address, which the other nodes use (default: chosen and printed)",
            HelpName = "IP",
        };
        var alone = new Option<bool>("--no-invite") { Description = "do not wait for another node" };
        var bgp = new Option<string[]>("--bgp")
        {
            Description = "announce the floating IP to this router through BIRD; may be repeated", HelpName = "IP",
        };
        var ownAs = new Option<uint>("--as") { Description = "with --bgp: the nodes' AS number", HelpName = "N" };
        var peerAs = new Option<uint>("--peer-as") { Description = "with --bgp: the routers' AS", HelpName = "N" };
        var kubernetes = new Option<string[]>("--kubernetes")
        {
            Description = "API servers: haproxy.cfg gets a section that balances port 6443 of the floating IP to them",
            HelpName = "IP[:PORT]...", AllowMultipleArgumentsPerToken = true,
        };
        var service = new Option<string[]>("--service")
        {
            Description = "your own service without data, such as nginx, which systemd runs on every node in place of "
                + "the built-in balancer; may be repeated", HelpName = "UNIT",
        };
        var allActive = new Option<string[]>("--all-active")
        {
            Description = $"all nodes serve. It takes, {Scale.ScaleCommand.Further}", HelpName = "IP...",
            Arity = ArgumentArity.ZeroOrMore, AllowMultipleArgumentsPerToken = true,
        };
        var site = new Option<string[]>("--site")
        {
            Description = "a web site's names: writes a haproxy.cfg that serves it, in plain HTTP unless --cert or "
                + "--acme is given", HelpName = "NAME...", AllowMultipleArgumentsPerToken = true,
        };
        var siteOptions = new SiteArguments("with --site: ");
        var force = new Option<bool>("--force")
        {
            Description = "take the floating IP without trying it first, and a certificate that browsers would refuse",
        };
        var root = new Command("init",
            "Makes this machine the first node of a cluster: writes the files that are missing, starts the service, "
                + "and prints the command with which the next node joins. Files that exist are left as they are. "
                + "It can be repeated, and fails if its options contradict the existing cluster.")
        {
            address, site, siteOptions.Servers, siteOptions.Cert, siteOptions.Key, siteOptions.Acme,
            service, kubernetes, gateway, crm, cluster, node, alone, bgp,
            ownAs, peerAs, allActive, force,
        };
        root.SetAction(p =>
        {
            var routing = new Bgp(p.GetValue(bgp) ?? [], p.GetValue(ownAs), p.GetValue(peerAs));
            string[]? further = p.GetResult(allActive) is null ? null : p.GetValue(allActive) ?? [];
            var web = siteOptions.Read(p, p.GetValue(site) ?? []);
            return Init(p.GetValue(address), p.GetValue(crm), p.GetValue(cluster), p.GetValue(node),
                p.GetValue(alone), routing, p.GetValue(gateway), p.GetValue(kubernetes) ?? [],
                p.GetValue(service) ?? [], further, web, p.GetValue(force));
        });
        return root;
    }

    /// <param name="further">The addresses of --all-active, or null if only one node is active.</param>
    private static int Init(
        string? floating, string? crm, string? cluster, string? node, bool alone, Bgp bgp, string? gateway,
        string[] kubernetes, string[] services, string[]? further, SiteOptions web, bool force)
    {
        if (ProcessControl.EffectiveUser != 0)
        {
            return Fail("only root can write /etc and start services");
        }

        var vip = HostText.AddressOf(floating);
        if (floating is not null && vip is null)
        {
            return Fail($"--address is '{floating}', expected an IP address, as in 192.0.2.10 or 192.0.2.10/24");
        }

        if (gateway is not null
            && (HostText.AddressOf(gateway) is not { } inner || inner.IsV6 != vip?.IsV6 || inner == vip))
        {
            return Fail($"--server-gateway is '{gateway}', expected a second IP address of the family of --address");
        }

        if (crm is not null && (floating is not null || !File.Exists(crm)))
        {
            return Fail(floating is not null ? "--crm and --address exclude each other" : $"{crm}: no such file");
        }

        string? own = node ?? NodeAddress.Choose(UdpInterfaces.List(), vip)?.ToString();
        if (own is null)
        {
            return Fail("this machine has no address but loopback: give --node-address");
        }

        if (UdpAddress.Parse(own) is null)
        {
            return Fail($"--node-address is '{own}', expected an IP address");
        }

        if (services.Length > 0 && (kubernetes.Length > 0 || gateway is not null))
        {
            return Fail("--kubernetes and --server-gateway need the built-in balancer, so they exclude --service");
        }

        if (web.AreGiven && (vip is null || services.Length > 0 || kubernetes.Length > 0))
        {
            return Fail("--site needs --address, and excludes --service and --kubernetes");
        }

        if ((bgp.Problem(vip)
            ?? services.Select(ExternalService.Problem).OfType<string>().FirstOrDefault()) is { } problem)
        {
            return Fail(problem);
        }

        string[] wanted = [.. new[] { floating, gateway }.OfType<string>()];
        bool isRouted = floating is not null && bgp.Routers.Length > 0;
        bool isPlain = floating is not null && gateway is null && services.Length == 0;
        if (further is not null && AllActiveProblem(further, isPlain ? vip : null, isRouted) is { } unfit)
        {
            return Fail($"--all-active: {unfit}");
        }

        var existing = ExistingCluster.Find();
        string? former = floating is null || existing.HasAddress(floating) ? null : UnfinishedInit.Address(existing);
        if ((existing.RingConflict(cluster, node)
            ?? existing.AddressConflict(former is null ? wanted : [former, .. wanted[1..]], isRouted)
            ?? existing.ServiceConflict(services)
            ?? RingKeySetup.Conflict(existing.Ring)) is { } conflict)
        {
            return Fail($"{conflict}. Nothing was changed");
        }

        string? ProblemOf(string address)
        {
            if (HostText.AddressOf(address) == UdpAddress.Parse(own))
            {
                return $"{own} is this node's own address";
            }

            return FloatingIpValidator.Problem(address, isRouted && address != gateway, existing);
        }

        var mistakes = wanted.Concat(further ?? []).Where(a => !force && !existing.HasAddress(a)).Select(ProblemOf);
        if (mistakes.OfType<string>().FirstOrDefault() is { } mistake)
        {
            return Fail($"{mistake}. Nothing was changed. Choose a free address, or take this one with --force");
        }

        var fronts = (isRouted ? [] : further ?? []).Select(static a => IPAddress.Parse($"{HostText.AddressOf(a)}"));
        if (ApiSection.Plan(kubernetes, vip, fronts, existing, problem => Fail(problem)) is not { } api)
        {
            return 1;
        }

        if (further is not null && api.Parameters.Length > 0)
        {
            return Fail("--all-active: --kubernetes names this machine, expected API servers on other machines");
        }

        var site = web.AreGiven ? PlanSite(web, vip!.Value, further is not null, existing, force) : null;
        if (web.AreGiven && site is null)
        {
            return 1;
        }

        if (bgp.Routers.Length > 0 && !BirdFile.Install("init", BirdFile.Text(bgp.As,
            [.. bgp.Routers.Select(r => BgpNeighbour.Parse(r, bgp.PeerAs))], [IPAddress.Parse(own)])))
        {
            return 1;
        }

        bool isRebound = former is not null && ApiSection.Rebind($"{HostText.AddressOf(former)}", $"{vip}");
        if (former is not null && UnfinishedInit.Replace(former, floating!, existing) is { } failure)
        {
            return Fail(failure);
        }

        if (floating is not null && !existing.HasAddress(floating))
        {
            UnfinishedInit.Begin(floating);
        }

        if (bgp.Routers.Length > 0)
        {
            Console.WriteLine(Check.RouterRequirements.Text);
        }

        bool adoptsFile = floating is not null && site is null && services.Length == 0 && !existing.HasBalancer;
        if (adoptsFile && !AdoptedFile.IsUsable())
        {
            return 1;
        }

        if (existing.IsDebianPlaceholder)
        {
            File.Move(NodeFiles.Corosync, NodeFiles.Corosync + ".before-init", overwrite: true);
            Console.WriteLine($"kept the placeholder of Debian's corosync as {NodeFiles.Corosync}.before-init");
        }

        // serve-alone is not set if the operator wrote the quorum settings, because it would change their meaning.
        bool servesAlone = !File.Exists(NodeFiles.Corosync)
            || StarterFiles.HasOwnQuorum(File.ReadAllText(NodeFiles.Corosync));
        RingKeySetup.Write(existing.Ring, () => Text(StarterFiles.CorosyncConf(cluster ?? "buoy", HostName.Full, own)));
        if (site is not null)
        {
            site.Write();
        }
        else if (services.Length == 0 && (api.Text.Length == 0 || !File.Exists(NodeFiles.Balancer)))
        {
            WriteMissing(NodeFiles.Balancer,
                () => Text(further is null ? StarterFiles.HaproxyCfg : StarterFiles.AllActiveCfg),
                NodeFiles.Private, NodeFiles.BalancerGroup);
        }

        string? lines = null;
        if (crm is not null)
        {
            lines = Cib.CibFile.ReadText(crm, InputFile.OpenRead);
        }
        else if (floating is not null)
        {
            string parameters = api.Parameters + (gateway is null ? "" : " protection=auto");
            lines = StarterFiles.ClusterCrm(floating, servesAlone, isRouted, parameters,
                InstalledBalancer.CrmParameters(), services);
        }

        if (gateway is not null)
        {
            lines = lines + StarterFiles.ServerGateway(gateway);
        }

        if (further is null && !api.Add())
        {
            return 1;
        }

        if (services.Length > 0 && !ExternalService.Install("init", services))
        {
            return 1;
        }

        if (!ClusterStart.Service("init") || (lines is not null && !ClusterStart.Configure("init", lines)))
        {
            return 1;
        }

        bool needsApply = existing.HasBalancer || existing.OtherMembers.Count > 0;
        if (isRebound && needsApply && !ApiSection.Commit())
        {
            return 1;
        }

        if (site is not null && !SitePlan.Activate(needsApply))
        {
            return 1;
        }

        // The balancer can bind only the floating IPs that the cluster has, so the section comes after them.
        if (further is not null
            && (Scale.ScaleCommand.Out("init", further) != 0 || !(api with { IsRunning = true }).Add()))
        {
            return 1;
        }

        if (isPlain && further is null && site is null && SpliceWarnings.ProtectsOnlyKubernetes())
        {
            Console.WriteLine("Connections to Kubernetes API servers survive the crash of a node. Others in mode tcp "
                + $"can too,\nif their servers accept {vip} as a client: "
                + "crm resource param address set protection auto");
        }

        if (services.Length > 0 && crm is null && lines is not null)
        {
            Console.WriteLine("The check alive is of the kind service: a node on which it fails cannot serve.");
        }

        int status = Finish(wanted, isRouted, alone, site);
        if (status == 0 && floating is not null && ExistingCluster.Find().OwnersOf(floating).Count > 0)
        {
            UnfinishedInit.End();
        }

        return status;
    }

    /// <summary>Checks a site without changing anything. Prints why it is refused, and then returns null.</summary>
    private static SitePlan? PlanSite(
        SiteOptions options, UdpAddress floating, bool isAllActive, ExistingCluster existing, bool force)
    {
        try
        {
            var site = WebSite.Parse(options) with { HasIpv6 = floating.IsV6, IsAllActive = isAllActive };
            if (existing.SiteConflict() is { } conflict)
            {
                throw new FormatException(conflict);
            }

            return SitePlan.Make(site, options, floating, force);
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            Fail($"{e.Message}\nNothing was changed");
            return null;
        }
    }

    /// <param name="first">The first floating IP, or null if the other options allow no further one.</param>
    private static string? AllActiveProblem(string[] further, UdpAddress? first, bool isRouted)
    {
        if (first is not { } floating)
        {
            return "it needs --address, and excludes --service and --server-gateway";
        }

        if (further.Length == 0 && !isRouted)
        {
            return "expected a floating IP for each further node after it, or --bgp";
        }

        return Scale.ScaleCommand.Problem(further)
            ?? further
                .Where(a => HostText.AddressOf(a) == floating || HostText.AddressOf(a)!.Value.IsV6 != floating.IsV6)
                .Select(static a => $"found {a}, expected another address of the family of --address").FirstOrDefault();
    }

    private static ExistingCluster AwaitBinds(ExistingCluster cluster, string floating)
    {
        const int PauseMs = 200, MaxTries = 50;
        for (int tries = 0; tries < MaxTries && cluster.AwaitsBinds(floating); tries++)
        {
            Thread.Sleep(PauseMs);
            cluster = ExistingCluster.Find();
        }

        return cluster;
    }

    /// <param name="wanted">The floating IP, and that of the servers' segment.</param>
    private static int Finish(string[] wanted, bool isRouted, bool alone, SitePlan? site)
    {
        // Resources that the daemon had stored are known only now that it runs.
        var existing = ExistingCluster.Find();
        if (existing.AddressConflict(wanted, isRouted) is { } stored)
        {
            return Fail(stored);
        }

        if (wanted is [var floating, ..])
        {
            Console.WriteLine(AwaitBinds(existing, floating).WhoServes(floating));
        }

        if (wanted is [var front, var gateway])
        {
            Console.WriteLine(
                Check.ServerSegments.Route($"{HostText.AddressOf(front)}", $"{HostText.AddressOf(gateway)}"));
        }

        site?.Report();
        site?.AddProbe($"{HostText.AddressOf(wanted[0])}", isRouted, namesAddress: existing.FloatingIpCount > 1);
        if (!alone && existing.OtherMembers is [_, ..] others)
        {
            Console.WriteLine($"{string.Join(" and ", others)} joined already; buoy invite adds a further node");
            return 0;
        }

        if (alone)
        {
            return 0;
        }

        return CommandRunner.Run(InviteCommand.Create());
    }

    private sealed record Bgp(string[] Routers, uint As, uint PeerAs)
    {
        public string? Problem(UdpAddress? floating)
        {
            if (Routers.Length == 0)
            {
                if (As + (ulong)PeerAs > 0)
                {
                    return "--as and --peer-as need --bgp";
                }

                return null;
            }

            if (Array.Find(Routers, static r => UdpAddress.Parse(r) is null) is { } wrong)
            {
                return $"--bgp is '{wrong}', expected the IP address of a router";
            }

            if (Array.Find(Routers, LacksValidInterface) is { } local)
            {
                return $"--bgp is '{local}', expected an interface of this machine after it, as in fe80::1%eth0";
            }

            if (As == 0 || PeerAs == 0)
            {
                return "--bgp needs --as and --peer-as, each a number from 1 to 4294967295";
            }

            if (floating is { } f && Routers.All(r => UdpAddress.Parse(r)!.Value.IsV6 != f.IsV6))
            {
                return $"--bgp names no router with an {(f.IsV6 ? "IPv6" : "IPv4")} address, as the floating IP has";
            }

            if (File.Exists(BirdFile.Program))
            {
                return null;
            }

            return BirdFile.Missing;
        }

        private static bool LacksValidInterface(string router)
        {
            var neighbour = BgpNeighbour.Parse(router, 0);
            if (neighbour.Interface is { } name)
            {
                return !UdpInterfaces.List().Any(i => i.Name == name);
            }

            return neighbour.Address.IsIPv6LinkLocal;
        }
    }

    /// <summary>Writes a file unless it exists, and says which it was.</summary>
    public static void WriteMissing(
        string path, Func<byte[]> content, UnixFileMode mode = NodeFiles.Public, string? group = null)
    {
        bool there = File.Exists(path);
        if (!there)
        {
            NodeFiles.Write(path, content(), mode, group);
        }

        Console.WriteLine(there ? $"{path} exists and is left as it is" : $"wrote {path}");
    }

    private static byte[] Text(string text) => Encoding.UTF8.GetBytes(text);

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy init: {message}");
        return 1;
    }
}
