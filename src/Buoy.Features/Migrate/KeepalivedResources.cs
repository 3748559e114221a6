using System.Net.Sockets;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux.Processes;
using Buoy.Service;
using Buoy.Service.Guessing;
using Buoy.Shell.Cluster;
using static Buoy.Features.Migrate.KeepalivedElection;

namespace Buoy.Features.Migrate;

/// <summary>
/// Makes cluster.crm from VRRP instances. A priority is a location score, a check's weight a rule on its attribute, and
/// nopreempt a stickiness above them all.
/// </summary>
internal sealed class KeepalivedResources
{
    /// <summary>
    /// The location score for one step of VRRP priority, and the stickiness for nopreempt. With this step, a stickiness
    /// of 1 only decides ties.
    /// </summary>
    private const int Step = 100, NoPreemption = 100_000;

    private static readonly string[] AddressLists = ["virtual_ipaddress", "virtual_ipaddress_excluded"];

    private readonly KeepalivedStatement _file;
    private readonly IReadOnlyList<KeepalivedNode> _nodes;
    private readonly CrmText _crm = new();
    private readonly KeepalivedChecks _checks;
    private readonly HaproxyService _haproxy;
    private readonly bool _balances;
    private readonly string _directory;

    /// <summary>The floating IPs, or groups of them, that have a check of HAProxy.</summary>
    private readonly List<string> _tracking = [];

    /// <param name="balances">Whether the file has virtual servers that the balancer takes over.</param>
    /// <param name="haproxy">How HAProxy runs on this machine.</param>
    /// <param name="directory">The directory of keepalived.conf, which may hold its scripts too.</param>
    public KeepalivedResources(KeepalivedStatement file, IReadOnlyList<KeepalivedNode> nodes, bool balances,
        HaproxyService haproxy, string directory)
    {
        _file = file;
        _nodes = nodes;
        _checks = new KeepalivedChecks(file, _crm, haproxy.IsKept);
        _haproxy = haproxy;
        _balances = balances;
        _directory = directory;
        Timers = new(file);
        Services = new(directory, new(haproxy.Kinds ?? []));
        string balancer = _crm.Id("haproxy");

        // keepalived needs no quorum either.
        _crm.Add("property stonith-enabled=no serve-alone=true");
        List<string> units = [.. Units().Select(u => Unit(u.Group, u.Instances)).OfType<string>()];
        if (units.Count == 0)
        {
            throw new FormatException("found no floating IP, expected a vrrp_instance with a virtual_ipaddress"
                + string.Concat(file.Inner.Where(static s => s.Name == "include")
                    .Select(static s => $"; {s.Place}: include: {s.Refusal}")));
        }

        Services.RequireCorrectedChecks();
        foreach (string check in _checks.Ids)
        {
            _checks.Classify(check, Services.ServiceAttributeOf(check), Services.KindOf(check));
        }

        // A script that we cannot read may ask systemd for HAProxy. Then HAProxy stays a service of each machine.
        HasBalancer = balances || _checks.TracksHaproxy
            || (haproxy is { HasListener: true, IsKept: false } && !_checks.Any);
        if (HasBalancer)
        {
            string parameters = balances ? "" : haproxy.CrmParameters();
            var tied = balances || _tracking.Count == 0 ? units : _tracking;
            Balancer(balancer, parameters, units, tied);
        }
    }

    public string Text => _crm.ToString();

    public bool HasBalancer { get; }

    public KeepalivedTimers Timers { get; }

    public KeepalivedServiceChecks Services { get; }

    /// <summary>Returns the instance's first floating IP, which identifies it in every machine's file.</summary>
    public static string? FirstAddress(KeepalivedStatement instance) =>
        instance.Find(AddressLists)?.Inner.FirstOrDefault()?.Name;

