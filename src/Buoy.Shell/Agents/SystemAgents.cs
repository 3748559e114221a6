using System.Diagnostics;

namespace Buoy.Shell.Agents;

/// <summary>The agents that are not OCF scripts: init scripts, systemd units and fence agents.</summary>
internal static class SystemAgents
{
    private static readonly string[] UnitDirectories =
        ["/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

    /// <summary>Runs the fence devices of cluster-glue.</summary>
    private const string PluginHost = "stonith";

    private static readonly string[] ProgramDirectories = ["/usr/sbin", "/sbin", "/usr/local/sbin"];

    /// <summary>Whether systemd runs this machine.</summary>
    public static bool HasSystemd { get; } = Directory.Exists("/run/systemd/system");

    /// <summary>Returns the sorted agent names of a class, or an empty list for an unknown class.</summary>
    public static IReadOnlyList<string> List(string cls) => cls switch
    {
        "lsb" => Scripts(),
        "systemd" => HasSystemd ? Units() : [],
        "service" => [.. Scripts().Concat(HasSystemd ? Units() : []).Distinct().Order(StringComparer.Ordinal)],
        "stonith" =>
            [.. ProgramDirectories.Where(Directory.Exists).SelectMany(d => Directory.EnumerateFiles(d, "fence_*"))
            .Select(f => Path.GetFileName(f)!).Concat(Plugins()).Distinct().Order(StringComparer.Ordinal)],
        _ => [],
    };

    /// <summary>Returns the path of an agent's program, or null if it has no program of its own.</summary>
    public static string? Program(string cls, string type) => cls switch
    {
        "lsb" or "service" => Path.Combine("/etc/init.d", type),
        "stonith" => ProgramDirectories.Select(d => Path.Combine(d, type)).FirstOrDefault(File.Exists),
        _ => null,
    };

    /// <summary>Returns the meta-data of a non-OCF agent, or null if it is not available.</summary>
    public static string? MetaData(string name)
    {
        string[] parts = name.Split(':');
        if (parts.Length != 2 || (parts[1].Contains('/') && parts[0] != "stonith")
            || !List(parts[0]).Contains(parts[1]))
        {
            return null;
        }

        if (parts[0] == "stonith")
        {
            ProcessStartInfo start = Program(parts[0], parts[1]) is { } program ? new(program, "-o metadata")
                : new(Program(parts[0], PluginHost)!, ["-t", parts[1], "-m"]);
            if (InstalledAgents.Execute(start, TimeSpan.FromSeconds(10)) is not { Status: 0 } a)
            {
                return null;
            }

            return a.Output;
        }

        return $"""
            <?xml version="1.0"?>
            <resource-agent name="{parts[1]}" version="1.0">
              <version>1.1</version>
              <longdesc lang="en">{parts[1]} as {parts[0]} knows it</longdesc>
              <shortdesc lang="en">{parts[0]} {parts[1]}</shortdesc>
              <parameters/>
              <actions>
                <action name="start" timeout="15s"/>
                <action name="stop" timeout="15s"/>
                <action name="status" timeout="15s"/>
                <action name="restart" timeout="15s"/>
                <action name="monitor" timeout="15s" interval="15s" start-delay="15s"/>
                <action name="meta-data" timeout="5s"/>
              </actions>
            </resource-agent>

            """;
    }

    /// <summary>
    /// Lists the fence devices of cluster-glue, by asking its program stonith(8) which ones it can load.
    /// </summary>
    private static string[] Plugins()
    {
        if (Program("stonith", PluginHost) is { } program
            && InstalledAgents.Execute(
                new ProcessStartInfo(program, "-L"), TimeSpan.FromSeconds(10)) is { Status: 0 } a)
        {
            return a.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }

        return [];
    }

    private static List<string> Scripts()
    {
        if (!Directory.Exists("/etc/init.d"))
        {
            return [];
        }

        return [.. Directory.EnumerateFiles("/etc/init.d").Where(IsExecutable).Select(f => Path.GetFileName(f)!)
            .Where(f => !f.StartsWith('.')).Order(StringComparer.Ordinal)];
    }

    private static List<string> Units() =>
        [.. UnitDirectories.Where(Directory.Exists).SelectMany(d => Directory.EnumerateFiles(d, "*.service"))
            .Select(f => Path.GetFileNameWithoutExtension(f)).Where(f => !f.EndsWith('@')).Distinct()
            .Order(StringComparer.Ordinal)];

    private static bool IsExecutable(string file) => (File.GetUnixFileMode(file) & UnixFileMode.UserExecute) != 0;
}
