namespace Buoy.Features.Migrate;

/// <summary>
/// Converts a keepalived.conf into corosync.conf, haproxy.cfg and cluster.crm. Every line that is not converted is
/// reported. The other machines' files supply their addresses and priorities.
/// </summary>
internal sealed class KeepalivedPlan : IMigrationPlan
{
    /// <summary>Keywords whose values belong to one machine.</summary>
    private static readonly string[] PerMachine =
    [
        "state", "priority", "nopreempt", "unicast_src_ip", "mcast_src_ip", "preempt", "preempt_delay", "unicast_peer",
    ];

    private readonly List<(int Line, string Text)> _left = [];
    private readonly KeepalivedDifferences _differences;

    /// <param name="files">The files' names and contents. The first file is the one that is converted.</param>
    /// <param name="given">The machines of --node.</param>
    /// <param name="haproxy">How HAProxy runs on this machine.</param>
    public KeepalivedPlan(
        IReadOnlyList<(string Name, KeepalivedStatement Content)> files,
        IReadOnlyList<(string Name, string Address)> given, HaproxyService haproxy)
    {
        var file = files[0].Content;
        var nodes = KeepalivedNodes.Find([.. files.Select(static f => f.Content)], given);
        string ring = KeepalivedNodes.CorosyncConf(nodes);
        string directory = Path.GetDirectoryName(files[0].Name) ?? "";
        KeepalivedLocalServers.ReplaceWithChecks(nodes, haproxy, directory);
        HaproxyCfg = KeepalivedServices.HaproxyCfg(file, nodes);
        var resources = new KeepalivedResources(file, nodes, HaproxyCfg.Length > 0, haproxy, directory);
        InspectScripts(file, directory);
        _differences = new KeepalivedDifferences(resources.Text);
        foreach (var (name, other) in files.Skip(1))
        {
            ConvertOther(name, other, nodes, haproxy with { Kinds = null, AskStateless = null });
        }

        CorosyncConf = resources.Timers.WithToken(ring);
        ClusterCrm = _differences.Text;
        var notes = from s in file.All()
                    let remark = s.Remark ?? KeepalivedSettings.Remark(s)
                    where remark is not null
                    select $"{s.IncludedFile ?? files[0].Name}:{s.Line}: note: {s.Name}: {remark}\n";
        Advice = string.Concat(notes) + resources.Timers.Decisions + resources.Services.Decisions
            + "Start Buoy on the active node after keepalived has stopped on the others, then stop it there too "
            + "(docs/keepalived.md)." + ServiceAdvice(resources.HasBalancer);
        if (nodes.Count > 2)
        {
            Advice += $"\nUnlike keepalived, {nodes.Count} nodes serve only while most of them run Buoy. "
                + "Run corosync-quorumtool -e 1 on the first one, and load cluster.crm once it has quorum.";
        }

        _left.AddRange(nodes.Where(static n => n.Address is null).Select(static n => (0,
            $"the address of {(n.File is null ? "the other machine" : "this machine")} ({n.Name}) is not in the file: "
            + "name each machine with --node NAME=ADDRESS")));
        file.TakeAll("global_defs");

        // A check that nothing tracks has no effect in keepalived either.
        file.Inner.FindAll(static s => s is { IsTaken: false, Name: "vrrp_script" or "vrrp_track_process" })
            .ForEach(static s => s.MarkAll());
        ReportUnconverted(file, file);
        foreach (var (name, other) in files.Skip(1))
        {
            ReportDifferences(file, other, name, (file, other));
        }
    }

    public string CorosyncConf { get; }

    public string HaproxyCfg { get; }

    public string ClusterCrm { get; }

    public string Advice { get; }

    public IEnumerable<(int Line, string Text)> Left => _left.OrderBy(static l => l.Line);

    private static string Reason(KeepalivedStatement s) => s.Name switch
    {
        "static_routes" => "add a resource of ocf:heartbeat:Route for each",
        "use_vmac" or "vmac_xmit_base" => "the floating IP has the active node's MAC address; a switch that lets only "
            + "the virtual one pass must learn both nodes'",
        "vrrp_strict" or "no_accept" => "no firewall rule drops packets to the floating IP",
        "MISC_CHECK" or "SMTP_CHECK" or "DNS_CHECK" =>
            "the balancer has checks of its own (docs/reference/haproxy-keywords.md)",
        "notification_email" when KeepalivedSettings.AlertCommands(s) is [_, ..] commands =>
            $"with sendmail on each node, run this once the cluster is up: {string.Join(" && ", commands)}",
        _ when KeepalivedSettings.IsMail(s.Name) => "buoy alert mails through the machine's sendmail (docs/alerts.md)",
        _ => "nothing here does that",
    };

