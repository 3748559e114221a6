using System.Text;
using System.Xml.Linq;
using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Service;
using Buoy.Service.Verdicts;
using Buoy.Shell;
using Buoy.Shell.Terminal;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Migrate;

/// <summary>
/// <c>buoy migrate --apply</c>. The files of the last conversion show which parts of the configuration came from it.
/// </summary>
/// <param name="directory">The directory with those files.</param>
internal sealed class ConversionApply(DailyTask task, string directory, bool isDryRun, bool force)
{
    private string CrmPath => Path.Combine(directory, "cluster.crm");

    private string CfgPath => Path.Combine(directory, "haproxy.cfg");

    private string EarlierCfg => File.Exists(CfgPath) ? File.ReadAllText(CfgPath) : "";

    public void Run(List<(string Name, string Text)> files, string[] nodes, HaproxyService options)
    {
        var o = task.ReadWhenIdle();
        var plan = Convert(o, files, nodes, options with { ConvertedCfg = EarlierCfg });
        var next = ConversionValidator.Read(plan);
        var earlier = File.Exists(CrmPath) ? ConversionValidator.ReadCrm(File.ReadAllText(CrmPath)) : null;
        if (earlier is null && !force)
        {
            throw Refusal($"{CrmPath} of the last conversion is missing. Run this where that was made, name its "
                + "directory with --into, or use --force, which overwrites values and deletes nothing");
        }

        var draft = new CibDraft(o);
        var merge = new ConversionMerge { Overrules = force };
        draft.Edit(live => merge.Merge(earlier?.Root.Element("configuration"), next.Root.Element("configuration")!,
            live.Element("configuration")!));
        draft.Edit(live => RestartChangedRoutes(o, live, new CibResources(next.Root)));
        string? balancerFile = ChangedBalancerFile(plan.HaproxyCfg);
        PrintDifference(Show(o.Facts.Cib), Show(draft.Query()));
        PrintDifference(balancerFile is null ? "" : File.ReadAllText(NodeFiles.Balancer), balancerFile ?? "");
        merge.Kept.ForEach(static id => Console.WriteLine($"{id} was changed by hand and stays; --force resets it"));
        foreach (var (line, text) in plan.Left)
        {
            Console.Error.WriteLine($"WARNING: {files[0].Name}{(line > 0 ? $":{line}" : "")}: not converted: {text}");
        }

        RefuseHarm(o, draft);
        bool isIdle = draft.Operations.Count == 0 && balancerFile is null;
        if (!isDryRun)
        {
            Commit(draft, plan, balancerFile);
        }

        if (isIdle)
        {
            Console.WriteLine("Nothing differs.");
        }
        else
        {
            Console.WriteLine(isDryRun ? "This was a dry run." : "The change is applied.");
        }

        task.Finish(settles: !isIdle && !isDryRun, mustServe: true);
    }

    /// <summary>
    /// Converts the files again. The options of the first conversion are inferred from the cluster, so the operator
    /// need not repeat them.
    /// </summary>
    private static IMigrationPlan Convert(
        ClusterOverview o, List<(string Name, string Text)> files, string[] nodes, HaproxyService options)
    {
        var resources = o.Model.Resources.Primitives;
        options = options with
        {
            IsKept = !resources.Any(static r => r.IsBalancer),
            HasOwnServerCheck = OwnServerChecks(resources).Any(),
            IsStateless = options.IsStateless || (o.Model.FloatingIps.Count > 0
                && o.Model.FloatingIps.Values.All(static ip => Preemption.IsStateless(ip.Resource))),
        };
        if (nodes.Length <= 0)
        {
            nodes = [.. o.Facts.Membership.Members.OrderBy(static m => m.NodeId)
                .Select(static m => $"{m.Name}={m.Addresses.SelectMany(HostText.Resolve).FirstOrDefault()}")];
        }

        var converted = new CibResources(ConversionValidator.Read(MigrateCommand.Plan(files, nodes, options)).Root);
        var kinds = new Dictionary<string, CheckKind>(options.Kinds ?? []);
        foreach (var check in resources.Where(static r => r.IsCheck))
        {
            if (CheckKinds.Parse(check.Meta(CheckKinds.Attribute)) is { } kind && converted.Find(check.Id) is { } twin
                && CheckKinds.Parse(twin.Meta(CheckKinds.Attribute)) != kind)
            {
                kinds.TryAdd(check.Id, kind);
            }
        }

        return MigrateCommand.Plan(files, nodes, options with { Kinds = kinds });
    }

