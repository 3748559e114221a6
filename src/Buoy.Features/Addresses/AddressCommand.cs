using System.CommandLine;
using System.Net;
using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Features.Scale;
using Buoy.Service;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Addresses;

/// <summary><c>buoy address</c>: further floating IPs of a running cluster.</summary>
internal static class AddressCommand
{
    public static Command Create()
    {
        var json = Json();
        var list = Describe("list", "Lists the floating IPs and their nodes.", "address list");
        list.Add(json);
        list.SetAction(p => Run("address list", task => Print([.. KnownAddresses.All(task.ReadOverview())],
            p.GetValue(json) ? CommandJson.Default.ListFloatingIpSummary : null, ["ADDRESS", "RESOURCE", "NODE"],
            static ip => [ip.Address, ip.Resource, string.Join(',', ip.Nodes.DefaultIfEmpty("-"))])));
        var known = new Argument<string>("ip") { Description = "a floating IP or its resource", HelpName = "ip" };
        known.CompletionSources.Add(KnownAddresses.Completions);
        return new("address", $"Adds and removes floating IPs. To change one, add the new one first. {ExitCodes}")
        {
            list,
            Change("add", "Adds a floating IP with the settings of the present ones, and names the bind lines that "
                + "lack it.", new("ip") { Description = "a free address, as IP or IP/LENGTH" },
                Force("take it without trying it first"), Add),
            Change("remove", "Removes a floating IP, which ends its connections.", known,
                Force("also the last or the busiest one, or one with a probe or a bind line"), Remove),
        };
    }

    private static Command Change(string word, string text, Argument<string> ip, Option<bool> force,
        Action<DailyTask, string, bool> work)
    {
        var command = Describe(word, text, $"address {word} 192.0.2.25");
        command.Add(ip);
        command.Add(force);
        command.SetAction(p => Run($"address {word}", task =>
        {
            if (Control.ControlPaths.IsPod)
            {
                throw Refusal("a pod's floating IPs come from its manifest");
            }

            RequireRoot("tries the address and reads the balancer's files");
            work(task, p.GetValue(ip)!, p.GetValue(force));
            task.Finish(settles: true);
        }));
        return command;
    }

    private static void Add(DailyTask task, string text, bool force)
    {
        if (ScaleCommand.Problem([text]) is { } wrong)
        {
            throw Refusal(wrong);
        }

        var address = IPAddress.Parse($"{HostText.AddressOf(text)}");
        var o = task.ReadWhenIdle();
        var (model, sharesSubnet) = new AddressPlan(o.Facts.Cib.Root).ModelFor(address);
        if (KnownAddresses.Find(o, text) is null)
        {
            var draft = Draft(o, address, text);
            string? nic = sharesSubnet ? model.Resource.Value("nic") : null;
            if (!force && FloatingIpValidator.Problem(text, model.IsRouted, ExistingCluster.Find(), nic) is { } mistake)
            {
                throw Refusal($"{mistake}. Choose a free address, or take this one with --force");
            }

            task.Commit(draft);
        }

        var added = KnownAddresses.Find(task.ReadOverview(), text)
            ?? throw Refusal($"somebody else has removed {address} again");
        KnownAddresses.PrintPlace(added);
        if (added.Nodes.Count == 0)
        {
            throw Refusal($"buoy explain {added.Resource} says why. To give it up: buoy address remove {address}");
        }

        var binds = Binds(o);
        bool Reaches(IPAddress bound) => bound.Equals(address) || bound.Equals(IPAddress.IPv6Any)
            || (bound.Equals(IPAddress.Any) && bound.AddressFamily == address.AddressFamily);
        var missing = binds.Where(b => $"{b.At.Address}" == model.Address || b.At.Address.Equals(IPAddress.Any))
            .ExceptBy(binds.Where(b => Reaches(b.At.Address)).Select(static b => b.At.Port), static b => b.At.Port);
        foreach (var (place, at) in missing.DistinctBy(static b => b.Place))
        {
            Console.WriteLine($"To do: repeat {place} for {new IPEndPoint(address, at.Port)}, and {HowToLoad(o)}");
        }
    }

