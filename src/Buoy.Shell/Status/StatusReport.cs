using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Model;
using Buoy.Scheduler.Output;
using Buoy.Service;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Status;

/// <summary>A section of a report. Each line starts with two spaces per nesting level and its bullet.</summary>
public sealed record StatusSection(StatusParts Part, string Title, IReadOnlyList<StatusLine> Lines);

/// <summary>The status as crm_mon(8) shows it, in sections that are printed as text or as HTML.</summary>
public sealed class StatusReport
{
    private readonly CibDocument _cib;
    private readonly IStatusView _view;
    private readonly StatusOptions _options;
    private readonly DateTimeOffset _now;
    private readonly IReadOnlySet<string>? _only;

    public StatusReport(CibDocument cib, IStatusView view, StatusOptions options, DateTimeOffset now)
    {
        _cib = cib;
        _view = view;
        _options = options;
        _now = now;
        _only = options.Resource is { } r ? Tagged(cib, r) : null;
    }

    private bool InLines => !_options.GroupByNode;

    /// <summary>Prints the report as text.</summary>
    public static void Print(
        TextWriter o, CibDocument cib, IStatusView view, StatusOptions options, DateTimeOffset now)
    {
        if (options is { Live: true } && options.Has(StatusParts.Summary))
        {
            o.Write("Status of pacemakerd: 'Pacemaker is running' (last updated "
                + now.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture) + ")\n");
        }

