using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Service.Verdicts;
using Buoy.Shell.Agents;
using Buoy.Shell.Cluster;
using Buoy.Shell.Help;
using Buoy.Shell.Tools;

namespace Buoy.Shell.Levels;

/// <summary>crm cluster: shows and manages this node's part in the cluster.</summary>
internal sealed class ClusterLevel(Crm crm) : Level(crm)
{
    public override string Name => "cluster";

    public override IReadOnlyList<string> Commands { get; } =
    [
        "status", "health", "stop", "wait_for_startup", "start", "restart", "enable", "disable", "init", "join",
            "remove", "rename", "run",
        "copy", "diff", "crash_test", "geo_init", "geo_join", "geo_init_arbitrator", "witness", "conflicts",
    ];

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "status":
                bool up = Crm.Connection.IsUp;
                string state = up ? "active/running" : "inactive/dead";
                Crm.Output.Write($"Services:\ncorosync         {state}\npacemaker        {state}\n\n");
                if (up)
                {
                    CorosyncCfgTool.PrintLinks(Crm.Connection.Membership(), Crm.Output);
                }

                return up;
            case "health":
                return a switch
                {
                    [] => Health(),
                    ["sbd"] or ["sbd", "--local"] => new SbdLevel(Crm).Check(),
                    _ => Refuse(command, $"'{string.Join(' ', a)}' is not supported: expected sbd, or nothing"),
                };
            case "conflicts":
                return ConflictsCommand.Run(Crm, a);
            case "init" or "join" or "remove":
                return new MemberCommands(Crm).Run(command, a);
            case "stop":
                Crm.Connection.Call(ControlCommand.Shutdown);
                Crm.Messages.Info($"The cluster stack stopped on {HostName.Full}");
                return true;
            case "wait_for_startup":
                Crm.Wait = true;
                return Crm.WaitIfAsked();
            case "start" or "restart" or "enable" or "disable":
                return Service(command);
            case "witness":
                return new WitnessCommand(Crm).Run(a);
            case "copy" or "diff":
                return Files(command, a);
            default:
                return NotSupported(command);
        }
    }

    /// <summary><c>copy FILE [NODE ...]</c>, <c>diff [--checksum] FILE [NODE ...]</c>; no ssh is needed.</summary>
    private bool Files(string command, IReadOnlyList<string> a)
    {
        bool namesOnly = command == "diff" && a.Contains("--checksum");
        if (a.Where(w => !namesOnly || w != "--checksum").ToArray() is not [{ Length: > 0 } file, .. var nodes])
        {
            return Usage(command, "file [node ...]", 0);
        }

        var what = new FileRequest { File = Path.GetFullPath(file), Nodes = nodes.Length > 0 ? nodes : null };
        var files = new SharedFiles(Crm.Connection, Crm.Output);
        if (command == "copy")
        {
            files.Copy(what);
        }
        else
        {
            _ = files.Diff(what, namesOnly);
        }

        return true;
    }

    /// <summary>Starts, restarts, enables or disables the daemon through systemd, which manages it.</summary>
    private bool Service(string command)
    {
        if (!SystemAgents.HasSystemd)
        {
            Crm.Messages.Error(
                $"cluster.{command}: no systemd runs here: use what starts buoy cluster on this machine");
            return false;
        }

        AgentRunResult? a = InstalledAgents.Execute(
            new System.Diagnostics.ProcessStartInfo("systemctl", [command, "buoy"]), TimeSpan.FromMinutes(2));
        if (a is not { Status: 0 })
        {
            Crm.Messages.Error($"cluster.{command}: {a?.Errors.Trim() ?? "systemctl did not answer"}");
            return false;
        }

        Crm.Messages.Info($"cluster.{command}: done on {HostName.Full}");
        return true;
    }

    private bool Health()
    {
        CibDocument cib = Crm.Source.Query();
        var view = Crm.Services.Status(cib, Crm.Services.Now());
        bool good = true;
        foreach (var n in view.Nodes)
        {
            string state = n.State;
            good &= n.Online;
            Crm.Output.Write($"{n.Name}: {(n.Online ? "ok" : state)}\n");
        }

        if (CibBoolean.IsFalse((string?)cib.Root.Attribute("have-quorum")))
        {
            good = false;
            Crm.Output.Write("no quorum\n");
        }

        foreach (var f in view.Failures)
        {
            good = false;
            Crm.Output.Write($"failed: {Status.StatusPrinter.Failure(f)}\n");
        }

        foreach (var impairment in SharingFindings.ProtectionGaps(
            Status.ProtectionSection.Ask(Crm.Source, Crm.Connection)))
        {
            good = false;
            Crm.Output.Write($"{Status.ProtectionSection.Line(impairment)}\n");
        }

        return good;
    }
}

