using Buoy.Agents.Systemd;
using Buoy.Catalog;

namespace Buoy.Agents;

/// <summary>Lists the available agents, both built in and installed on this node.</summary>
public static class AgentCatalog
{
    /// <summary>The built-in address agent.</summary>
    public static AgentName IpAddress { get; } = new("ocf", "heartbeat", "IPaddr2");

    /// <summary>The built-in balancer agent.</summary>
    public static AgentName Haproxy { get; } = new("ocf", "heartbeat", "haproxy");

    /// <summary>Classes that can be executed, in alphabetical order.</summary>
    public static IReadOnlyList<string> Classes { get; } = ["lsb", "ocf", "service", "stonith", "systemd"];

    private static readonly string[] UnitDirectories = [
        "/etc/systemd/system", "/run/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

    /// <summary>Returns the meta-data XML of a built-in agent, or null if the agent is not built in.</summary>
    public static string? BuiltInMetaData(AgentName agent) => BuiltInAgents.Find(agent.ToString())?.MetaData();

    /// <summary>
    /// Providers of the ocf class: installed ones and those of the built-in agents.
    /// </summary>
    public static IReadOnlyList<string> Providers(AgentExecutorOptions? options = null)
    {
        string root = Path.Combine((options ?? new AgentExecutorOptions()).OcfRoot, "resource.d");
        return [.. Names(root, directories: true).Union(BuiltInAgents.All.Select(static a => a.Provider))
            .Order(StringComparer.Ordinal)];
    }

    /// <summary>Agents of a class, and for ocf of a provider, sorted.</summary>
    public static IReadOnlyList<string> Agents(
        string agentClass, string? provider = null, AgentExecutorOptions? options = null)
    {
        var o = options ?? new AgentExecutorOptions();
        IEnumerable<string> names = agentClass switch
        {
            "ocf" => Names(Path.Combine(o.OcfRoot, "resource.d", provider ?? "heartbeat"), false)
                .Concat(BuiltInAgents.All.Where(a => a.Provider == (provider ?? "heartbeat"))
                    .Select(static a => a.Type)),
            "lsb" => Names(o.LsbRoot, false),
            "systemd" => Units(),
            "stonith" => o.FenceDirectories.SelectMany(static f => Names(f, false))
                .Where(static n => n.StartsWith("fence_", StringComparison.Ordinal)),
            "service" => Names(o.LsbRoot, false).Concat(Units()),
            _ => [],
        };
        return [.. names.Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>Whether an agent can be executed here.</summary>
    public static bool IsInstalled(AgentName agent, AgentExecutorOptions? options = null) =>
        BuiltInMetaData(agent) is not null || Agents(agent.Class, agent.Provider, options).Contains(agent.Type)
            || (agent.Class is "systemd" or "service" && UnitFiles(SystemdAgent.UnitName(agent.Type)).Any(File.Exists));

    /// <summary>
    /// Returns the possible paths of a unit's file, including those of its template if the unit is an instance.
    /// </summary>
    internal static IReadOnlyList<string> UnitFiles(string unit)
    {
        int at = unit.IndexOf('@');
        string template = at < 0 ? unit : unit[..(at + 1)] + Path.GetExtension(unit);
        return [.. UnitDirectories.SelectMany(f => (string[])[Path.Combine(f, unit), Path.Combine(f, template)])
            .Distinct()];
    }

    private static IEnumerable<string> Units() => UnitDirectories
        .SelectMany(static f => Names(f, false))
        .Where(static n => n.EndsWith(".service", StringComparison.Ordinal) && !n.Contains('@'))
        .Select(static n => n[..^".service".Length]);

    private static IEnumerable<string> Names(string directory, bool directories)
    {
        if (!Directory.Exists(directory))
        {
            return [];
        }

        return (directories ? Directory.EnumerateDirectories(directory) : Directory.EnumerateFiles(directory))
            .Select(static p => Path.GetFileName(p)).Where(static n => n[0] != '.');
    }
}