    /// <param name="tied">
    /// The floating IPs that need the balancer. Others, such as a gateway's address, must stay when it runs nowhere.
    /// </param>
    private void Balancer(string id, string parameters, List<string> units, List<string> tied)
    {
        _crm.Add($"primitive {id} ocf:heartbeat:haproxy{parameters} op monitor interval=20s timeout=60s");

        // The balancer is cloned, because floating IPs on different nodes need it everywhere, and so may a check.
        if (units.Count > 1 || _checks.Any)
        {
            string clone = _crm.Id($"{id}-clone");
            _crm.Add($"clone {clone} {id}");
            tied.ForEach(u => _crm.Add($"colocation {_crm.Id($"{u}-with-haproxy")} inf: {u} {clone}"));
            return;
        }

        _crm.Add($"colocation {_crm.Id($"{units[0]}-with-haproxy")} inf: {units[0]} {id}");
        _crm.Add($"order {_crm.Id($"{units[0]}-then-haproxy")} inf: {units[0]} {id}");
    }

    /// <summary>Returns the units that move together: the instances of a sync group, or a single instance.</summary>
    private IEnumerable<(KeepalivedStatement? Group, List<KeepalivedStatement> Instances)> Units()
    {
        var single = _file.TakeAll("vrrp_instance");
        foreach (var group in _file.TakeAll("vrrp_sync_group"))
        {
            var names = group.TakeEntries("group").SelectMany(static e => e.Words).ToList();
            var members = single.FindAll(i => names.Contains(i.Value));
            single.RemoveAll(members.Contains);
            yield return (group, members);
        }

        foreach (var instance in single)
        {
            yield return (null, [instance]);
        }
    }

    /// <summary>
    /// Adds the resources and constraints of one unit. Returns the id of its floating IP or of their group, or null if
    /// it has no address.
    /// </summary>
    private string? Unit(KeepalivedStatement? group, List<KeepalivedStatement> instances)
    {
        var addresses = instances
            .SelectMany(static i => i.TakeEntries(AddressLists).Select(a => (Instance: i, Entry: a))).ToList();
        if (addresses.Count == 0)
        {
            (group ?? instances[0]).Refuse("it has no address");
            return null;
        }

        var lead = addresses[0].Instance;
        instances.ForEach(static i => i.TakeAll("state", "priority", "nopreempt", "preempt", "preempt_delay"));
        List<KeepalivedStatement> trackers = group is null ? instances : [.. instances, group];
        List<string> nics = [.. instances.SelectMany(Interfaces).Distinct()];

        // The address agent watches the interface of its address.
        var others = nics.Except(addresses.Select(static a => Interface(a.Instance, a.Entry) ?? ""));
        int before = _checks.HaproxyChecks;
        int known = _checks.Subjects.Count;
        var ofInstances = instances.SelectMany(_checks.Of).ToList();
        List<TrackedCheck> tracked = [.. ofInstances, .. group is null ? [] : _checks.Of(group)];

        // keepalived 2.2 ignores the weights of scripts and files here, but counts those of links and processes.
        bool keepsInStep = instances.Count > 1 && group!.Take("sync_group_tracking_weight") is null;
        var ignored = ofInstances.FindAll(c => keepsInStep && c is { Weight: not 0, IsLink: false, Process: null });
        var checks = tracked.Except(ignored).Concat(others.Select(_checks.Link))
            .DistinctBy(static c => (c.Id, c.Weight, c.IsReversed)).ToList();
        bool hasWeights = checks.Exists(static c => c.Weight != 0);
        var (priorities, rivals, preempts) = Priorities(lead, hasWeights);
        string routes = KeepalivedRoutes.Parameters(instances);
        string? noData = WhyStateless((group ?? lead).Value, _checks.Subjects[known..]);
        string meta = preempts
            ? $" meta resource-stickiness=1 {Preemption.Attribute}={PreemptDelays(instances, rivals)}"
            : $" meta resource-stickiness={NoPreemption}";
        bool runsCommands = routes.Length > 0 || trackers.Exists(static t =>
            t.Find("notify", "notify_master", "notify_backup", "notify_fault", "notify_stop") is not null);
        bool tracksHaproxy = _checks.HaproxyChecks > before;
        string timing = Timers.Parameters(lead, noData, runsCommands);
        if (noData is not null && !_balances && !tracksHaproxy)
        {
            timing += ExternalService.Drain;
        }

        List<string> ids = [.. addresses.Select((a, i) => Address(a.Instance, a.Entry, timing + (i > 0 ? "" : meta)))];
        string id = ids.Count == 1 ? ids[0] : _crm.Id($"{(group ?? lead).Value}-addresses");
        if (tracksHaproxy)
        {
            _tracking.Add(id);
        }

        if (ids.Count > 1)
        {
            _crm.Add($"group {id} {string.Join(' ', ids)}");
        }

        foreach (var (node, priority) in _nodes.Zip(priorities))
        {
            _crm.Add($"location {_crm.Id($"{id}-on-{node.Name}")} {id} {priority * Step}: {node.Name}");
        }

        checks.ForEach(check => Rule(id, check));
        Services.Add(id, tracked, hasNoData: noData is not null, hasBalancer: tracksHaproxy,
            trackers.SelectMany(static t => t.Inner).Where(static s => s.Name is "notify" or "notify_backup")
                .Select(static s => s.Value));
        ReportIgnored(id, ignored.FindAll(c => !checks.Exists(kept => kept.Id == c.Id)));
        Clamp(id, lead, priorities, checks.FindAll(static c => c.Weight != 0));
        if (routes.Length > 0)
        {
            Notify($"{(group ?? lead).Value}-routes", id, routes + AddressPair(lead));
        }

        trackers.ForEach(tracker => Hooks(id, tracker, lead, checks, nics));
        return id;
    }

