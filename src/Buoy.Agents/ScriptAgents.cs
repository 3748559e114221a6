using Buoy.Agents.Systemd;
using Buoy.Linux;

namespace Buoy.Agents;

/// <summary>Code shared by the agents that run an external program.</summary>
internal static class ProgramRunner
{
    private const int NoEntry = 2, NoAccess = 13;

    public static IRunningOperation? Run(
        EventLoop loop, AgentExecutorOptions options, AgentRequest request, string path,
        IReadOnlyList<string> arguments,
        Dictionary<string, string> environment, Func<ProcessResult, Outcome> exited, Action<Outcome> end)
    {
        var mark = OrphanedOperation.Marker(request, options.StateDirectory, path, DateTimeOffset.UtcNow);
        environment[mark.Key] = mark.Value;
        try
        {
            return ProcessRun.Start(
                loop, path, arguments, AgentEnvironment.Lines(environment), request.TimeoutMs,
                (line, error) => Log(options, request, line, error),
                r => end(Ended(request, r, exited)));
        }
        catch (LinuxException e)
        {
            end(e.Errno switch
            {
                NoEntry => NotInstalled(path) with { Transient = TransientFailure.UntilInstalled(path) },
                NoAccess => new Outcome(Ocf.NoPermission, $"{path}: not executable", OperationStatus.Error,
                    Transient: TransientFailure.Until(() => IsExecutable(path))),
                _ => new Outcome(Ocf.Error, e.Message, OperationStatus.Error, Transient: TransientFailure.Unknown),
            });
            return null;
        }
    }

    public static Outcome NotInstalled(string path) =>
        new(Ocf.NotInstalled, $"{path}: not installed", OperationStatus.NotInstalled);

    public static Outcome TimedOut(int timeoutMs) => new(
        Ocf.Error, $"Resource agent did not complete within {Interval.Text(timeoutMs)}", OperationStatus.Timeout);

    private static bool IsExecutable(string path) => File.Exists(path) && (OperatingSystem.IsWindows()
        || (File.GetUnixFileMode(path) & UnixFileMode.UserExecute) != 0);

    private static Outcome Ended(AgentRequest request, ProcessResult result, Func<ProcessResult, Outcome> exited) =>
        result switch
        {
            { TimedOut: true } => TimedOut(request.TimeoutMs),
            { Aborted: true } => new Outcome(Ocf.Error, "", OperationStatus.Cancelled),
            { End.Signalled: true } => new Outcome(
                Ocf.Error, $"Resource agent was ended by signal {result.End.Code}", OperationStatus.Error),
            _ => exited(result),
        };

    private static void Log(AgentExecutorOptions options, AgentRequest request, string line, bool error)
    {
        // Every agent's meta-data is requested once, along with its first operation. That output is not worth logging.
        if (request.Task != "meta-data")
        {
            options.Log(new AgentLogLine(request.ResourceId, request.Task, error, line));
        }
    }
}

/// <summary>An installed OCF script agent: OCF_ROOT/resource.d/PROVIDER/TYPE ACTION.</summary>
internal sealed class OcfAgent(EventLoop loop, AgentExecutorOptions options) : IAgent
{
    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        string path = Path.Combine(
            options.OcfRoot, "resource.d", request.Agent.Provider ?? "heartbeat", request.Agent.Type);
        Directory.CreateDirectory(options.AgentStateDirectory);
        var environment = AgentEnvironment.ForOcf(request, options);
        return ProgramRunner.Run(
            loop, options, request, path, [request.Task], environment,
            static r => new Outcome(r.End.Code, r.ExitReason, OperationStatus.Done, r.Output), end);
    }
}

/// <summary>An init script (LSB Core, "Init Script Actions"): start, stop, status.</summary>
internal sealed class LsbAgent(EventLoop loop, AgentExecutorOptions options, SystemdAgent systemd) : IAgent
{
    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        bool status = request.Task is "monitor" or "status";
        if (!status && request.Task is not ("start" or "stop"))
        {
            end(new Outcome(Ocf.Unimplemented, $"lsb agents have no action {request.Task}"));
            return null;
        }

        string path = Path.Combine(options.LsbRoot, request.Agent.Type);
        var endWatch = status ? null : systemd.WatchJobOf(request.Agent.Type);
        string action = status ? "status" : request.Task;
        return ProgramRunner.Run(
            loop, options, request, path, [action], AgentEnvironment.Inherited(),
            r => new Outcome(status ? Status(r.End.Code) : r.End.Code, r.ExitReason), outcome =>
            {
                endWatch?.Invoke();
                end(outcome);
            });
    }

    /// <summary>
    /// Maps an LSB status to an OCF one. In LSB, 0 is running, 1 and 2 are dead with files left, 3 is stopped and 4 is
    /// unknown.
    /// </summary>
    private static int Status(int lsb) => lsb switch { 0 => Ocf.Ok, 1 or 2 or 3 => Ocf.NotRunning, _ => Ocf.Error };
}

/// <summary>The agent for a class that cannot be executed here. It refuses every operation.</summary>
internal sealed class RefusedAgent(string why) : IAgent
{
    public IRunningOperation? Start(AgentRequest request, Action<Outcome> end)
    {
        end(new Outcome(Ocf.Unimplemented, $"{request.Agent}: {why}", OperationStatus.NotSupported));
        return null;
    }
}
