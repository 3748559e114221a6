namespace Buoy.Agents.Fencing;

/// <summary>
/// Fence devices of cluster-glue (<c>external/ipmi</c>, <c>null</c>, <c>ssh</c> …). They are plugins of one program,
/// stonith(8), which takes their parameters from its environment.
/// </summary>
internal static class GluePlugin
{
    /// <summary>The actions that all plugins have. The device itself lists the machines that it knows.</summary>
    public static FenceMetaData MetaData { get; } = new(
        new HashSet<string> { "on", "off", "reboot", "list", "monitor", "status" }, "none");

    /// <summary>
    /// Returns the path of stonith(8) if the type names such a plugin and not a fence agent, otherwise null.
    /// </summary>
    public static string? Find(string type, AgentExecutorOptions options)
    {
        if (type.StartsWith("fence_", StringComparison.Ordinal) || type.Split('/') is not ([_] or ["external", _])
            || type.EndsWith('/'))
        {
            return null;
        }

        return options.FenceDirectories.Select(f => Path.Combine(f, "stonith")).FirstOrDefault(File.Exists);
    }

    /// <summary>Returns the arguments of stonith(8) for an action of the fence agents' interface.</summary>
    /// <param name="target">The machine, as the device calls it.</param>
    public static IReadOnlyList<string> Arguments(string type, string action, string? target) => action switch
    {
        "metadata" => ["-t", type, "-m"],
        "list" => ["-t", type, "-E", "-l"],
        "monitor" or "status" => ["-t", type, "-E", "-S"],
        _ => ["-t", type, "-E", "-T", action == "reboot" ? "reset" : action, target ?? ""],
    };
}
