using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>Runs a shell command from a resource's parameter.</summary>
internal static class UserCommand
{
    /// <summary>Runs the command with the request's timeout. The outcome contains its exit status.</summary>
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

        // The command is passed in the environment. As an argument, it would make "pgrep -f NAME" find the shell that
        // runs it.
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