    /// <summary>
    /// Adds remarks and rules for the checks whose weight keepalived ignores in a sync group. The check of the service
    /// works without a weight.
    /// </summary>
    private void ReportIgnored(string unit, List<TrackedCheck> ignored)
    {
        const string Why = "keepalived ignores its weight in an instance of a sync group";
        foreach (var check in ignored)
        {
            if (Services.Watches(check.Id, unit))
            {
                check.Entry!.Remark =
                    $"{Why}. It is the check of the service, so here its failure moves the floating IPs";
            }
            else
            {
                check.Entry!.Remark =
                    $"{Why}, so its failure moves nothing. To change that, track it in the group's block";
            }
        }

        foreach (string id in ignored.Where(static c => !c.IsReversed).Select(static c => c.Id).Distinct())
        {
            // A score of 0 moves nothing, but tells the status to which floating IPs the check belongs.
            string rule = Services.Watches(id, unit) ? $"-inf: not_defined {id}" : $"0: {id} eq 1";
            _crm.Add($"location {_crm.Id($"{unit}-{id}")} {unit} rule {rule}");
        }
    }

    /// <summary>
    /// Returns the reason for treating the service behind these checks as stateless, or null if there is none.
    /// </summary>
    private string? WhyStateless(string unit, List<string> subjects)
    {
        string text = string.Join('\n', subjects.Select(s => ScriptFiles.Text(s, _directory)));
        bool hasChecks = _file.All().Any(static s => s.Name is "track_script" or "track_process");

        // A second instance is often another service's.
        bool isOnlyService = !hasChecks && _file.All().Count(static s => s.Name == "vrrp_instance") == 1;
        if (_haproxy.IsStateless)
        {
            return "its service has no data (--stateless)";
        }

        if (KnownServices.WithoutData(text) is { } name)
        {
            return $"its service is {name}, which has no data";
        }

        if (_balances && subjects is [])
        {
            return "its service is the balancer, which has no data";
        }

        if (_haproxy.HasListener && isOnlyService)
        {
            return "its service is this machine's HAProxy, which has no data";
        }

        if (IsStatelessByAnswer())
        {
            return "its service has no data, as you have answered (--stateless)";
        }

        return null;

        bool IsStatelessByAnswer() => !KnownServices.IsNamedIn(text) && _haproxy.AskStateless?.Invoke(unit) == true;
    }

    /// <summary>
    /// Returns the preemption delay of each node, as the value of a meta attribute. Often only the preferred node's
    /// file has a long one.
    /// </summary>
    private string PreemptDelays(List<KeepalivedStatement> instances, List<int> rivals)
    {
        var twins = _nodes.Select((node, n) => (node.Name, Own: instances.ConvertAll(i => Counterparts(i)[n] ?? i)))
            .ToList();
        var waits = twins.Select((t, n) => (t.Name, Ms: t.Own.Max(i => Timers.PreemptMs(_nodes[n].File ?? _file, i)),
            IsNever: rivals.Contains(n) && !t.Own.Exists(Preempts))).ToList();
        int shortest = waits.Min(static w => w.Ms);
        return KeepalivedChecks.Time(shortest) + string.Concat(waits.Where(w => w.Ms > shortest || w.IsNever)
            .Select(static w => $",{w.Name}:{(w.IsNever ? Preemption.Never : KeepalivedChecks.Time(w.Ms))}"));
    }

