using Buoy.Linux.Files;

namespace Buoy.Balancer.Host;

/// <summary>
/// Decides whether a damaged PEM file is an error. A configuration check and a reload refuse it, and the previous
/// process goes on serving. A start and an upgrade accept it, because a refusal would take a working site down.
/// </summary>
internal static class DamagedPemPolicy
{
    public static bool Refuses(CommandLine line, WorkerRole? role)
    {
        string? wanted = Variable(DamagedPemSetting.Variable);
        if (wanted is DamagedPemSetting.Refuse or DamagedPemSetting.Accept)
        {
            return wanted == DamagedPemSetting.Refuse;
        }

        // The cluster daemon mostly asks whether a start would work. For a reload or an apply it sets the variable.
        if (StartCheck.Wanted || Variable(ReferencedFiles.ListVariable) is not null)
        {
            return false;
        }

        if (!line.Check)
        {
            if (role is { Former: >= 0 })
            {
                return RunsThisProgram($"{role.Master}");
            }

            return line.OldPids.Any(static pid => RunsThisProgram($"{pid}"));
        }

        // A unit has a main process during ExecReload, and none during ExecStartPre (systemd.exec(5)).
        bool isUnitCommand = Variable("SYSTEMD_EXEC_PID") == $"{Environment.ProcessId}";
        return !isUnitCommand || (Variable("MAINPID") is { } main && RunsThisProgram(main));
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name);

    /// <summary>
    /// Returns true if the process runs the same executable as this one. If it does not, the reload is an upgrade. A
    /// master keeps its old executable, so its workers are checked too.
    /// </summary>
    private static bool RunsThisProgram(string pid) => FileIdentity.Of("/proc/self/exe") is { } own
        && ChildrenOf(pid).Prepend(pid).Except([$"{Environment.ProcessId}"])
            .Any(process => FileIdentity.Of($"/proc/{process}/exe") == own);

    private static string[] ChildrenOf(string pid)
    {
        try
        {
            return [.. Directory.GetDirectories($"/proc/{pid}/task").SelectMany(static thread =>
                File.ReadAllText($"{thread}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
