using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>Runs a shell command from a resource's parameter.</summary>
internal static class UserCommand
{
    /// <summary>The outcome has the exit status. The request's timeout is the command's.</summary>
    public static IRunningOperation? Run(
        EventLoop loop, AgentExecutorOptions options, AgentRequest request, string command, string user,
        Action<Outcome> end)
    {
        if (ProcessAccounts.FindAccount(user) is not { } account)
        {
            options.Log(new AgentLogLine(request.ResourceId, request.Task, true, $"there is no user {user}"));
            end(new Outcome(Ocf.NotInstalled, $"there is no user {user}"));
            return null;
        }

        // Not as an argument: "pgrep -f NAME" would find the shell that runs it.
        var environment = AgentEnvironment.WithPath(options);
        environment["_COMMAND"] = $"unset _COMMAND; {command}";
        string[] words = ["/bin/sh", "-c", "eval \"$_COMMAND\""];
        if (account.Id != ProcessControl.EffectiveUser)
        {
            words =
                ["/usr/bin/setpriv", $"--reuid={account.Id}", $"--regid={account.Group}", "--init-groups", .. words];
        }

        return ProgramRunner.Run(loop, options, request, words[0], words[1..], environment,
            static r => new Outcome(r.End.Code, $"exit status {r.End.Code}"), end);
    }
}