    /// <summary>
    /// Returns the same instance from each node's file, with null for a node whose file is not given.
    /// </summary>
    private List<KeepalivedStatement?> Counterparts(KeepalivedStatement instance)
    {
        bool IsSame(KeepalivedStatement i) => i.Name == instance.Name && FirstAddress(i) == FirstAddress(instance);
        return [.. _nodes.Select(n => n.File == _file ? instance : n.File?.Inner.Find(IsSame))];
    }

    private static string? Interface(KeepalivedStatement instance, KeepalivedStatement address) =>
        address.After("dev") ?? instance.Find("interface")?.Value;

    /// <summary>
    /// Returns the interfaces whose failure is a fault of the instance even without a track_interface.
    /// </summary>
    private static IEnumerable<string> Interfaces(KeepalivedStatement instance)
    {
        string? own = instance.Take("interface")?.Value;
        bool tracksOwn = instance.Take("dont_track_primary") is null;
        return instance.TakeEntries([.. AddressLists, "virtual_routes"]).Select(static a => a.After("dev"))
            .Prepend(own).OfType<string>().Where(nic => tracksOwn || nic != own);
    }

    /// <summary>
    /// Adds the location rules of a check. They also keep the floating IP off a node until its check has a result.
    /// </summary>
    private void Rule(string unit, TrackedCheck check)
    {
        string ban = $"location {_crm.Id($"{unit}-{check.Id}")} {unit} rule -inf: not_defined {check.Id}";
        _crm.Add(check.Weight == 0 || check.HasNumber ? $"{ban} or {check.Id} eq {(check.IsReversed ? 1 : 0)}" : ban);
        if (check.Weight == 0)
        {
            return;
        }

        // The weight has a constraint of its own, because Pacemaker 3's schema allows only one rule in each.
        string weighted = $"location {_crm.Id($"{unit}-{check.Id}-weight")} {unit} rule";
        if (check.HasNumber)
        {
            _crm.Add($"{weighted} {check.Id}-score: defined {check.Id}-score");
            return;
        }

        int score = check.Weight * Step * (check.IsReversed ? -1 : 1);
        int result = check.Weight > 0 ? 1 : 0;
        _crm.Add($"{weighted} {score}: {check.Id} eq {result}");
    }

    /// <summary>
    /// keepalived keeps a priority between 1 and 254 whatever the weights add up to, and a negative score would ban the
    /// node. So each combination of results that leaves this range gets a rule that corrects the sum.
    /// </summary>
    private void Clamp(string unit, KeepalivedStatement instance, int[] priorities, List<TrackedCheck> checks)
    {
        const int MaxChecks = 8, MaxNumber = 253;
        if (checks.Exists(static c => c.HasNumber))
        {
            // A file has too many values for that. All nodes get so much more that no sum is negative.
            int reserve = checks.Sum(static c => c.HasNumber ? MaxNumber : Math.Abs(c.Weight));
            _crm.Add($"location {_crm.Id($"{unit}-limit")} {unit} rule {reserve * Step}: defined #uname");
            return;
        }

        if (checks.Count > MaxChecks)
        {
            instance.Refuse($"with more than {MaxChecks} weights, their sum is not limited: below 0 it bans a node");
            return;
        }

        foreach (var (node, priority) in _nodes.Zip(priorities))
        {
            for (int bits = 0; checks.Count > 0 && bits < 1 << checks.Count; bits++)
            {
                var results = checks.Select((check, i) => (Check: check, Value: (bits >> i) & 1)).ToList();
                int sum = priority + results.Where(static r => (r.Check.Weight > 0) == (r.Value == 1))
                    .Sum(static r => r.Check.IsReversed ? -r.Check.Weight : r.Check.Weight);
                int effective = priority == 255 ? priority : Math.Clamp(sum, 1, 254);
                int correction = effective - sum;
                if (correction != 0)
                {
                    _crm.Add($"location {_crm.Id($"{unit}-limit")} {unit} rule {correction * Step}: #uname eq "
                        + node.Name + string.Concat(results.Select(static r => $" and {r.Check.Id} eq {r.Value}")));
                }
            }
        }
    }

