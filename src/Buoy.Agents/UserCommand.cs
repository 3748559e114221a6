using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>Runs a shell command from a resource's parameter.</summary>
internal static class UserCommand
{
    /// <summary>
    /// The command is passed in the environment. As an argument, it would make "pgrep -f NAME" find the shell that runs
    /// it.
    /// </summary>
    public const string Variable = "_COMMAND";

    public static string Text(string command) => $"unset {Variable}; {command}";

    /// <summary>Returns the program that runs <see cref="Variable"/> as a user, or null if there is no such user.
    /// </summary>
    public static string[]? Words(string user)
    {
        if (ProcessAccounts.FindAccount(user) is not { } account)
        {
            return null;
        }

        string[] shell = ["/bin/sh", "-c", $"eval \"${Variable}\""];
        if (account.Id == ProcessControl.EffectiveUser)
        {
            return shell;
        }

        return ["/usr/bin/setpriv", $"--reuid={account.Id}", $"--regid={account.Group}", "--init-groups", .. shell];
    }

    /// <summary>Runs the command with the request's timeout. The outcome contains its exit status.</summary>
    public static IRunningOperation? Run(
        EventLoop loop, AgentExecutorOptions options, AgentRequest request, string command, string user,
        Action<Outcome> end)
    {
        if (Words(user) is not { } words)
        {
            options.Log(new AgentLogLine(request.ResourceId, request.Task, true, $"there is no user {user}"));
            end(new Outcome(Ocf.NotInstalled, $"there is no user {user}"));
            return null;
        }

        var environment = AgentEnvironment.WithPath(options);
        environment[Variable] = Text(command);

        return ProgramRunner.Run(loop, options, request, words[0], words[1..], environment,
            static r => new Outcome(r.End.Code, $"exit status {r.End.Code}"), end);
    }
}
