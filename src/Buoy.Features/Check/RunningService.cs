using Buoy.Linux.Processes;

namespace Buoy.Features.Check;

/// <summary>How a running process of any release was started.</summary>
/// <param name="Program">The path of its program, which may have been replaced since.</param>
/// <param name="Arguments">The arguments after the program's name.</param>
/// <param name="Directory">Its working directory.</param>
internal sealed record RunningService(
    int Pid, string Program, string[] Arguments, string Directory, IReadOnlyDictionary<string, string> Variables)
{
    /// <summary>Returns null if there is no such process.</summary>
    public static RunningService? Of(string pidText)
    {
        if (!int.TryParse(pidText, out int pid) || ProcessArguments.Of(pid) is not [_, .. var arguments])
        {
            return null;
        }

        var variables = File.ReadAllText($"/proc/{pid}/environ").Split('\0').Select(static v => v.Split('=', 2))
            .Where(static v => v.Length == 2).DistinctBy(static v => v[0]);
        string program = new FileInfo($"/proc/{pid}/exe").LinkTarget ?? "";
        return new RunningService(pid, program.Replace(" (deleted)", "", StringComparison.Ordinal), arguments,
            $"/proc/{pid}/cwd", variables.ToDictionary(static v => v[0], static v => v[1]));
    }
}