    /// <summary>
    /// Each node's priority, the positions of the nodes that can outrank another, and whether any of those then takes
    /// the floating IP.
    /// </summary>
    private (int[] Priorities, List<int> Rivals, bool Preempts) Priorities(
        KeepalivedStatement instance, bool hasWeights)
    {
        var twins = Counterparts(instance);

        // If a machine's file is missing, guess its priority: it is the backup if this instance is the master, or has
        // the highest priority among this file's instances.
        var all = _file.Inner.FindAll(i => i.Name == instance.Name);
        bool leads = IsMaster(instance) || (!all.Exists(IsMaster) && Priority(instance) > all.Min(Priority));
        int guess = leads ? twins.OfType<KeepalivedStatement>().Min(Priority) - 1 : Priority(instance) + 1;
        int[] priorities = [.. twins.Select(t => t is null ? guess : Priority(t))];

        List<int> rivals = [.. Enumerable.Range(0, twins.Count)
            .Where(n => hasWeights || priorities[n] > priorities.Min())];
        bool preempts = rivals.DefaultIfEmpty(0).Any(n => Preempts(twins[n] ?? instance));
        if (!twins.Contains(null))
        {
            return (priorities, rivals, preempts);
        }

        if (preempts)
        {
            (instance.Find("priority") ?? instance).Refuse(
                $"another machine's is unknown, and {guess} is assumed; give each machine's keepalived.conf");
        }

        return (preempts || hasWeights ? priorities : [], rivals, preempts);
    }

    private string Address(KeepalivedStatement instance, KeepalivedStatement entry, string meta)
    {
        string[] parts = entry.Name.Split('/', 2);
        var ip = entry.Address(parts[0]);
        int bits = ip.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;

        // Without a length keepalived adds the address alone; the agent would take the interface's own length.
        int length = parts.Length > 1 ? entry.Number(1, bits, parts[1]) : bits;
        string? nic = Interface(instance, entry);
        if (nic is not null && (nic.Length > 15 || nic.Any(static c => char.IsWhiteSpace(c) || c is '/' or '$')))
        {
            throw entry.Wrong(nic, "the name of an interface");
        }

        if (bits == 128 && length < bits && entry.After("preferred_lft") is null)
        {
            entry.Remark = "it is no longer the source of the node's own connections. If a peer allows only this "
                + "address, add preferred_lft=forever to its resource";
        }

        string parameters = $"ip={ip} cidr_netmask={length}{CrmText.Pair("nic", nic)}{AddressOptions(entry, nic)}";

        // Without preferred_lft=0, an IPv6 address would be the source of all that the node sends.
        parameters += CrmText.Pair("preferred_lft", entry.After("preferred_lft") ?? (length == 128 ? "0" : null));
        if (bits == 128)
        {
            parameters += " nodad=true";
        }

        if (nic is not null && !Interfaces(instance).Contains(nic))
        {
            parameters += " check_link_status=false";
        }

        KeepalivedStatement? Garp(string name)
        {
            var global = _file.Find("global_defs")?.Take($"vrrp_{name}");
            return instance.Take(name) ?? global;
        }

        parameters += CrmText.Pair("arp_count", Garp("garp_master_repeat")?.Number(0, 100).ToString());
        int refresh = Garp("garp_master_refresh")?.Number(0, 86_400) ?? 0;
        int repeat = Garp("garp_master_refresh_repeat")?.Number(0, 100) ?? 1;
        string id = _crm.Id(instance.Value);
        string arpRefresh = refresh > 0 ? $" arp_count_refresh={repeat}" : "";
        int monitorSeconds = refresh > 0 ? refresh : 20;
        _crm.Add($"primitive {id} ocf:heartbeat:IPaddr2 params {parameters}{arpRefresh}"
            + $"{meta} op monitor interval={monitorSeconds}s timeout=20s");
        return id;
    }

