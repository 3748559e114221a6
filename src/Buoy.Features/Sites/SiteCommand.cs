using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Setup;
using Buoy.Features.Sites.Editing;
using Buoy.Linux.Sockets;
using Buoy.Service;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Sites;

/// <summary><c>buoy site</c>: the web sites of haproxy.cfg.</summary>
internal static class SiteCommand
{
    /// <param name="more">The commands of other features that act on a site.</param>
    public static Command Create(params Command[] more)
    {
        var root = new Command("site", "Lists, adds and removes the web sites of haproxy.cfg. An edit keeps all other "
            + $"bytes of that file, and is committed as by buoy apply. {ExitCodes}")
        {
            ListCommand(), AddCommand(), RemoveCommand(),
        };
        Array.ForEach(more, root.Add);
        return root;
    }

    /// <summary>Returns the sites' names for a shell's completion.</summary>
    public static IEnumerable<string> OfferNames() => Offer(static task =>
    {
        try
        {
            return Read(task, null).SelectMany(static site => site.Names).Distinct();
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            return [];
        }
    });

    private static List<ListedSite> Read(DailyTask task, string? resource) =>
        ListedSite.Of(EditTask.FilesOf(task, resource).Files.Read());

    private static Command ListCommand()
    {
        var json = Json();
        var resource = EditOptions.ResourceOption();
        var command = Describe("list", "Lists the host names that this node's haproxy.cfg sends to a backend, and the "
            + "default backends. Names in a map or a list are not shown.", "site list");
        command.Add(json);
        command.Add(resource);
        command.SetAction(p => Run("site list", task => Print(Read(task, p.GetValue(resource)),
            p.GetValue(json) ? SiteJson.Default.ListListedSite : null,
            ["SITE", "BACKEND", "FRONTEND", "TLS", "SERVERS"], static site => site.Cells())));
        return command;
    }

    private static Command AddCommand()
    {
        var names = NamesArgument("the site's host names. Its backend gets the first as its name");
        var options = new SiteArguments("");
        options.Servers.Required = true;
        var frontend = new Option<string?>("--frontend")
        {
            Description = "the frontend for its clients (default: that of port 443 or 80)", HelpName = "NAME",
        };
        var command = Describe("add", "Adds a site to haproxy.cfg, commits that, and adds a probe for it.",
            "site add shop.example.com --server 10.0.0.5:80 10.0.0.6:80 --acme admin@example.com");
        command.Add(names);
        Array.ForEach<Option>([.. options.All, frontend], command.Add);
        return new EditOptions("take a certificate that browsers would refuse or servers that another site guards, "
                + "and keep a commit that does harm")
            .Complete(command, "site add", (edit, p) =>
                Add(edit, options.Read(p, p.GetValue(names)!) with { NamesAre = "the site" }, p.GetValue(frontend)));
    }

    private static Command RemoveCommand()
    {
        var names = NamesArgument("the site's name, as buoy site list shows it");
        names.CompletionSources.Add(static _ => OfferNames());
        var command = Describe("remove", "Removes a site from haproxy.cfg, commits that, and removes its probes.",
            "site remove shop.example.com");
        command.Add(names);
        return new EditOptions("also if the site still has clients, which then fail").Complete(
            command, "site remove", (edit, p) => Remove(edit, p.GetValue(names)!));
    }

    private static Argument<string[]> NamesArgument(string description) =>
        new("name") { Description = description, Arity = ArgumentArity.OneOrMore, HelpName = "name" };

    private static void Add(EditTask edit, SiteOptions options, string? frontend)
    {
        var site = WebSite.Parse(options);
        var addition = new SiteAddition(edit.Draft, site, frontend) { IsForced = edit.IsForced };
        var entry = addition.Make();
        var model = edit.Task.ReadOverview().Model;
        var floating = model.FloatingIps.Values.Where(ip => ip.Address is not null && !model.IsReturnAddress(ip))
            .OrderBy(static ip => ip.Address!.Contains(':')).ToList();
        var addresses = floating.Select(static ip => UdpAddress.Parse(ip.Address!)).OfType<UdpAddress>();
        var plan = SitePlan.Check(site, options, addresses, edit.IsForced);
        var newFiles = CertificateFor(plan, addition.CertificateFile);
        if (edit.Draft.Edits().Count == 0)
        {
            Console.WriteLine("haproxy.cfg has this site already");
        }
        else if (edit.Prepare(newFiles))
        {
            edit.Commit(newFiles);
        }

        plan.Report();
        if (edit.IsDryRun)
        {
            return;
        }

        if (floating is [var first, ..])
        {
            var served = plan with { Site = site with { HasTls = entry.HasTls }, Port = entry.Port };
            served.AddProbe(first.Address!, first.IsRouted, namesAddress: floating.Count > 1);
        }

        edit.Task.Finish(settles: false);
    }

    private static FileEdit[] CertificateFor(SitePlan plan, string path)
    {
        if (plan.Pem is not { } pem)
        {
            return [];
        }

        if (!Path.Exists(path))
        {
            return [new(path, null, pem)];
        }

        return File.ReadAllBytes(path).AsSpan().SequenceEqual(pem) ? [] : throw Refusal($"{path} exists with another "
            + "certificate or key. To renew a site's certificate, replace that file and run buoy apply. If no site "
            + "uses it, move it away");
    }

    private static void Remove(EditTask edit, string[] typed)
    {
        var options = new SiteOptions(typed, [], null, null, null) { NamesAre = "the site" };
        string[] asked = [.. typed.Select(name => WebSite.ParseName(name, options))];
        var names = new SiteRemoval(edit.Draft, asked).Make();
        if (names.Count == 0)
        {
            Console.WriteLine($"haproxy.cfg has no site {string.Join(", ", asked)}, so nothing was changed");
            return;
        }

        if (!edit.Prepare())
        {
            return;
        }

        // The probes go first, because their failure would take the commit back.
        var probes = edit.Task.ReadOverview().Probes.All
            .Where(probe => names.Contains(SiteName.Canonical(new Uri(probe.Url).IdnHost))).ToList();
        EditProbes(edit.Task, cib => ProbeSettings.Remove(cib, probes.Contains));
        try
        {
            edit.Commit([], retiredNames: names);
        }
        catch (CibException) when (!edit.Task.HasBegun)
        {
            EditProbes(edit.Task, cib => probes.ForEach(probe => ProbeSettings.Put(cib, probe)));
            throw;
        }

        probes.ForEach(static probe => Console.WriteLine($"the probe {probe.Url} is removed"));
        Console.WriteLine($"the site {string.Join(", ", names)} is removed");
        edit.Task.Finish(settles: false);
    }

    /// <summary>The change does not count as the task's beginning, because a refused commit takes it back.</summary>
    private static void EditProbes(DailyTask task, Action<System.Xml.Linq.XElement> change)
    {
        task.AwaitIdle();
        var draft = new CibDraft(task.ReadOverview());
        draft.Edit(change);
        task.Commit(draft);
        task.HasBegun = false;
    }
}
