using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Daily;
using Buoy.Features.Traffic;
using Buoy.Linux.Files;
using Buoy.Metrics.Traffic;
using Buoy.Replication;
using Buoy.Service.Verdicts;
using static Buoy.Features.Daily.DailyTask;

namespace Buoy.Features.Holds;

/// <summary><c>buoy site pause</c> and <c>buoy site resume</c>.</summary>
internal static class PauseCommand
{
    public static Command Pause()
    {
        var name = SiteArgument(static task => CountedSites(task));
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
        command.SetAction(p => Run("site pause", task =>
            Pause(task, HoldInput.SiteOf(p.GetValue(name)!), p.GetValue(page), p.GetValue(time))));
        return command;
    }

    public static Command Resume()
    {
        var name = SiteArgument(static task => PausedIn(task).Select(static site => site.Name));
        var command = Describe("resume", "Ends a site's pause.", "site resume shop.example.com");
        command.Add(name);
        command.SetAction(p => Run("site resume", task => Resume(task, HoldInput.SiteOf(p.GetValue(name)!))));
        return command;
    }

    private static Argument<string> SiteArgument(Func<DailyTask, IEnumerable<string>> names)
    {
        var name = new Argument<string>("name") { Description = "the host name that clients ask for" };
        name.CompletionSources.Add(_ => Offer(names));
        return name;
    }

    private static IReadOnlyList<PausedSite> PausedIn(DailyTask task) => task.Daemon.Membership().Holds?.Paused ?? [];

    private static void Pause(DailyTask task, string name, string? file, string? time)
    {
        string seconds = time is null ? "" : $"{HoldInput.SecondsOf(time)}";
        string? page = file is null ? null : Convert.ToBase64String(ReadPage(file));
        var ring = HoldTask.Begin(task);
        WarnOfUnknown(task, name);
        var backends = ring.Members.Where(static member => member.Present)
            .Select(node => HoldTask.TryAsk(task, node, $"{HoldSurvey.Backends} {name}"));
        task.Daemon.Call(
            HoldCommand.Pause, page, ("name", name), ("seconds", seconds), ("backends", string.Join(' ', backends)));
        task.HasBegun = true;
        HoldTask.AwaitAllNodes(task);
        var until = PausedIn(task).FirstOrDefault(site => site.Name == name)?.Until;
        Console.WriteLine(until is null && time is not null ? $"the pause of {name} has ended already"
            : $"{name} is paused {HoldText.Until(until, DateTimeOffset.Now)}");
    }

    private static void Resume(DailyTask task, string name)
    {
        var paused = HoldTask.Begin(task).Holds!.Paused;
        if (paused.Any(site => site.Name == name))
        {
            task.Daemon.Call(HoldCommand.Resume, null, ("name", name));
            task.HasBegun = true;
            HoldTask.AwaitAllNodes(task);
        }

        var others = paused.Where(site => site.Name != name).ToList();
        if (others.Find(site => site.Covers(name)) is { } wider)
        {
            throw Refusal($"{name} stays paused with {wider.Name}; to end that: buoy site resume '{wider.Name}'");
        }

        Console.WriteLine(others.Count == paused.Count ? $"{name} is not paused" : $"{name} is resumed");
        others.ForEach(static site => Console.WriteLine($"{site.Name} is still paused"));
        task.Finish(settles: false);
    }

    private static byte[] ReadPage(string file)
    {
        byte[] page = InputFile.AsUtf8(InputFile.ReadBytes(file));
        if (page.Length > SitePause.MaxPageBytes)
        {
            throw Refusal($"{file} has {page.Length} bytes, expected at most {SitePause.MaxPageBytes}");
        }

        return page;
    }

    /// <summary>Any haproxy.cfg may serve a name that it does not have, so a typo can only be warned of.</summary>
    private static void WarnOfUnknown(DailyTask task, string name)
    {
        List<string> counted;
        try
        {
            counted = CountedSites(task);
        }
        catch (CibException)
        {
            // A history that cannot be read must not keep a site from its pause.
            return;
        }

        var wanted = new PausedSite(name, null, []);
        bool isCounted = counted.Exists(site => wanted.Covers(site) || (wanted with { Name = site }).Covers(name));
        if (counted.Count > 0 && !isCounted)
        {
            HoldTask.Warn($"no request for {name} was counted in the last day; the busiest sites are "
                + string.Join(", ", counted.Take(3)));
        }
    }

    private static List<string> CountedSites(DailyTask task)
    {
        var now = DateTimeOffset.Now;
        var sites = TrafficClient.Ask(task.Daemon, new(now.AddDays(-1), now)).Sites.Select(static site => site.Name);
        return [.. sites.Where(static site => !TrafficSubject.IsSiteOfFrontend(site))];
    }
}
