using System.CommandLine;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;
using Buoy.Features.Floor;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Alerts;

/// <summary>A row of <c>buoy alert list</c>. Its JSON has these properties, so none is ever renamed.</summary>
internal sealed record ListedRecipient(string Id, string Kind, string Target, string? Error);

/// <summary><c>buoy alert</c>: who is told when the status is not OK.</summary>
internal static class AlertCommand
{
    private const string MailScheme = "mailto:", NoRecipient = "there is no recipient; to add one: buoy alert add URL";

    /// <summary>How long to wait for the other nodes to confirm a new recipient, and for a test.</summary>
    private const int ConfirmSeconds = 3, TestSeconds = 60;

    public static Command Create() => new("alert", "Says who gets a message when the status has not been OK for 30 s, "
        + $"at its recovery, after a crash, and when an apply goes back. Only root may run it. {ExitCodes}")
    {
        ListCommand(), AddCommand(), RemoveCommand(), TestCommand(), MuteCommand(),
    };

    /// <summary>Returns the seconds of a time such as 2h, or zero for "off".</summary>
    internal static long ParseMute(string time)
    {
        if (time == "off")
        {
            return 0;
        }

        // A bare number would be seconds, which is hardly what was meant.
        bool hasUnit = time is [.., >= 'a' and <= 'z'];
        long seconds = (CibTime.Milliseconds(time) ?? 0) / 1000;
        if (time is [.. var number, 'd'] && byte.TryParse(number, out byte days))
        {
            seconds = days * TimeSpan.SecondsPerDay;
        }

        if (!hasUnit || seconds is <= 0 or > AlertTargets.MaxMuteSeconds)
        {
            throw Refusal($"the time is '{time}', expected one such as 30m or 2h, up to 7d, or off");
        }

        return seconds;
    }

    private static Command ListCommand()
    {
        var json = Json();
        var command = Describe("list", "Lists the recipients, with their URLs.", "alert list");
        command.Add(json);
        command.SetAction(p => RunAsRoot("list", task =>
        {
            var report = task.Daemon.Membership().Alerts;
            var failures = report?.Errors ?? report?.Failures ?? [];
            var rows = Ask(task, AlertRequest.List).ConvertAll(r => new ListedRecipient(
                r.Id, r.Kind, r.Target, failures.FirstOrDefault(failure => failure.Recipient == $"{r}")?.Error));
            Print(rows, p.GetValue(json) ? RecipientJson.Default.ListListedRecipient : null,
                ["ID", "KIND", "TARGET", "ERROR"], static row => [row.Id, row.Kind, row.Target, row.Error ?? "none"]);
        }));
        return command;
    }

