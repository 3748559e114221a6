using System.CommandLine;
using Buoy.Features.Daily;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Deploy;

/// <summary><c>buoy deploy</c>: the operator's command for one server after the other, while the rest serve.</summary>
internal static class DeployCommand
{
    public static Command Create()
    {
        var names = new Argument<string[]>("backend")
        {
            Description = "a backend, or some servers as BACKEND/SERVER", Arity = ArgumentArity.OneOrMore,
            HelpName = "backend",
        };
        names.CompletionSources.Add(static _ => ServerCommand.OfferBackends());
        var each = new Option<string>("--each")
        {
            Description = "the command for /bin/sh, which gets {address}, {port}, {server} and {backend} as data",
            HelpName = "COMMAND", Required = true,
        };
        var drain = Seconds("--drain", 600, "time limit for a server's connections to end");
        var timeout = Seconds("--timeout", 120, "time limit for its checks to pass");
        var watch = Seconds("--watch", 10, "for how long its clients are compared with the other servers'");
        var dryRun = new Option<bool>("--dry-run") { Description = "print the order, and change nothing" };
        var command = Describe("deploy", "Takes one server after the other out, runs your command, waits for new "
            + "checks, brings it back, and compares what its clients get with the other servers'. It stops at the "
            + $"first failure, and leaves that server out. It never takes the last one out. {ExitCodes}",
            "deploy web --each './deploy.sh {address}'");
        command.Add(names);
        Array.ForEach<Option>([each, drain, timeout, watch, dryRun], command.Add);
        command.SetAction(p => Run("deploy", task =>
        {
            var limits = new DeployLimits(p.GetValue(drain), p.GetValue(timeout), p.GetValue(watch));
            string script = EachCommand.ToScript(p.GetValue(each)!);
            new Deployment(task, script, limits).Run(p.GetValue(names)!, p.GetValue(dryRun));
        }));
        return command;
    }

    private static Option<ushort> Seconds(string name, ushort usual, string description) =>
        new(name) { Description = description, HelpName = "SECONDS", DefaultValueFactory = _ => usual };
}
