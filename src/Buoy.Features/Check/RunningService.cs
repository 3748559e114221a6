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

    /// <summary>Returns the file that one of these options names, as a path that this process can open.</summary>
    public string? FileOption(params string[] names)
    {
        var words = Arguments.SelectMany(static word => word.StartsWith('-') ? word.Split(['=', ':'], 2) : [word]);
        return PathOf(words.SkipWhile(word => !names.Contains(word)).Skip(1).FirstOrDefault());
    }

    /// <summary>A relative path begins at the service's working directory.</summary>
    public string? PathOf(string? file) => file is null ? null : Path.Combine(Directory, file);

    /// <summary>Returns a path of <see cref="PathOf"/> as the service's command line has it.</summary>
    public string NameOf(string path) => path.Replace(Directory + '/', "", StringComparison.Ordinal);
}