    private static Command AddCommand()
    {
        var url = new Argument<string?>("url")
        {
            Description = "a webhook's URL, or mailto:ADDRESS; - reads it from standard input",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var program = new Option<string?>("--command")
        {
            Description = "run this program, which every node must have, with the JSON as its input",
            HelpName = "PROGRAM",
        };
        var heartbeat = new Option<string?>("--heartbeat")
        {
            Description = "request this URL each minute while clients are served", HelpName = "URL",
        };
        var command = Describe("add", "Adds a recipient on all nodes.",
            "alert add https://chat.example.com/hooks/TOKEN");
        command.Add(url);
        command.Add(program);
        command.Add(heartbeat);
        command.SetAction(p => RunAsRoot("add", task =>
        {
            var (kind, target) = Choose(p.GetValue(url), p.GetValue(program), p.GetValue(heartbeat));
            Add(task, kind, target);
        }));
        return command;
    }

    private static Command RemoveCommand()
    {
        var name = new Argument<string>("recipient") { Description = "its ID or target, as buoy alert list shows it" };
        var command = Describe("remove", "Removes a recipient.", "alert remove mailto:ops@example.com");
        command.Add(name);
        command.SetAction(p => RunAsRoot("remove", task => Remove(task, p.GetValue(name)!)));
        return command;
    }

    private static Command TestCommand()
    {
        var command = Describe("test", "Sends the present status from every node to every recipient, also during a "
            + "mute. The exit status is 1 if a delivery fails.", "alert test");
        command.SetAction(_ => RunAsRoot("test", Test));
        return command;
    }

    private static Command MuteCommand()
    {
        var time = new Argument<string>("time") { Description = "such as 30m or 2h, up to 7d; off ends a mute" };
        var command = Describe("mute", "Sends no message for that time. Heartbeats go on.", "alert mute 2h");
        command.Add(time);
        command.SetAction(p => RunAsRoot("mute", task =>
        {
            long seconds = ParseMute(p.GetValue(time)!);
            _ = task.Daemon.Membership().Alerts ?? throw Refusal(NoRecipient);
            _ = Ask(task, AlertRequest.Mute, ("seconds", $"{seconds}"));
            string? state = AlertFindings.Describe(task.Daemon.Membership().Alerts, DateTimeOffset.Now);
            Console.WriteLine(seconds == 0 ? $"alerts go {state}" : $"alerts are {state}");
        }));
        return command;
    }

    private static int RunAsRoot(string word, Action<DailyTask> work) => Run($"alert {word}", task =>
    {
        RequireRoot("handles the recipients' URLs, which are secrets");
        work(task);
    });

    private static List<AlertRecipient> Ask(DailyTask task, string action, params (string, string)[] arguments)
    {
        string json = task.Daemon.Call(AlertRequest.Command, null, [("action", action), .. arguments]);
        return JsonSerializer.Deserialize(json, AlertJson.Default.ListAlertRecipient) ?? [];
    }

    private static (string Kind, string Target) Choose(string? url, string? program, string? heartbeat)
    {
        if (new[] { url, program, heartbeat }.Count(static word => word is not null) != 1)
        {
            throw Refusal("name one recipient: a URL, mailto:ADDRESS, --command PROGRAM or --heartbeat URL");
        }

        if (program is not null)
        {
            return (RecipientKind.Command, program);
        }

        string target = url ?? heartbeat!;
        if (target == "-")
        {
            target = Console.In.ReadLine()?.Trim() ?? "";
        }

        if (heartbeat is not null)
        {
            return (RecipientKind.Heartbeat, target);
        }

        if (target.StartsWith(MailScheme, StringComparison.OrdinalIgnoreCase))
        {
            return (RecipientKind.Mail, target[MailScheme.Length..]);
        }

        return (RecipientKind.Webhook, target);
    }

    /// <summary>Returns why this node could not deliver to the recipient, or null.</summary>
    private static string? LocalProblem(string kind, string target)
    {
        if (kind == RecipientKind.Mail && AlertCourier.FindSendmail() is null)
        {
            return "this node has no sendmail; install one on every node first, such as the package msmtp-mta";
        }

        bool IsProgram() => File.Exists(target) && File.GetUnixFileMode(target).HasFlag(UnixFileMode.UserExecute);
        if (kind == RecipientKind.Command && !IsProgram())
        {
            return $"'{target}' is no executable file; --command takes no arguments, so put those into a script";
        }

        return null;
    }

    private static void Add(DailyTask task, string kind, string target)
    {
        if ((AlertTargets.Problem(kind, target) ?? LocalProblem(kind, target)) is { } problem)
        {
            throw Refusal(problem);
        }

        var recipients = Ask(task, AlertRequest.Add, ("kind", kind), ("target", target));
        var membership = task.Daemon.Membership();
        for (int waited = 0; Lacking(membership).Count > 0 && waited < 10 * ConfirmSeconds; waited++)
        {
            Thread.Sleep(100);
            membership = task.Daemon.Membership();
        }

        WarnOfLacking(membership);
        var added = recipients.Find(recipient => recipient.Kind == kind && recipient.Target == target);
        Console.WriteLine($"{added} is a recipient on {string.Join(" and ", membership.Alerts?.Nodes ?? [])}. "
            + "To try it: buoy alert test");
    }

    private static List<string> Lacking(MembershipReport membership) =>
    [
        .. membership.Members.Where(static member => member.Present).Select(static member => member.Name)
            .Except(membership.Alerts?.Nodes ?? []),
    ];

    private static void WarnOfLacking(MembershipReport membership) => Lacking(membership).ForEach(static node =>
        Console.Error.WriteLine($"WARNING: {node} has not confirmed the recipients, and may send no alert"));

    private static void Remove(DailyTask task, string name)
    {
        var meant = Ask(task, AlertRequest.List)
            .FindAll(r => name == r.Id || name == $"{r}" || name == r.Target || name == MailScheme + r.Target);
        if (meant.Count == 0)
        {
            throw Refusal("there is no such recipient; see buoy alert list");
        }

        foreach (var recipient in meant)
        {
            _ = Ask(task, AlertRequest.Remove, ("id", recipient.Id));
            Console.WriteLine($"{recipient} is removed");
        }
    }

    private static void Test(DailyTask task)
    {
        var membership = task.Daemon.Membership();
        var report = membership.Alerts ?? throw Refusal(NoRecipient);
        WarnOfLacking(membership);
        var outcomes = new List<AlertOutcome>();
        foreach (var member in membership.Members.Where(member => report.Nodes.Contains(member.Name)))
        {
            string json = task.Daemon.Call(ControlCommand.Probe, AlertRequest.Test,
                ("node", $"{member.NodeId}"), ("timeout", $"{TestSeconds}"));
            if (json is not ['[', ..])
            {
                throw Refusal($"{member.Name} could not send the test: {json}");
            }

            foreach (var outcome in JsonSerializer.Deserialize(json, AlertJson.Default.ListAlertOutcome)!)
            {
                string result = outcome.Report ?? outcome.Error ?? "sent";
                Console.WriteLine($"{outcome.Recipient} from {outcome.Node}: {result}");
                outcomes.Add(outcome);
            }
        }

        if (outcomes.Count(static outcome => outcome.Error is not null) is > 0 and var failed)
        {
            throw Refusal($"{failed} of {outcomes.Count} deliveries failed");
        }
    }
}