    private static void InspectScripts(KeepalivedStatement file, string directory)
    {
        foreach (var script in file.All().Where(static s => s.IsTaken
            && (s.Name == "script" || s.Name.StartsWith("notify", StringComparison.Ordinal))))
        {
            KeepalivedScripts.Inspect(script, directory);
        }
    }

    private string ServiceAdvice(bool hasBalancer)
    {
        if (!hasBalancer)
        {
            return "\nYour service stays with systemd on every node, and the cluster runs no balancer. So that a "
                + "shutdown moves the floating IP first, start Buoy with: buoy init --service UNIT "
                + "(docs/own-service.md).";
        }

        return "\nThe cluster runs the balancer. On the other nodes, first run: systemctl stop haproxy"
            + (HaproxyCfg.Length > 0 ? "" : "\nTo keep your own HAProxy instead, add --keep-service.");
    }

    private void ConvertOther(string name, KeepalivedStatement file, List<KeepalivedNode> nodes, HaproxyService haproxy)
    {
        try
        {
            string directory = Path.GetDirectoryName(name) ?? "";
            var resources = new KeepalivedResources(file, nodes, HaproxyCfg.Length > 0, haproxy, directory);
            _differences.Add(nodes.First(n => n.File == file), resources.Text);
            InspectScripts(file, directory);
        }
        catch (FormatException e)
        {
            _left.Add((0, $"{name}: {e.Message}"));
        }
    }

    private void Report(KeepalivedStatement s, string why) =>
        _left.Add(s.IncludedFile is null ? (s.Line, $"{s.Name}: {why}") : (0, $"{s.Place}: {s.Name}: {why}"));

    private void ReportUnconverted(KeepalivedStatement parent, KeepalivedStatement file)
    {
        foreach (var s in parent.Inner.Where(s =>
            s.Refusal is not null || !KeepalivedSettings.IsHarmless(s, file)))
        {
            if ((s.Refusal ?? (s.IsTaken ? null : Reason(s))) is { } why)
            {
                Report(s, why);
            }

            if (s.IsTaken)
            {
                ReportUnconverted(s, file);
            }
        }
    }

    private static KeepalivedStatement Joined(List<KeepalivedStatement> blocks)
    {
        if (blocks is [var one])
        {
            return one;
        }

        var all = new KeepalivedStatement(blocks[0].Words, blocks[0].Line);
        all.Inner.AddRange(blocks.SelectMany(static b => b.Inner));
        return all;
    }

    /// <summary>Reports the lines that differ between the files and that no per-node rule can preserve.</summary>
    private void ReportDifferences(
        KeepalivedStatement first, KeepalivedStatement other, string name,
        (KeepalivedStatement First, KeepalivedStatement Other) files)
    {
        static string Key(KeepalivedStatement s)
        {
            if (s.Name == "vrrp_instance")
            {
                return $"{KeepalivedResources.FirstAddress(s)}";
            }

            return string.Join(' ', s.Words);
        }

        static bool Counts(KeepalivedStatement s, KeepalivedStatement file)
        {
            if (s.Name == "global_defs")
            {
                return s.Inner.Exists(i => Counts(i, file));
            }

            return !PerMachine.Contains(s.Name) && !KeepalivedSettings.IsHarmless(s, file);
        }

        if (first.Name == "vrrp_instance" && KeepalivedTimers.WaitMs(first) != KeepalivedTimers.WaitMs(other))
        {
            _left.Add(((first.Last("advert_int") ?? first).Line, $"advert_int: {name} has another value, but all nodes "
                + "now wait equally long for a silent one, as this file says"));
        }

        bool IsKept(KeepalivedStatement s) => _differences.Keeps(files.Other, first.Name, s.Name);
        foreach (var s in first.Inner.Where(s => s.Name == "global_defs" || Counts(s, files.First)))
        {
            if (other.Inner.FindAll(o => Key(o) == Key(s)) is [_, ..] twins)
            {
                // A block may come twice, as track_script does, and then counts as one.
                var same = first.Inner.FindAll(o => Key(o) == Key(s));
                if (same[0] == s)
                {
                    ReportDifferences(Joined(same), Joined(twins), name, files);
                }
            }
            else if (Counts(s, files.First) && !IsKept(s))
            {
                Report(s, $"{name} does not have this line, but it now applies to every node");
            }
        }

        _left.AddRange(other.Inner
            .Where(o => Counts(o, files.Other) && !first.Inner.Exists(s => Key(s) == Key(o)))
            .Where(o => o.Refusal is not null || !IsKept(o))
            .Select(o => (0, $"{o.IncludedFile ?? name}:{o.Line}: {o.Name}: "
                + (o.Refusal ?? "only the first file's settings are taken"))));
    }
}