/// <summary>crm corosync.</summary>
internal sealed class CorosyncLevel(Crm crm) : Level(crm)
{
    public override string Name => "corosync";

    public override bool IsLevel(string command) => command == "link";

    public override Level MakeLevel(string command) => new LinkLevel(Crm);

    public override IReadOnlyList<string> Commands { get; } = ["status", "show", "reload", "get", "set", "edit",
        "diff", "push", "pull", "log", "link"];

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "status":
                switch (a.Count > 0 ? a[0] : "ring")
                {
                    case "ring":
                        CorosyncCfgTool.PrintLinks(Crm.Connection.Membership(), Crm.Output);
                        return true;
                    case "quorum":
                        CorosyncQuorumTool.PrintQuorum(Crm.Connection.Membership(), Crm.Output, Crm.Services.Now(),
                            status: true);
                        return true;
                    default:
                        Crm.Messages.Error($"corosync.status: Wrong type \"{a[0]}\" to query status: expected ring "
                            + $"or quorum");
                        return false;
                }

            case "reload":
                Crm.Connection.Call(ControlCommand.Reload);
                return true;
            case "show" or "get" or "set" or "edit" or "log":
                return new CorosyncFile(Crm).Run(command, a);
            default:
                return NotSupported(command);
        }
    }
}

/// <summary>crm ra.</summary>
internal sealed class RaLevel(Crm crm) : Level(crm)
{
    public override string Name => "ra";

    public override IReadOnlyList<string> Commands { get; } = ["classes", "list", "providers", "info", "validate"];