    private static string AddressOptions(KeepalivedStatement entry, string? nic)
    {
        string text = "";
        for (int i = 1; i < entry.Words.Count; i++)
        {
            string word = entry.Words[i];
            bool hasValue = word is "dev" or "brd" or "broadcast" or "label" or "scope" or "peer" or "preferred_lft";
            string value = hasValue ? entry.Words.ElementAtOrDefault(++i) ?? throw entry.Wrong(word, "its value") : "";
            string? pair = word switch
            {
                "dev" or "preferred_lft" or "nodad" => "",
                "scope" when value == "global" => "",
                "noprefixroute" => " noprefixroute=true",
                "brd" or "broadcast" => CrmText.Pair("broadcast", value),
                "label" when value.StartsWith($"{nic}:", StringComparison.Ordinal) =>
                    CrmText.Pair("iflabel", value[(nic!.Length + 1)..]),
                _ => null,
            };
            if (pair is null)
            {
                entry.Refuse($"the address agent has no {$"{word} {value}".TrimEnd()}");
            }

            text += pair;
        }

        return text;
    }

    /// <summary>
    /// Converts the notify scripts into one ocf:buoy:Notify resource for each user that runs some of them.
    /// </summary>
    private void Hooks(
        string unit, KeepalivedStatement tracker, KeepalivedStatement lead, List<TrackedCheck> checks,
        List<string> nics)
    {
        (string Keyword, string State, string Parameter)[] roles =
        [
            ("notify_master", "MASTER", "on_active"), ("notify_backup", "BACKUP", "on_passive"),
            ("notify_fault", "FAULT", "on_fault"), ("notify_stop", "STOP", "on_stop"),
        ];
        bool isGroup = tracker.Name == "vrrp_sync_group";
        string arguments = $"{(isGroup ? "GROUP" : "INSTANCE")} {ShellWord.Quote(tracker.Value)}";
        string priority = isGroup ? "0" : $"{Priority(tracker)}";

        // Of two lines with one keyword, keepalived takes the first.
        foreach (var scripts in tracker.TakeAll([.. roles.Select(static r => r.Keyword), "notify"])
            .DistinctBy(static s => s.Name).GroupBy(s => _checks.UserOf(s, KeepalivedScripts.User(s, 2))))
        {
            string parameters = string.Concat(roles.Select(role => CrmText.Pair(role.Parameter, string.Join(" & ",
                scripts.Where(s => s.Name == role.Keyword).Select(KeepalivedScripts.Command)
                    .Concat(scripts.Where(static s => s.Name == "notify")
                        .Select(s => $"{KeepalivedScripts.Command(s)} {arguments} {role.State} {priority}"))))));
            string faults = string.Join(' ', checks
                .Where(static c => c is { Weight: 0, IsReversed: false } or { HasNumber: true })
                .Select(static c => c.Id));
            Notify($"{tracker.Value}-notify", unit, parameters + CrmText.Pair("checks", faults)
                + KeepalivedChecks.UserPair(scripts.Key) + CrmText.Pair("nic", string.Join(' ', nics))
                + $"{AddressPair(lead)} background=true");
        }
    }

    private static string AddressPair(KeepalivedStatement lead) =>
        CrmText.Pair("address", FirstAddress(lead)?.Split('/')[0]);

    private void Notify(string name, string unit, string parameters)
    {
        string id = _crm.Id(name);
        string clone = _crm.Id($"{id}-clone");
        _crm.Add($"primitive {id} ocf:buoy:Notify params{parameters} op monitor interval=1s role=Unpromoted");
        _crm.Add($"clone {clone} {id} meta promotable=true notify=true");
        _crm.Add($"location {_crm.Id($"{id}-anywhere")} {clone} rule $role=Promoted 10: defined #uname");
        _crm.Add($"colocation {_crm.Id($"{id}-with-address")} inf: {clone}:Promoted {unit}");
        _crm.Add($"order {_crm.Id($"{id}-after-address")} Mandatory: {unit}:start {clone}:promote symmetrical=false");
    }
}
