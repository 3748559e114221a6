using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using Buoy.Catalog;
using Buoy.Linux.Processes;

namespace Buoy.Shell.Agents;

/// <summary>
/// The agents on this machine: the built-in ones (<see cref="BuiltInAgents"/>) and the scripts under OCF_ROOT
/// (/usr/lib/ocf). The result of a script's <c>meta-data</c> action is cached.
/// </summary>
public sealed class InstalledAgents : IAgentMetadata
{
    // The limit is generous, as in the executor, so that an agent on a busy machine is not reported as missing.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, string?> _known = [];
    private readonly string _root;

    /// <param name="root">
    /// The directory that contains resource.d. The default is OCF_ROOT, or else /usr/lib/ocf.
    /// </param>
    public InstalledAgents(string? root = null) =>
        _root = root ?? (Environment.GetEnvironmentVariable("OCF_ROOT") is { Length: > 0 } r ? r : "/usr/lib/ocf");

    /// <inheritdoc/>
    public IReadOnlyList<string> Providers =>
        [.. Directories().Union(BuiltInAgents.All.Select(static a => a.Provider)).Order(StringComparer.Ordinal)];

    /// <inheritdoc/>
    public string? MetaData(string name) => _known.GetOrAdd(
        name, n => BuiltInAgents.Find(n)?.MetaData() ?? SystemAgents.MetaData(n) ?? Ask(n));

    /// <summary>The agent classes available on this machine.</summary>
    public IReadOnlyList<string> Standards { get; } =
        ["ocf", "lsb", "service", .. SystemAgents.HasSystemd ? ["systemd"] : Array.Empty<string>(), "stonith"];

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string cls, string? provider)
    {
        if (cls != "ocf")
        {
            return SystemAgents.List(cls);
        }

        IEnumerable<string> providers = provider is null ? Providers : [provider];
        return [.. providers.SelectMany(
            p => Scripts(p).Concat(BuiltInAgents.All.Where(a => a.Provider == p).Select(static a => a.Type)))
            .Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>
    /// Splits an agent name as the user wrote it into class, provider and type. For a bare type, the providers are
    /// searched.
    /// </summary>
    public (string Class, string? Provider, string Type) Resolve(string name)
    {
        var split = Language.ParseContext.SplitAgent(name);
        if (split is not ("ocf", "heartbeat", var type) || name.StartsWith("ocf:heartbeat:", StringComparison.Ordinal))
        {
            return split;
        }

        if (BuiltInAgents.Find($"ocf:heartbeat:{type}") is not null || File.Exists(Script("heartbeat", type)))
        {
            return split;
        }

        string? other = Directories().Order(StringComparer.Ordinal).FirstOrDefault(p => File.Exists(Script(p, type)));
        return ("ocf", other ?? BuiltInAgents.All.FirstOrDefault(a => a.Type == type)?.Provider ?? "heartbeat", type);
    }

    private string Script(string provider, string type) => Path.Combine(_root, "resource.d", provider, type);

    private IEnumerable<string> Directories()
    {
        if (!Directory.Exists(Path.Combine(_root, "resource.d")))
        {
            return [];
        }

        return Directory.EnumerateDirectories(Path.Combine(_root, "resource.d")).Select(d => Path.GetFileName(d)!);
    }

    private IEnumerable<string> Scripts(string provider)
    {
        if (!Directory.Exists(Path.Combine(_root, "resource.d", provider)))
        {
            return [];
        }

        return Directory.EnumerateFiles(Path.Combine(_root, "resource.d", provider)).Select(f => Path.GetFileName(f)!)
            .Where(f => !f.StartsWith('.'));
    }

    /// <summary>Runs an agent's action directly on this machine, bypassing the cluster.</summary>
    /// <param name="agent">CLASS:[PROVIDER:]TYPE.</param>
    /// <param name="rsc">The resource's name, or null if the action is not for a configured resource.</param>
    public AgentRunResult Run(
        string agent, string action, string? rsc, IReadOnlyDictionary<string, string> parameters, TimeSpan limit)
    {
        string[] parts = agent.Split(':');
        string? program = parts is ["ocf", var provider, var type] ? Script(provider, type)
            : SystemAgents.Program(parts[0], parts[^1]);
        if (program is null || !File.Exists(program))
        {
            return new AgentRunResult(5, "", $"{agent} is not installed");
        }

        var start = new ProcessStartInfo(program, action);
        start.Environment["OCF_ROOT"] = _root;
        start.Environment["OCF_RA_VERSION_MAJOR"] = "1";
        start.Environment["OCF_RA_VERSION_MINOR"] = "0";
        start.Environment["OCF_RESOURCE_INSTANCE"] = rsc ?? "test";
        start.Environment["OCF_RESOURCE_TYPE"] = parts[^1];
        start.Environment["OCF_RESOURCE_PROVIDER"] = parts.Length > 2 ? parts[1] : "";
        start.Environment["OCF_RESKEY_crm_feature_set"] = Cib.CibDocument.FeatureSet;
        foreach ((string name, string value) in parameters)
        {
            start.Environment[name == "OCF_CHECK_LEVEL" ? name : "OCF_RESKEY_" + name] = value;
        }

        return Execute(start, limit)
            ?? new AgentRunResult(1, "", $"{program} cannot be started or did not end in time");
    }

    private string? Ask(string name)
    {
        string[] parts = name.Split(':');
        if (parts.Length != 3 || parts[0] != "ocf" || parts.Any(p => p.Contains('/') || p.Length == 0))
        {
            return null;
        }

        string script = Script(parts[1], parts[2]);
        if (!File.Exists(script))
        {
            return null;
        }

        var start = new ProcessStartInfo(script, "meta-data");
        start.Environment["OCF_ROOT"] = _root;
        start.Environment["OCF_RESOURCE_INSTANCE"] = parts[2];
        start.Environment["OCF_RESOURCE_TYPE"] = parts[2];
        start.Environment["OCF_RESOURCE_PROVIDER"] = parts[1];
        return Execute(start, Limit) is { Status: 0 } a ? a.Output : null;
    }

    /// <summary>Runs a program. Returns null if it cannot be started or does not exit in time.</summary>
    internal static AgentRunResult? Execute(ProcessStartInfo start, TimeSpan limit)
    {
        try
        {
            var result = ShortCommand.Run(start, limit, input: null);
            return result.HasTimedOut ? null : new AgentRunResult(result.Status, result.Output, result.Errors);
        }
        catch (Win32Exception)
        {
            // A file that is not executable does not count as an agent, just as in the executor.
            return null;
        }
    }
}

/// <summary>The result of running an agent.</summary>
/// <param name="Status">The OCF exit code.</param>
public sealed record AgentRunResult(int Status, string Output, string Errors)
{
    /// <summary>The agent's last ocf-exit-reason, or null if it printed none.</summary>
    public string? Reason => Errors.Split('\n').LastOrDefault(l => l.StartsWith("ocf-exit-reason:",
        StringComparison.Ordinal))?["ocf-exit-reason:".Length..];
}