        bool first = true;
        foreach (StatusSection section in new StatusReport(cib, view, options, now).Sections())
        {
            string separator = first ? "" : "\n";
            string heading = section.Title.Length > 0 ? section.Title + ":\n" : "";
            o.Write(separator + heading);
            foreach (StatusLine line in section.Lines)
            {
                o.Write($"{(section.Title.Length > 0 ? "  " : "")}{line.Text}\n");
            }

            first = false;
        }
    }

    /// <summary>Returns the sections to show, in order.</summary>
    public IEnumerable<StatusSection> Sections()
    {
        (StatusParts Part, string Title, Func<IReadOnlyList<StatusLine>?> Lines)[] all =
        [
            (StatusParts.Summary | StatusParts.Options, "Cluster Summary",
                () => new SummaryLines(_cib, _view, _options).At(_now)),
            (StatusParts.Maintenance, "", Maintenance),
            (StatusParts.Nodes, "Node List", Nodes),
            (StatusParts.Resources, ResourcesTitle(), Resources),
            (StatusParts.Attributes, "Node Attributes", Attributes),
            (StatusParts.Operations, "Operations", Operations),
            (_options.Has(StatusParts.Operations) ? 0 : StatusParts.FailCounts, "Migration Summary", FailCounts),
            (StatusParts.Failures, "Failed Resource Actions", Failures),
            (StatusParts.Tickets, "Tickets", Tickets),
            (StatusParts.Bans, "Negative Location Constraints", () =>
                [.. Bans().Select(b => $"* {b.Id}\tprevents {b.Resource} from running "
                    + $"{(b.Promoted ? "in Promoted role " : "")}on {b.Node}")]),
        ];
        foreach ((StatusParts part, string title, Func<IReadOnlyList<StatusLine>?> lines) in all)
        {
            // The titles of the operation history and of the fail counts are shown even if they have no lines.
            bool always = part is StatusParts.Operations or StatusParts.FailCounts;
            if (_options.Has(part) && title != "-" && lines() is { } found && (always || found.Count > 0))
            {
                yield return new StatusSection(part, title, found);
            }

            if (part == StatusParts.Failures && _options.Has(StatusParts.Fencing))
            {
                foreach (var (heading, fencings) in FencingText.Sections(_options.Fencings, _options.FencingLevel))
                {
                    yield return new StatusSection(StatusParts.Fencing, heading, [.. fencings.Select(l => "* " + l)]);
                }
            }
        }
    }

    /// <summary>Constraints that keep a resource off a node.</summary>
    public IEnumerable<(string Id, string Resource, string Node, bool Promoted)> Bans() =>
        (_cib.Section("constraints")?.Elements("rsc_location") ?? [])
            .Where(IsShownBan)
            .Select(l => (l.Id ?? "", l.ResourceRef ?? "",
                (string)l.Attribute("node")!, l.Role is "Promoted" or "Master"));

    private bool IsShownBan(XElement location)
    {
        if (location.Score != "-INFINITY" || location.Attribute("node") is null)
        {
            return false;
        }

        bool isSelected = _only is null || _only.Contains(location.ResourceRef ?? "");
        return isSelected && (location.Id ?? "").StartsWith(_options.BanPrefix, StringComparison.Ordinal);
    }

    /// <summary>Returns the members of the tag with this name, or the name itself if there is no such tag.</summary>
    private static HashSet<string> Tagged(CibDocument cib, string name)
    {
        XElement? tag = cib.Section("tags")?.Elements("tag").FirstOrDefault(t => t.Id == name);
        if (tag is null)
        {
            return [name];
        }

        return [.. tag.Elements("obj_ref").Select(r => r.Id ?? "")];
    }

    private string Named(NodeView n) => _options.Detail ? $"{n.Name} ({n.Id})" : n.Name;

    private List<StatusLine> Maintenance()
    {
        if (_view.Status.MaintenanceMode)
        {
            return [PacemakerTexts.Unmanaged, PacemakerTexts.UnmanagedDetail];
        }

        if (_view.Status.StopAllResources)
        {
            return ["    *** Resource management is DISABLED ***", "  The cluster will keep all resources stopped"];
        }

        return [];
    }

    private IEnumerable<NodeView> ShownNodes()
    {
        if (_options.Node is not { } name)
        {
            return _view.Nodes;
        }

        return _view.Nodes.Where(n => Tagged(_cib, name).Contains(n.Name));
    }

    private IReadOnlyList<StatusLine> Nodes()
    {
        if (_options is { GroupByNode: false, Detail: false, Node: null })
        {
            return [.. StatusText.NodeList(_view.Status)];
        }

        var lines = new List<StatusLine>();
        foreach (NodeView n in ShownNodes())
        {
            string kind = n.Kind switch { "remote" => "RemoteNode", "guest" => "GuestNode", _ => "Node" };
            string set = _options.Detail && n is { Online: true, FeatureSet: { } f } ? $", feature set {f}" : "";
            string line = $"* {kind} {Named(n)}: {n.State}{set}";
            if (InLines)
            {
                if (_options.Detail || n.State is not ("online" or "OFFLINE"))
                {
                    lines.Add(line);
                }
                else
                {
                    lines.Add($"* {(n.Online ? "Online" : "OFFLINE")}: [ {n.Name} ]");
                }

                continue;
            }

            List<ResourceView> here = [.. ActiveOn(n).Where(IsAsked)];
            if (_options.Brief && here.Count == 0)
            {
                continue;
            }

            lines.Add(line + ":");
            lines.Add("  * Resources:");
            if (_options.Brief)
            {
                lines.AddRange(here.GroupBy(r => r.Agent).OrderBy(g => g.Key, StringComparer.Ordinal)
                    .Select(g => new StatusLine($"    * {g.Count()}\t({g.Key}):\tActive ")));
            }
            else
            {
                lines.AddRange(here.Select(r =>
                    new StatusLine("    * " + StatusPrinter.Line(r)) { Condition = StatusPrinter.ConditionOf(r) }));
            }
        }

        return lines;
    }

    private bool IsAsked(ResourceView r) => _only is null || _only.Contains(r.Id)
        || _only.Contains(ResourceQueries.Outermost(_cib, r.Id));

    /// <summary>
    /// Returns the primitives that are active on a node, in the order of the node's operation history.
    /// </summary>
    private IEnumerable<ResourceView> ActiveOn(NodeView node)
    {
        return _view.Resources.SelectMany(r => r.Primitives()).Where(p => p.On.Any(x => x.Node == node))
            .OrderBy(Place);

        int Place(ResourceView r)
        {
            for (int i = 0; i < node.History.Count; i++)
            {
                string name = node.History[i];
                if (name == r.Id || (name.StartsWith(r.Id, StringComparison.Ordinal) && name[r.Id.Length] == ':'))
                {
                    return i;
                }
            }

            return int.MaxValue;
        }
    }

    private string ResourcesTitle() => _options switch
    {
        { GroupByNode: true, Inactive: false } => "-",
        { GroupByNode: true } => "Inactive Resources",
        { Inactive: true } => "Full List of Resources",
        _ => "Active Resources",
    };

    private IReadOnlyList<StatusLine> Resources()
    {
        var selection = new ResourceSelection(_options.Inactive, _options.Detail, _options.Node, _only);
        if (_options is { Brief: true, GroupByNode: false })
        {
            return Brief(selection);
        }

        IReadOnlyList<StatusLine> lines = StatusText.ResourceLines(_view.Status, selection);
        if (InLines)
        {
            return lines;
        }

        lines = [.. Blocks(lines).Zip(_view.Resources).Where(b => !b.Second.IsFullyActive).SelectMany(b => b.First)];
        return lines.Count == 0 ? ["* No inactive resources"] : lines;
    }

    /// <summary>Splits the lines into one block per top-level resource.</summary>
    private static IEnumerable<List<StatusLine>> Blocks(IReadOnlyList<StatusLine> lines)
    {
        List<StatusLine> block = [];
        foreach (StatusLine line in lines)
        {
            if (block.Count > 0 && !line.Text.StartsWith(' '))
            {
                yield return block;
                block = [];
            }

            block.Add(line);
        }

        yield return block;
    }

    /// <summary>
    /// Returns the brief resource list: first the top-level primitives, counted by agent and node, then the other
    /// resources. The members of groups are counted in the same way.
    /// </summary>
    private List<StatusLine> Brief(ResourceSelection selection)
    {
        List<StatusLine> lines =
            [.. Counted([.. _view.Resources.Where(r => r.Kind == "primitive" && IsAsked(r))], "")];
        foreach (ResourceView r in _view.Resources.Where(r => r.Kind != "primitive" && IsAsked(r)))
        {
            IReadOnlyList<StatusLine> own = StatusText.ResourceLines(
                _view.Status, selection with { Only = new HashSet<string> { r.Id } });
            if (own is [var only] && only == StatusText.NoResources(_options.Inactive))
            {
                continue;
            }

            lines.AddRange(r.Kind == "group" ? Counted([.. r.Primitives()], "  ").Prepend(own[0]) : own);
        }

        if (lines.Count == 0)
        {
            return [StatusText.NoResources(_options.Inactive)];
        }

        return lines;
    }

    private IEnumerable<StatusLine> Counted(List<ResourceView> primitives, string indent)
    {
        foreach (IGrouping<string, ResourceView> agent in primitives.GroupBy(p => p.Agent)
            .OrderBy(g => g.Key, StringComparer.Ordinal))
        {
            string total = _options.Inactive || indent.Length > 0 ? $"/{agent.Count()}" : "";
            var nodes = agent.SelectMany(p => p.On.Select(o => o.Node.Name)).GroupBy(n => n).ToList();
            foreach (var node in nodes)
            {
                yield return $"{indent}* {node.Count()}{total}\t({agent.Key}):\tActive {node.Key}";
            }

            if (nodes.Count == 0 && _options.Inactive)
            {
                yield return $"{indent}* 0{total}\t({agent.Key}):\tActive";
            }
        }
    }

    private List<StatusLine> Attributes()
    {
        var lines = new List<StatusLine>();
        foreach (NodeView n in ShownNodes().Where(n => n.Online && Shown(n).Any()))
        {
            lines.Add($"* Node: {Named(n)}:");
            foreach ((string name, string value, int? expected) in Shown(n))
            {
                string note = "";
                if (expected is { } e && int.TryParse(value, out int have) && have < e)
                {
                    note = $"\t: Connectivity is {(have <= 0 ? "lost" : $"degraded (Expected={e})")}";
                }

                lines.Add($"  * {name,-32}\t: {value,-10}{note}");
            }
        }

        return lines;
    }

    /// <summary>
    /// Returns the node attributes that a user or an agent has set. An attribute of the ping agent comes with its
    /// expected value.
    /// </summary>
    public IEnumerable<(string Name, string Value, int? Expected)> Shown(NodeView n)
    {
        return n.Attributes.Where(IsVisible).OrderBy(a => a.Name, StringComparer.Ordinal)
            .Select(a => (a.Name, a.Value, Connectivity(a.Name)));

        static bool IsVisible((string Name, string Value) a) =>
            a.Name is not ("shutdown" or "standby" or "maintenance" or "terminate")
            && !a.Name.StartsWith("fail-count-", StringComparison.Ordinal)
            && !a.Name.StartsWith("last-failure-", StringComparison.Ordinal);
    }

    /// <summary>
    /// Returns the value that a ping resource gives the attribute when all its hosts are reachable, or null if no ping
    /// resource sets it.
    /// </summary>
    private int? Connectivity(string name)
    {
        foreach (XElement p in (_cib.Section("resources")?.Descendants("primitive") ?? [])
            .Where(p => p.TypeAttribute == "ping"))
        {
            if ((ResourceQueries.Effective(_cib, p, "param", "name") ?? "pingd") == name)
            {
                int hosts = (ResourceQueries.Effective(_cib, p, "param", "host_list") ?? "")
                    .Split([' ', ','], StringSplitOptions.RemoveEmptyEntries).Length;
                return hosts * (int.TryParse(ResourceQueries.Effective(_cib, p, "param", "multiplier"), out int m) ? m
                    : 1);
            }
        }

        return null;
    }

    private List<StatusLine> Operations()
    {
        var lines = new List<StatusLine>();
        HashSet<string> online = [.. ShownNodes().Where(n => n.Online).Select(n => n.Name)];
        foreach (IGrouping<string, OperationView> node in _view.Operations.GroupBy(x => x.Node)
            .Where(g => online.Contains(g.Key)))
        {
            var resources = node.Where(StatusPrinter.IsShown).GroupBy(x => x.Resource)
                .Where(g => _only is null || IsAsked(g.Key)).ToList();
            if (resources.Count == 0)
            {
                continue;
            }

            lines.Add($"* Node: {Named(_view.Nodes.First(n => n.Name == node.Key))}:");
            foreach (IGrouping<string, OperationView> r in resources)
            {
                string id = StatusPrinter.ConfiguredId(_view, r.Key);
                lines.Add($"  * {id}: migration-threshold={StatusPrinter.Threshold(_cib, id)}"
                    + $"{StatusPrinter.Fails(_cib, node.Key, id)}:");
                foreach (OperationView x in r)
                {
                    string fields = x.Interval > 0 ? $" interval=\"{x.Interval}ms\"" : "";
                    if (_options.Timing)
                    {
                        fields += StatusPrinter.Timing(x);
                    }

                    lines.Add($"    * ({x.CallId}) {StatusPrinter.Task(x)}{(fields.Length > 0 ? ":" : "")}{fields}");
                }
            }
        }

        return lines;
    }

    /// <summary>Returns whether a resource in the operation history passes the resource filter.</summary>
    internal bool IsAsked(string id) => _only is null
        || _view.Resources.SelectMany(r => r.Primitives()).FirstOrDefault(p => p.Id == id) is { } r && IsAsked(r);

    private List<StatusLine>? FailCounts()
    {
        if (!ShownNodes().Any(n => n.Online))
        {
            return null;
        }

        var lines = new List<StatusLine>();
        foreach (NodeView n in ShownNodes().Where(n => n.Online))
        {
            var failed = _view.Resources.SelectMany(r => r.Primitives()).DistinctBy(p => p.Id).Where(IsAsked)
                .Select(p => (p.Id, Text: StatusPrinter.Fails(_cib, n.Name, p.Id))).Where(f =>
                    f.Text.Length > 0).ToList();
            if (failed.Count > 0)
            {
                lines.Add($"* Node: {Named(n)}:");
                lines.AddRange(failed.Select(f => new StatusLine(
                    $"  * {f.Id}: migration-threshold={StatusPrinter.Threshold(_cib, f.Id)}{f.Text}")));
            }
        }

        return lines;
    }

    /// <summary>Returns the failures that pass the node and resource filters.</summary>
    public IEnumerable<OperationView> ShownFailures() => _view.Failures.Where(f =>
        (_options.Node is null || ShownNodes().Any(n => n.Name == f.Node)) && (_only is null || IsAsked(f.Resource)));

    private List<StatusLine> Failures() => [.. ShownFailures().Select(f => "* " + FailureLine(f))];

    private string FailureLine(OperationView f)
    {
        if (!_options.Detail)
        {
            return StatusPrinter.Failure(f);
        }

        return $"{f.Key} on {f.Node} '{StatusPrinter.ReturnCode(f.Rc)}' ({f.Rc}): call={f.CallId}, "
            + $"status='{StatusPrinter.OpStatus(f.OpStatus)}', exitreason='{f.ExitReason}', "
            + $"last-rc-change='{CibDocument.CTime(f.LastChange)}', queued={f.QueueTime}ms, exec={f.ExecTime}ms";
    }

    private List<StatusLine> Tickets()
    {
        var lines = new List<StatusLine>();
        foreach (var ticket in TicketStates(_cib))
        {
            string state = ticket.Granted ? "granted" : "revoked";
            string standby = ticket.Standby ? " [standby]" : "";
            string lastGranted = ticket.Last is { } at ? $" last-granted=\"{CibDocument.CTime(at)}\"" : "";
            lines.Add($"* {ticket.Id}: {state}{standby}{lastGranted}");
        }

        return lines;
    }

    /// <summary>Tickets of this site.</summary>
    public static IEnumerable<(string Id, bool Granted, bool Standby, DateTimeOffset? Last)> TicketStates(
        CibDocument cib) =>
        (cib.Section("status")?.Elements("tickets").Elements("ticket_state") ?? []).Select(t =>
            (t.Id ?? "", CibBoolean.IsTrue((string?)t.Attribute("granted")),
                CibBoolean.IsTrue((string?)t.Attribute("standby")),
                long.TryParse((string?)t.Attribute("last-granted"), out long n)
                    ? CibTime.FromUnix(n) : (DateTimeOffset?)null))
            .UnionBy(
                (cib.Section("constraints")?.Elements("rsc_ticket").Attributes("ticket") ?? [])
                    .Select(t => (t.Value, false, false, (DateTimeOffset?)null)), t => t.Item1);
}
