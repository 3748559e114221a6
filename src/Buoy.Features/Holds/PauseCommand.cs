using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Daily;
using Buoy.Features.Floor;
using Buoy.Features.Sites;
using Buoy.Features.Traffic;
using Buoy.Linux.Files;
using Buoy.Metrics.Traffic;
using Buoy.Replication;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Holds;

/// <summary><c>buoy site pause</c> and <c>buoy site resume</c>.</summary>
internal static class PauseCommand
{
    public static Command Pause()
    {
        var name = SiteArgument(static task => Survey(task).Names);
        var force = Force("also a name that the files, the probes and the recent requests do not have");
        var page = new Option<string>("--page")
        {
            Description = $"HTML in UTF-8, up to {SitePause.MaxPageBytes >> 10} KiB; it is read now", HelpName = "FILE",
        };
        var time = new Option<string>("--for")
        {
            Description = "such as 30m or 2h; without it, until buoy site resume", HelpName = "TIME",
        };
        var command = Describe("pause", "Gives a site's HTTP clients a page with the status 503, on all nodes. "
            + "That is planned, and raises no alarm.", "site pause shop.example.com --for 30m");
        command.Add(name);
        command.Add(page);
        command.Add(time);
        command.Add(force);
        command.SetAction(p => Run("site pause", task =>
            Pause(task, NamesOf(p.GetValue(name)!), p.GetValue(page), p.GetValue(time), p.GetValue(force))));
        return command;
    }

    public static Command Resume()
    {
        var name = SiteArgument(static task => PausedIn(task).Select(static site => site.Name));
        var command = Describe("resume", "Ends a site's pause.", "site resume shop.example.com");
        command.Add(name);
        command.SetAction(p => Run("site resume", task => Resume(task, NamesOf(p.GetValue(name)!))));
        return command;
    }

    private static string[] NamesOf(string[] typed) => [.. typed.Select(HoldInput.SiteOf).Distinct()];

    private static Argument<string[]> SiteArgument(Func<DailyTask, IEnumerable<string>> names)
    {
        var name = new Argument<string[]>("name")
        {
            Description = "the host names that clients ask for", Arity = ArgumentArity.OneOrMore, HelpName = "name",
        };
        name.CompletionSources.Add(_ => Offer(names));
        return name;
    }

    private static IReadOnlyList<PausedSite> PausedIn(DailyTask task) => task.Daemon.Membership().Holds?.Paused ?? [];

    private static void Pause(DailyTask task, string[] names, string? file, string? time, bool isForced)
    {
        string seconds = time is null ? "" : $"{HoldInput.SecondsOf(time)}";
        string? page = file is null ? null : Convert.ToBase64String(ReadPage(file));
        _ = HoldTask.Begin(task);
        var known = Survey(task);

        // A node may have left during the survey, and a request to it would wait for its time limit.
        var members = task.Daemon.Membership().Members.Where(static member => member.Present).ToList();
        var unknown = names.Except(PausedIn(task).Select(static site => site.Name)).Where(n => !known.Has(n)).ToList();
        if (unknown is [var first, ..] && known.Names.Count > 0 && !isForced)
        {
            throw Refusal($"{Unconfirmed(first)}; {known.Suggestion(first)}\nIf the name is right: --force");
        }

        foreach (string name in names)
        {
            var backends = members.Select(node => HoldTask.TryAsk(task, node, $"{HoldSurvey.Backends} {name}"));
            task.Daemon.Call(HoldCommand.Pause, page,
                ("name", name), ("seconds", seconds), ("backends", string.Join(' ', backends)));
            task.HasBegun = true;
        }

        HoldTask.AwaitAllNodes(task);
        var paused = PausedIn(task);
        foreach (string name in names)
        {
            var until = paused.FirstOrDefault(site => site.Name == name)?.Until;
            Console.WriteLine(until is null && time is not null ? $"the pause of {name} has ended already"
                : $"{name} is paused {HoldText.Until(until, DateTimeOffset.Now)}");
        }

        unknown.ForEach(static name => HoldTask.Warn($"{Unconfirmed(name)}, so see whether the site shows the page"));
        var served = names.SelectMany(known.AliasesOf).Distinct().Where(n => !paused.Any(site => site.Covers(n)));
        if (served.ToList() is [_, ..] aliases)
        {
            HoldTask.Warn($"clients are still served as {string.Join(", ", aliases)}. If that is the same site, "
                + "repeat this command with all its names");
        }
    }

