using System.Text.RegularExpressions;
using System.Xml.Linq;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Catalog;
using Buoy.Cib;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Scheduler;

namespace Buoy.Features.Migrate;

/// <summary>This machine's HAProxy, Corosync and Pacemaker, before Buoy replaces them.</summary>
internal static partial class InstalledStack
{
    private const string StoredCib = "/var/lib/pacemaker/cib/cib.xml";
    private const string StartState = "PCMK_node_start_state";
    private const string DropIn = "/run/systemd/system/haproxy.service.d/buoy-takeover.conf";

    /// <summary>Agents that are removed with the replaced packages, or need Corosync's libraries.</summary>
    private static readonly string[] LostAgents =
    [
        "ocf:pacemaker:controld", "ocf:pacemaker:o2cb", "ocf:heartbeat:lvmlockd", "stonith:fence_legacy",
    ];

    /// <summary>
    /// Returns 0 if Buoy can run the installed configuration. Otherwise it prints the reasons and returns 2.
    /// </summary>
    /// <param name="keepsHaproxy">
    /// Whether, if the check passes, HAProxy is set up to keep running when its package is removed.
    /// </param>
    public static int Check(bool keepsHaproxy)
    {
        var balancerFiles = InstalledBalancer.Files();
        (string File, Func<IEnumerable<string>> Problems)[] parts =
        [
            (balancerFiles[0], () => BalancerProblems(balancerFiles)), (NodeFiles.Corosync, RingProblems),
            (StoredCib, static () => CibProblems(File.ReadAllText(StoredCib))),
        ];
        var found = parts.Where(static p => Path.Exists(p.File)).Select(static p => Report(p.File, p.Problems()))
            .ToList();
        if (found.Count == 0)
        {
            throw new FormatException($"found none of {string.Join(", ", parts.Select(static p => p.File))}; "
                + "for keepalived or kube-vip, name the file");
        }

        found.AddRange(from file in (string[])["/etc/default/sbd", "/etc/sysconfig/sbd"]
                       let disk = Setting("SBD_DEVICE", [file])
                       where !string.IsNullOrEmpty(disk)
                       select Report(file, [$"SBD_DEVICE={disk}: {SbdDisks.Refusal}"]));
        if (Setting(StartState, ["/etc/default/pacemaker", "/etc/sysconfig/pacemaker"]) == "standby"
            && Setting(StartState, ["/etc/default/buoy"]) is null)
        {
            Console.Error.WriteLine($"note: Pacemaker has {StartState}=standby; copy that line to /etc/default/buoy");
        }

        if (Path.Exists(balancerFiles[0]))
        {
            foreach (string change in NewerDefaults.OfInstalledHaproxy())
            {
                Console.Error.WriteLine($"{balancerFiles[0]}: note: {change}");
            }
        }

        // A file that did not load may be unreadable, which must not change the exit status.
        if (Path.Exists(balancerFiles[0]) && found[0] == 0
            && ConformanceKeywords.MissingIn(Lines(balancerFiles)) is [_, ..] unprobed)
        {
            Console.Error.WriteLine($"{balancerFiles[0]}: note: no probe compares these keywords with HAProxy, so "
                + $"test them before the switch: {string.Join(", ", unprobed)}");
        }

        if (keepsHaproxy && found.Max() == 0)
        {
            KeepHaproxy(balancerFiles);
        }

        return found.Max();
    }

    /// <summary>Prints a file's problems, and returns the exit status.</summary>
    public static int Report(string file, IEnumerable<string> problems)
    {
        List<string> all = [.. problems];
        all.ForEach(p => Console.Error.WriteLine($"{file}: would not work: {p}"));
        if (all.Count == 0)
        {
            Console.WriteLine($"{file}: Buoy can run it");
        }

        return all.Count == 0 ? 0 : 2;
    }

    public static IEnumerable<string> CibProblems(string xml)
    {
        var cib = CibDocument.Parse(xml);
        return cib.Problems().Select(static p => $"{p}").Concat(UnsupportedFeatures.Find(cib.Root))
            .Concat(SbdDisks.Problems(cib.Root))
            .Concat((cib.Section("resources")?.Descendants() ?? []).Where(static e => e.Attribute("class") is not null)
                .SelectMany(static e => AgentProblems(e).Select(p => $"{e.Name} '{e.Attribute("id")?.Value}': {p}")));
    }

    public static HaproxyService Haproxy() => new(
        Lines(InstalledBalancer.Files()).Any(static l => l.TrimStart().StartsWith("bind", StringComparison.Ordinal)),
        InstalledBalancer.Setting("CONFIG"), InstalledBalancer.Setting("EXTRAOPTS"));