    private static CibDraft Draft(ClusterOverview o, IPAddress address, string text)
    {
        var draft = new CibDraft(o);
        if (o.Model.Layout is { Shared.Count: > 0 })
        {
            throw Refusal("all nodes share one routed address. buoy scale out adds a return address, and crm configure "
                + "edit a further shared one");
        }

        if (o.Model.Layout is null)
        {
            draft.Edit(cib => new AddressPlan(cib).Add(address, text.Split('/').ElementAtOrDefault(1)));
            return draft;
        }

        var plan = new ScalePlan(o.Facts.Cib.Root);
        plan.Out([text]);
        plan.Spread([.. o.View.Nodes.Select(static n => n.Name)]);
        draft.Apply(plan.Operations);
        return draft;
    }

    private static void Remove(DailyTask task, string text, bool force)
    {
        var o = task.ReadWhenIdle();
        if (KnownAddresses.Find(o, text) is not { } ip)
        {
            Console.WriteLine($"nothing to remove: {KnownAddresses.Unknown(o, text)}");
            return;
        }

        var draft = new CibDraft(o);
        draft.Edit(cib => new AddressPlan(cib).Release(ip.Resource));
        _ = draft.Edits.SetAttribute(ip.Resource, "meta", "target-role", "Stopped");
        bool IsIt(string address) => HostText.AddressOf(address) == HostText.AddressOf(ip.Address);
        List<string> places = [.. Binds(o).Where(b => IsIt($"{b.At.Address}")).Select(static b => b.Place)
            .Union(o.Balancers.SelectMany(static b => b.Balancer.Binds ?? []).Where(b => IsIt(b.Address))
                .Select(static b => b.Place).Where(_ => o.Files?.Health == Health.Warning))];
        var probes = o.Probes.All.Where(probe => IsIt(probe.Address)).ToList();
        if (!force && HarmOfRemoval(o, ip, places, probes) is { } harm)
        {
            throw Refusal($"{harm}. To go on all the same: --force");
        }

        draft.Edit(cib => ProbeSettings.Remove(cib, probes.Contains));
        task.Commit(draft);
        probes.ForEach(static probe => Console.WriteLine($"the probe {probe.Url} of {probe.Address} is removed"));
        draft = new CibDraft(task.ReadOverview());
        draft.Edit(cib => new CibResources(cib).Find(ip.Resource)?.Element.Remove());
        task.Commit(draft);
        Console.WriteLine($"{ip.Address} is removed");
    }

    private static string? HarmOfRemoval(
        ClusterOverview o, FloatingIpSummary ip, List<string> binds, List<Control.Probe> probes)
    {
        if (ip.Nodes.Count > 0 && KnownAddresses.All(o).Count(static other => other.Nodes.Count > 0) == 1)
        {
            return $"without {ip.Address} no floating IP is served";
        }

        if (binds.Count > 0)
        {
            return $"{ip.Address} is still bound at {string.Join(", ", binds)}. Remove that, and {HowToLoad(o)}";
        }

        if (probes.Count > 0)
        {
            return $"{ip.Address} has the probe {probes[0].Url}, so clients are meant to reach it";
        }

        var rates = (o.Facts.Membership.Traffic ?? []).ToLookup(t => t.Resource == ip.Resource, t => t.ClientRate ?? 0);
        if (rates[true].Sum() > rates[false].Sum())
        {
            return $"in the last minute {ip.Address} had more new clients than the other floating IPs together";
        }

        return null;
    }

    private static string HowToLoad(ClusterOverview o)
    {
        if (o.Facts.Membership.Sharing is null)
        {
            return "reload HAProxy on all nodes";
        }

        return "run buoy apply";
    }

    /// <summary>
    /// Returns the bind addresses in this node's configuration files, including those of an HAProxy that systemd runs.
    /// </summary>
    private static List<(string Place, IPEndPoint At)> Binds(ClusterOverview o) =>
    [
        .. from files in o.Model.Resources.Primitives.Where(static r => r.IsBalancer).Select(ServiceModel.FilesOf)
               .DefaultIfEmpty(InstalledBalancer.Files())
           let config = Path.Exists(files[0]) ? ConfigurationLoader.Load(files, LoadOptions.OfThisNode()).Config : null
           where config is not null
           from bind in config.Binds.Select(static b => (b.Place, At: b.EndPoint ?? b.Quic?.EndPoint))
               .Concat(config.UdpBinds.Select(static b => (b.Place, At: b.EndPoint)))
           where bind.At is not null
           select ($"{bind.Place}", bind.At),
    ];
}
