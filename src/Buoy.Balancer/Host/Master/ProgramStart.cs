using System.Globalization;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host.Master;

/// <summary>
/// Starts the command of a program section. A process with threads cannot fork, so the master starts Buoy again, and
/// that process changes its user and group and then executes the command.
/// </summary>
internal static class ProgramStart
{
    /// <summary>
    /// The environment variable with the user and group IDs, separated by a comma. -1 leaves an ID unchanged.
    /// </summary>
    private const string Variable = "BUOY_START_AS";

    /// <summary>In the master, starts the process for a program.</summary>
    public static PidFd Start(ProgramConfig program, IReadOnlyList<string> prefix, IReadOnlyList<string> environment)
    {
        string identity = string.Create(
            CultureInfo.InvariantCulture, $"{Variable}={program.User ?? -1},{program.Group ?? -1}");
        int pid = ProcessControl.Spawn(
            CurrentProgram.Path, [.. prefix, .. program.Command], [.. environment, identity], [], ownSession: false);
        return PidFd.Open(pid) ?? throw new LinuxException("pidfd_open", 3);
    }

    /// <summary>
    /// In the child, executes the program. Returns null if this process was not started for that, or an exit code if it
    /// fails.
    /// </summary>
    public static int? Execute(string[] command, Messages messages)
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { } identity)
        {
            return null;
        }

        int[] numbers = [.. identity.Split(',').Select(n => int.Parse(n, CultureInfo.InvariantCulture))];
        var environment = ProcessEnvironment.Inherited(except: Variable);
        try
        {
            if (numbers[1] >= 0)
            {
                ProcessControl.SetGroup(numbers[1]);
            }

            if (numbers[0] >= 0)
            {
                ProcessControl.SetUser(numbers[0]);
            }

            ProcessControl.Execute(command, environment);
        }
        catch (LinuxException e)
        {
            messages.Write(Severity.Alert, e.Call switch
            {
                "setgid" => $"[{command[0]}.main()] Cannot set gid {numbers[1]}.",
                "setuid" => $"[{command[0]}.main()] Cannot set uid {numbers[0]}.",
                _ => $"Cannot execute {command[0]}: {e.Reason}",
            });
        }

        return 1;
    }
}