    private static IEnumerable<string> AgentProblems(XElement resource)
    {
        var agent = new AgentName(resource.AgentClass!, resource.AgentProvider,
            resource.TypeAttribute ?? "");
        if (LostAgents.Contains($"{agent}") || !AgentCatalog.Classes.Contains(agent.Class))
        {
            yield return $"Buoy cannot run {agent}";
        }
        else if (agent.Class == "ocf" && !AgentCatalog.IsInstalled(agent))
        {
            yield return $"{agent} is not installed on this machine";
        }

        foreach (var pair in resource.Elements("instance_attributes").Elements("nvpair"))
        {
            string? name = pair.NameAttribute;
            string? value = pair.ValueAttribute;
            if (value == "lrm://")
            {
                yield return $"{name} is kept by cibsecret, which Buoy does not have";
            }
            else if (!string.IsNullOrEmpty(value) && CibBoolean.OfParameter(value) != false
                && BuiltInAgents.Find($"{agent}")?.Parameters.FirstOrDefault(p => p.Name == name)
                    is { Unavailable: { } why } known && (!known.IsForClones || resource.Ancestors("clone").Any()))
            {
                yield return $"{name}={value}: {why}";
            }
        }
    }

    private static IEnumerable<string> RingProblems()
    {
        try
        {
            return KeyProblem(CorosyncConfig.Load(NodeFiles.Corosync)) is { } problem ? [problem] : [];
        }
        catch (CorosyncConfigException e)
        {
            return [e.Message];
        }
    }

    /// <summary>This runs on each node, so a key that it made would differ between them.</summary>
    private static string? KeyProblem(CorosyncConfig ring)
    {
        if (!ring.IsKeyImplied || ring is { Key: not null, KeyFile: null })
        {
            return ring.Refusal;
        }

        string key = ring.KeyFile ?? NodeFiles.Key;
        if (!File.Exists(key))
        {
            return $"Buoy's ring needs {key}. Make it on one node with corosync-keygen, and copy it to the others";
        }

        Console.Error.WriteLine($"{ring.File}: note: Corosync does not use {key}, and Buoy will. It must be the "
            + "same on all nodes");
        return null;
    }

    private static IEnumerable<string> BalancerProblems(List<string> files)
    {
        var strict = Balancer.Loading.LoadOptions.OfThisNode() with { SurvivesMistakes = false };
        if (ConfigurationLoader.Load([.. files], strict) is not { Config: null } loaded)
        {
            return [];
        }

        return loaded.Diagnostics.Select(static d => d.Format(Environment.ProcessId));
    }

    private static string? Setting(string name, string[] files) => UnitVariables.Read(files).GetValueOrDefault(name);

    private static IEnumerable<string> Lines(IEnumerable<string> paths) => paths
        .SelectMany(static p => Directory.Exists(p) ? Directory.GetFiles(p, "*.cfg") : [p]).Where(File.Exists)
        .SelectMany(File.ReadLines);

    /// <summary>
    /// apt stops haproxy.service long before Buoy is unpacked. With KillMode=none its processes go on serving, until
    /// the package's script starts the balancer with the arguments written here.
    /// </summary>
    private static void KeepHaproxy(List<string> files)
    {
        var resources = File.Exists(StoredCib)
            ? new CibResources(CibDocument.Parse(File.ReadAllText(StoredCib)).Root).Primitives : [];
        bool isAgents = false;
        foreach (var resource in resources.Where(static r => r.IsBalancer))
        {
            var pids = Lines(ExternalBalancer.PidFiles(resource.Id, resource.Value("conffile") ?? NodeFiles.Balancer));
            if (pids.FirstOrDefault(static p => int.TryParse(p, out _) && Directory.Exists($"/proc/{p}")) is { } own)
            {
                isAgents = true;
                Console.WriteLine($"HAProxy (process {own}) will serve until the cluster replaces it as {resource.Id}");
            }
        }

        string pidFile = InstalledBalancer.Setting("PIDFILE") ?? "/run/haproxy.pid";
        if (!int.TryParse(Lines([pidFile]).FirstOrDefault(), out int pid) || !Directory.Exists($"/proc/{pid}"))
        {
            Console.Write(isAgents ? "" : $"HAProxy does not run here ({pidFile}), so there is nothing to keep\n");
            return;
        }

        string? socket = Lines(files).Select(static l => SocketWithListeners().Match(l))
            .FirstOrDefault(static m => m.Success)?.Groups[1].Value;
        Directory.CreateDirectory(Path.GetDirectoryName(DropIn)!);
        File.WriteAllText(DropIn, "[Service]\nKillMode=none\n");
        File.WriteAllText(ServiceUnits.TakeoverFile, $"TAKEOVER={(socket is null ? "" : $"-x {socket} ")}-sf {pid}\n");
        if (!MachineSetup.ReloadUnits("migrate"))
        {
            throw new IOException("systemd did not take the setting that keeps HAProxy running");
        }

        string sockets = socket is not null
            ? ", and its listening sockets"
            : ". No stats socket has 'expose-fd listeners', so a "
                + "connection that arrives at that very moment can be reset";
        Console.WriteLine("HAProxy will serve until the installed package takes its place" + sockets);
    }

    [GeneratedRegex(@"^\s*stats\s+socket\s+(?:unix@)?(/\S+)[^#]*\sexpose-fd\s+listeners")]
    private static partial Regex SocketWithListeners();
}
