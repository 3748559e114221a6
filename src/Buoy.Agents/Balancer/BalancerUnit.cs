using Buoy.Linux;

namespace Buoy.Agents.Balancer;

/// <summary>
/// haproxy.service on a node whose cluster runs the balancer. The unit then has no balancer of its own: it is a handle
/// that forwards reloads to the daemon.
/// </summary>
public static class BalancerUnit
{
    public const string Name = "buoy-balancer.service", Alias = "haproxy.service";

    /// <summary>The program's internal command for this unit.</summary>
    public const string Command = "balancer-unit";

    /// <summary>
    /// The file that exists while the unit is active only as a handle, a placeholder for the cluster's balancer.
    /// </summary>
    public const string HandleFile = "/run/buoy-balancer.handle";

    public static bool IsHandle(string unit = Name) => unit is Name or Alias && File.Exists(HandleFile);

    /// <summary>systemd reloads only an active unit, so the daemon starts it.</summary>
    internal static void Activate(EventLoop loop, AgentExecutorOptions options, AgentRequest request)
    {
        string program = options.BalancerCommand[0];
        var alias = new FileInfo(Path.Join(Path.GetDirectoryName(program), "../lib/systemd/system", Alias));
        if (Directory.Exists(options.SystemdRunDirectory) && alias.LinkTarget == Name && !IsHandle())
        {
            _ = ProgramRunner.Run(loop, options, request, program, [Command, "activate"], AgentEnvironment.Inherited(),
                static r => new Outcome(r.End.Code), static _ => { });
        }
    }
}