    private static string Unconfirmed(string name) => $"no route, certificate, probe or recent request has {name}";

    private static void Resume(DailyTask task, string[] names)
    {
        var paused = HoldTask.Begin(task).Holds!.Paused;
        var ended = names.Intersect(paused.Select(static site => site.Name)).ToList();
        foreach (string name in ended)
        {
            task.Daemon.Call(HoldCommand.Resume, null, ("name", name));
            task.HasBegun = true;
        }

        if (task.HasBegun)
        {
            HoldTask.AwaitAllNodes(task);
        }

        var others = paused.Where(site => !names.Contains(site.Name)).ToList();
        foreach (string name in names)
        {
            if (others.Find(site => site.Covers(name)) is { } wider)
            {
                throw Refusal($"{name} stays paused with {wider.Name}; to end that: buoy site resume '{wider.Name}'");
            }

            Console.WriteLine(ended.Contains(name) ? $"{name} is resumed" : $"{name} is not paused");
        }

        others.ForEach(static site => Console.WriteLine($"{site.Name} is still paused"));
        var backends = paused.Where(site => ended.Contains(site.Name)).SelectMany(static site => site.Backends);
        if (WithoutServers(task, [.. backends]) is [_, ..] empty)
        {
            // The status would say OK until the first client has failed.
            HoldTask.Warn($"no server of {string.Join(", ", empty)} takes clients, so they get 503. "
                + "buoy server list says why, and buoy server ready brings back those that were taken out");
            return;
        }

        task.Finish(settles: false);
    }

    private static List<string> WithoutServers(DailyTask task, HashSet<string> backends) => backends.Count == 0 ? [] :
    [
        .. from server in new ServerControl(task).List()
           where backends.Contains(server.Backend)
           group server by server.Backend into backend
           where !backend.Any(static server => server.TakesClients)
           select backend.Key,
    ];

    private static byte[] ReadPage(string file)
    {
        byte[] page = InputFile.AsUtf8(InputFile.ReadBytes(file));
        if (page.Length > SitePause.MaxPageBytes)
        {
            throw Refusal($"{file} has {page.Length} bytes, expected at most {SitePause.MaxPageBytes}");
        }

        return page;
    }

    private static KnownSites Survey(DailyTask task)
    {
        var known = new KnownSites();
        var probes = task.ReadOverview().Probes.All.Where(static probe => !probe.OnlyConnects);
        known.Add(probes.Select(static probe => new Uri(probe.Url).IdnHost));
        foreach (var node in task.Daemon.Membership().Members.Where(static member => member.Present))
        {
            Try(() => known.Add(HoldTask.TryAsk(task, node, HoldSurvey.Hosts)?.Split(' ') ?? []));
        }

        foreach (string balancer in EditTask.Balancers(task))
        {
            Try(() => known.Add(EditTask.FilesOf(task, balancer).Files.Read()));
        }

        Try(() => known.Add(CountedSites(task)));
        return known;
    }

    private static void Try(Action read)
    {
        try
        {
            read();
        }
        catch (Exception e) when (e is CibException or FormatException or IOException or UnauthorizedAccessException)
        {
            // A history that cannot be read, or a broken draft, only confirms no name.
        }
    }

    private static List<string> CountedSites(DailyTask task)
    {
        var now = DateTimeOffset.Now;
        var sites = TrafficClient.Ask(task.Daemon, new(now.AddDays(-1), now)).Sites.Select(static site => site.Name);
        return [.. sites.Where(static site => !TrafficSubject.IsSiteOfFrontend(site))];
    }
}