    private static IEnumerable<string> OwnServerChecks(IEnumerable<CibPrimitive> resources) =>
        from resource in resources
        where resource.IsCheck && resource.Id.StartsWith(KeepalivedLocalServers.Prefix, StringComparison.Ordinal)
        select resource.Id;

    private static string Show(CibDocument cib)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, cib.ToXml());
            using var text = new StringWriter();
            _ = Crm.Run(["configure", "show"], TextReader.Null, text, Console.Error,
                new ShellServices { CibFile = file, IsTerminal = static () => false });
            return $"{text}".Replace("\\\n\t", "");
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>
    /// Restarts each ocf:buoy:Notify whose routes must be replaced, by setting its "revision". Changing its other
    /// parameters runs no command.
    /// </summary>
    private static void RestartChangedRoutes(ClusterOverview o, XElement cib, CibResources converted)
    {
        var next = new CibResources(cib);

        // The kernel deletes an interface's routes with its last address, even if that address only restarts. In a
        // group, a new member restarts the members after it.
        bool LosesAddress(CibPrimitive routes)
        {
            var later = AddressesBeside(routes, next).ToList();
            return AddressesBeside(routes, o.Model.Resources).Where((address, place) =>
                later.ElementAtOrDefault(place)?.Id != address.Id || Restarts(address, later[place])).Any();
        }

        bool HasRoutes(CibPrimitive p) => p is { Provider: "buoy", Type: "Notify" } && p.Value("background") is null
            && converted.Find(p.Id) is not null;

        foreach (var routes in next.Primitives.Where(p => HasRoutes(p) && o.Model.Resources.Find(p.Id) is { } before
            && (!before.Values("on_active").SequenceEqual(p.Values("on_active")) || LosesAddress(before))))
        {
            var parameters = routes.Element.Elements("instance_attributes").ToList();
            parameters.Elements("nvpair").Where(static p => p.NameAttribute == "revision").Remove();

            // A set with a rule holds for only some nodes.
            parameters.FindLast(static set => set.Element("rule") is null)?.Add(new XElement("nvpair",
                new XAttribute("id", $"{routes.Id}-revision"), new XAttribute("name", "revision"),
                new XAttribute("value", o.Facts.Cib.Version.Epoch)));
        }
    }

    private static IEnumerable<CibPrimitive> AddressesBeside(CibPrimitive routes, CibResources all) =>
        from colocation in all.Section.Ancestors("configuration").Descendants("rsc_colocation")
        where routes.IsWithin(colocation.ResourceRef)
        from address in all.Primitives
        where address.IsFloatingIp && address.IsWithin(colocation.WithResourceRef)
        select address;

    private static bool Restarts(CibPrimitive address, CibPrimitive changed) => BuiltInAgents.IpAddress.Parameters
        .Any(p => !p.IsReloadable && !address.Values(p.Name).SequenceEqual(changed.Values(p.Name)));

    private static void PrintDifference(string before, string after)
    {
        var old = before.Split('\n');
        var next = after.Split('\n');
        old.Except(next).ToList().ForEach(static line => Console.WriteLine(TerminalSecrets.ForOutput($"- {line}")));
        next.Except(old).ToList().ForEach(static line => Console.WriteLine(TerminalSecrets.ForOutput($"+ {line}")));
    }

    private void RefuseHarm(ClusterOverview o, CibDraft draft)
    {
        var resources = new CibResources(draft.Query().Root).Primitives;
        var addresses = resources.SelectMany(static r => r.Addresses).ToList();
        if (addresses.CountBy(static a => a).FirstOrDefault(static a => a.Value > 1).Key is { } twice)
        {
            throw Refusal($"two resources would have {twice}. Remove the one that no conversion has written, with crm "
                + "configure edit");
        }

        var gone = o.Model.FloatingIps.Values.Select(static ip => ip.Address).OfType<string>().Except(addresses);
        var stopped = draft.Lost(draft.Place()).Intersect(resources.Select(static r => r.Id));
        if (!force && gone.Concat(stopped).FirstOrDefault() is { } lost)
        {
            throw Refusal($"{lost} would run on no node afterwards. If you want that: --force");
        }

        var dropped = OwnServerChecks(o.Model.Resources.Primitives).Except(OwnServerChecks(resources));
        if (!force && dropped.FirstOrDefault() is { } check)
        {
            throw Refusal($"the check {check} would be deleted. It needs each node's file, with that node as the only "
                + "real server. If you want it deleted: --force");
        }

        var interfaces = resources.Select(NicHere).Except(o.Model.Resources.Primitives.Select(NicHere));
        using var stack = new Network.NetworkStack();
        if (!force && interfaces.OfType<string>().FirstOrDefault(nic => stack.Link(nic) is null) is { } missing)
        {
            throw Refusal($"this node has no interface {missing}. If you want it all the same: --force");
        }

        // A script may have effects, so a dry run does not try it.
        if (!force && !isDryRun && NewChecks.FirstFailing(o.Facts.Cib.Root, draft.Query().Root) is { } failing)
        {
            throw Refusal($"the new or changed check {failing} fails on this node. If it fails on all, its floating IP "
                + "stops. Correct it, run this on a node where it passes, or use --force");
        }

        // With a rule, the value may be meant for another node.
        static string? NicHere(CibPrimitive r)
        {
            if (r.IsBuiltInFloatingIp && !r.Element.Descendants("rule").Any())
            {
                return r.Value("nic");
            }

            return null;
        }
    }

    /// <summary>
    /// Returns haproxy.cfg with the new virtual servers in place of the old ones, or null if they are the same.
    /// </summary>
    private string? ChangedBalancerFile(string next)
    {
        string earlier = EarlierCfg;
        string live = File.Exists(NodeFiles.Balancer) ? File.ReadAllText(NodeFiles.Balancer) : "";
        if (next == earlier)
        {
            return null;
        }

        // One text can contain the other, as when a last server was added or removed.
        string? found = ((string[])[earlier, next]).Where(text => text != "" && live.Contains(text))
            .MaxBy(static text => text.Length);
        if (found is null)
        {
            throw Refusal($"the virtual servers have changed, but {NodeFiles.Balancer} does not have the lines of "
                + $"{CfgPath} as they are. Edit it and run buoy apply; buoy migrate FILE prints the new lines");
        }

        return live.Replace(found, next);
    }

    /// <summary>Each conversion is recorded after it has taken effect, so an interrupted run can be repeated.</summary>
    private void Commit(CibDraft draft, IMigrationPlan plan, string? balancerFile)
    {
        task.Commit(draft);
        NodeFiles.Write(CrmPath, Encoding.UTF8.GetBytes(plan.ClusterCrm), NodeFiles.Private);
        if (balancerFile is not null)
        {
            byte[] before = File.ReadAllBytes(NodeFiles.Balancer);
            File.WriteAllText(NodeFiles.Balancer, balancerFile);
            try
            {
                new Apply.ApplyClient(task.Daemon, TextWriter.Null, TextWriter.Null).Run(new() { IsDryRun = true });
            }
            catch (CibException)
            {
                // The next reload would try the refused lines.
                File.WriteAllBytes(NodeFiles.Balancer, before);
                throw;
            }

            new Apply.ApplyClient(task.Daemon, TextWriter.Null, Console.Error).Run(new());
            NodeFiles.Write(CfgPath, Encoding.UTF8.GetBytes(plan.HaproxyCfg), NodeFiles.Private);
        }
    }
}
