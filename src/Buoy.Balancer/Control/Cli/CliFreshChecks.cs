using System.Globalization;
using Buoy.Balancer.Health;
using Buoy.Linux;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The command <c>check server BACKEND/SERVER MS</c>. It replies what the checks that began in the last MS milliseconds
/// say, and has the server checked for a while, also in maintenance. The time is a length, so the caller may have
/// another clock, and may ask the next balancer after a reload or a failover. Until they have passed, a server that
/// drains gets no sticky client either. Maintenance would do that too, but it may end the server's sessions.
/// </summary>
internal static class CliFreshChecks
{
    public static CliReply Run(CliContext context, string[] words)
    {
        if (words is not [_, _, var name, var time] || !uint.TryParse(time, CultureInfo.InvariantCulture, out uint ms))
        {
            return CliReply.Error("Expected a server and milliseconds, as in 'check server web/web1 5000'.");
        }

        if (!CliSet.FindServer(context, name, out var named, out var error))
        {
            return error;
        }

        var server = named.Root;
        if (!server.CheckEnabled || (server.Address is null && server.Config.UnixPath is null))
        {
            return new($"{FreshVerdict.Unchecked}\n");
        }

        long now = EventLoop.Now;
        var checks = server.FreshChecks ??= new(server.Health.Rise, server.Health.Fall);
        if (!checks.AreWanted(now))
        {
            context.Plane.CheckNow(server);
        }

        var verdict = checks.Ask(now - ms, now);
        context.Plane.Operations.PublishAwaitedChecks(server, now);
        return new($"{verdict} {checks.Last.Description()}\n");
    }
}