    public override IReadOnlyDictionary<string, string> Aliases { get; } = new Dictionary<string, string> { ["meta"] =
        "info" };

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        InstalledAgents agents = Crm.Services.Agents;
        switch (command)
        {
            case "classes":
                Crm.Output.Write(string.Concat(agents.Standards.Order(StringComparer.Ordinal).Select(s =>
                    s == "ocf" ? $"ocf / {string.Join(' ', agents.Providers)}\n" : s + "\n")));
                return true;
            case "providers":
                if (a.Count == 0)
                {
                    return Usage(command, "type [class]", 0);
                }

                Crm.Output.Write(string.Join(' ', agents.Providers.Where(p => agents.List("ocf", p).Contains(a[0])))
                    + "\n");
                return true;
            case "list":
                if (a.Count == 0)
                {
                    return Usage(command, "class [provider]", 0);
                }

                if (!agents.Standards.Contains(a[0]))
                {
                    Crm.Messages.Error($"ra.list: class {a[0]} does not exist");
                    return false;
                }

                Crm.Columns(agents.List(a[0], a.Count > 1 ? a[1] : null));
                return true;
            case "validate":
                if (a.Count == 0)
                {
                    return Usage(command, "agent [name=value ...]", 0);
                }

                return Validate(agents, a);
            case "info":
                if (a.Count == 0)
                {
                    return Usage(command, "[class:[provider:]]type", 0);
                }

                return Info(agents, a[0]);
            default:
                return NotSupported(command);
        }
    }

    private bool Validate(InstalledAgents agents, IReadOnlyList<string> a)
    {
        (string cls, string? provider, string type) = agents.Resolve(a[0]);
        var parameters = a.Skip(1).Select(p => p.Split('=', 2)).ToDictionary(p => p[0], p => p.Length > 1 ? p[1] : "");
        AgentRunResult reply =
            agents.Run(provider is null ? $"{cls}:{type}" : $"{cls}:{provider}:{type}", "validate-all",
            null, parameters, TimeSpan.FromSeconds(20));
        if (reply.Status != 0)
        {
            Crm.Messages.Error($"ra.validate: {reply.Reason ?? Status.StatusPrinter.ReturnCode(reply.Status)}");
        }

        return reply.Status == 0;
    }

    private bool Info(InstalledAgents agents, string name)
    {
        (string cls, string? provider, string type) = agents.Resolve(name);
        string full = provider is null ? $"{cls}:{type}" : $"{cls}:{provider}:{type}";
        if (AgentDescription.Parse(agents.MetaData(full)) is not { } d)
        {
            Crm.Messages.Error($"{full}: the agent is missing, or prints no meta-data");
            return false;
        }

        TextWriter o = Crm.Output;
        o.Write($"{d.ShortDescription} ({full})\n\n{d.LongDescription}\n\nParameters (*: required, []: default):\n\n");
        foreach (AgentDescription.Parameter p in d.Parameters)
        {
            string standard = string.IsNullOrEmpty(p.Default) ? "" : $", [{p.Default}]";
            o.Write($"{p.Name}{(p.Required ? "*" : "")} ({p.Type}{standard}): {p.ShortDescription}\n");
            foreach (string line in p.LongDescription.Split('\n'))
            {
                o.Write($"    {line.Trim()}\n");
            }

            o.Write("\n");
        }

        o.Write("Operations' defaults (advisory minimum):\n\n");
        foreach (AgentDescription.AgentAction x in d.Actions.Where(x =>
            x.Name is not ("meta-data" or "validate-all" or "status")))
        {
            string depth = x.Depth is null ? "" : $" depth={x.Depth}";
            o.Write($"    {x.Name,-13}{depth} "
                + $"timeout={x.Timeout}{(x.Interval is null ? "" : $" interval={x.Interval}")}"
                + "\n");
        }

        return true;
    }
}

/// <summary>crm history: failovers, step by step.</summary>
internal static class HistoryCommand
{
    public static bool Run(Crm crm, IReadOnlyList<string> a)
    {
        if (a is ["help" or "?"])
        {
            return HelpTexts.Show(crm.Output, crm.Messages, new RootLevel(crm), ["history"]);
        }

        if (a.Count > 0 && a[0] is not ("latest" or "info"))
        {
            crm.Messages.Error($"history.{a[0]}: not supported: expected latest, info, or nothing for all failovers");
            return false;
        }

        List<FailoverRecord> records = JsonSerializer.Deserialize(crm.Connection.Call(ControlCommand.History),
            ControlJson.Default.ListFailoverRecord) ?? [];
        if (a is ["info", ..])
        {
            crm.Output.Write(
                $"{records.Count} failovers{(records.Count == 0 ? "" : $", {records[0].At.ToLocalTime():u} to "
                + $"{records[^1].At.ToLocalTime():u}")}\n");
            return true;
        }

        IEnumerable<FailoverRecord> shown = a is ["latest", ..] ? records.TakeLast(1) : records;
        foreach (FailoverRecord r in shown)
        {
            crm.Output.Write($"{r.At.ToLocalTime():yyyy-MM-dd HH:mm:ss.fff}  {r.Cause}\n");
            if (r.OutageMs is { } outage)
            {
                crm.Output.Write($"  clients were without service for {outage} ms: no node answered\n");
            }

            foreach (FailoverStep s in r.Steps)
            {
                crm.Output.Write(string.Create(System.Globalization.CultureInfo.InvariantCulture,
                    $"  {s.Milliseconds,10:F1} ms  {s.What}\n"));
            }
        }

        if (records.Count == 0)
        {
            crm.Output.Write("no failover since this daemon started\n");
        }

        return true;
    }
}
