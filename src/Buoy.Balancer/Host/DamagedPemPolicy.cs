using Buoy.Linux;

namespace Buoy.Balancer.Host;

/// <summary>
/// A check and a reload refuse a damaged PEM file, and the previous process goes on serving. A start and an upgrade
/// take it: releases have started with such files, and a refusal would end a site that serves.
/// </summary>
internal static class DamagedPemPolicy
{
    public static bool Refuses(CommandLine line, WorkerRole? role)
    {
        if (Variable(DamagedPemSetting.Variable) is (DamagedPemSetting.Refuse or DamagedPemSetting.Accept)
            and var wanted)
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

    /// <summary>If not, its reload is an upgrade. A master keeps its old program, so its workers count too.</summary>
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
