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

        string[] words = ["/bin/sh", "-c", command];
        if (account.Id != ProcessControl.EffectiveUser)
        {
            words =
                ["/usr/bin/setpriv", $"--reuid={account.Id}", $"--regid={account.Group}", "--init-groups", .. words];
        }

        return ProgramRunner.Run(loop, options, request, words[0], words[1..], AgentEnvironment.WithPath(options),
            static r => new Outcome(r.End.Code, $"exit status {r.End.Code}"), end);
    }
}
