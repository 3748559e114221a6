using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>
/// Runs alert agents: programs that receive an event in their environment (Pacemaker Explained, "Alerts"). They run as
/// the user <c>hacluster</c> if it exists and this process may switch to it. At most <see cref="MaxAtOnce"/> run at a
/// time and the others wait. Beyond <see cref="MaxWaiting"/>, alerts are dropped and logged, so a hanging agent blocks
/// nothing.
/// </summary>
internal sealed class AlertAgent(EventLoop loop, AgentExecutorOptions options) : IAgent
{
    /// <summary>The class in <see cref="AgentName"/>; the type is the program's path.</summary>
    public const string Class = "alert";

    private const int MaxAtOnce = 64, MaxWaiting = 1000;
    private const string User = "hacluster", ChangeUser = "/usr/bin/setpriv";
    private readonly Queue<Action> _waiting = new();
    private readonly IReadOnlyList<string> _prefix = Prefix();
    private int _running;

    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        if (!File.Exists(request.Agent.Type))
        {
            end(ProgramRunner.NotInstalled(request.Agent.Type));
            return null;
        }

        if (_running < MaxAtOnce)
        {
            _running++;
            return Run(request, end);
        }

        if (_waiting.Count < MaxWaiting)
        {
            _waiting.Enqueue(() => Run(request, end));
        }
        else
        {
            end(new Outcome(Ocf.Error, $"{MaxWaiting} alerts wait already: one is dropped", OperationStatus.Error));
        }

        return null;
    }

    private IRunningOperation? Run(AgentRequest request, Action<Outcome> end)
    {
        var environment = AgentEnvironment.Inherited();
        foreach (var (name, value) in request.Attributes)
        {
            environment[name] = value;
            if (name.StartsWith("CRM_alert_", StringComparison.Ordinal))
            {
                // Scripts written for ocf:pacemaker:ClusterMon expect these names.
                environment["CRM_notify_" + name["CRM_alert_".Length..]] = value;
            }
        }

        IReadOnlyList<string> command = [.. _prefix, request.Agent.Type];
        return ProgramRunner.Run(
            loop, options, request, command[0], [.. command.Skip(1)], environment,
            static r => new Outcome(r.End.Code, r.Errors.LastOrDefault() ?? ""), o =>
            {
                if (_waiting.TryDequeue(out var next))
                {
                    loop.Post(next);
                }
                else
                {
                    _running--;
                }

                end(o);
            });
    }

    /// <summary>
    /// Returns the command prefix that switches to the user hacluster. It is empty if this process may not switch, or
    /// the user does not exist.
    /// </summary>
    private static IReadOnlyList<string> Prefix()
    {
        try
        {
            var user = ProcessAccounts.FindAccount(User);
            // A user namespace that maps only one user has no other user to switch to.
            bool mapsAllUsers = File.ReadAllText("/proc/self/uid_map").Split(' ', StringSplitOptions.RemoveEmptyEntries)
                is ["0", "0", ..];
            if (user is not null && mapsAllUsers && Environment.IsPrivilegedProcess && File.Exists(ChangeUser))
            {
                return [ChangeUser, $"--reuid={user.Id}", $"--regid={user.Group}", "--init-groups", "--"];
            }

            return [];
        }
        catch (IOException)
        {
            return [];
        }
    }
}
