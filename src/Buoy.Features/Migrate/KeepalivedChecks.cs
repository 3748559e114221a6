using System.Text.RegularExpressions;
using Buoy.Features.Floor;
using Buoy.Linux.Processes;
using Buoy.Service;

namespace Buoy.Features.Migrate;

/// <summary>A check as one instance tracks it.</summary>
/// <param name="Id">The id of the resource, which is also the name of its node attribute.</param>
/// <param name="Weight">The check's weight. With 0, a failure puts the instance into the FAULT state.</param>
internal sealed record TrackedCheck(string Id, int Weight, bool IsReversed)
{
    /// <summary>Its command, or null if it tracks a process, an interface or a file.</summary>
    public string? Script { get; init; }

    /// <summary>The name of its process, or null if it tracks something else.</summary>
    public string? Process { get; init; }

    public bool IsLink { get; init; }

    /// <summary>Whether a file's number times <see cref="Weight"/> is added to the priority.</summary>
    public bool HasNumber { get; init; }

    /// <inheritdoc cref="KeepalivedStatement.ChecksService"/>
    public bool ChecksService { get; init; }

    /// <summary>The line that tracks it, or null for an interface that keepalived tracks implicitly.</summary>
    public KeepalivedStatement? Entry { get; init; }
}

/// <summary>Makes clones of ocf:buoy:Check from tracked scripts, processes, interfaces and files.</summary>
/// <param name="keepsHaproxy">
/// Whether HAProxy stays outside the cluster, so that a check of its process must be converted like any other.
/// </param>
internal sealed partial class KeepalivedChecks(KeepalivedStatement file, CrmText crm, bool keepsHaproxy)
{
    private readonly Dictionary<string, string> _ids = [];

    /// <summary>The crm line of each check's clone, by the check's id.</summary>
    private readonly Dictionary<string, string> _clones = [];

    /// <summary>
    /// Whether a check only tested that HAProxy runs. Such a check is dropped, because the cluster runs the balancer
    /// and knows its state.
    /// </summary>
    public bool TracksHaproxy => HaproxyChecks > 0;

    public int HaproxyChecks { get; private set; }

    /// <summary>The command or process of each check so far, with its name.</summary>
    public List<string> Subjects { get; } = [];

    /// <summary>Whether the file has a check. The interfaces that keepalived tracks implicitly do not count.</summary>
    public bool Any { get; private set; }

    /// <summary>The resource of each check.</summary>
    public IEnumerable<string> Ids => _clones.Keys;

    /// <summary>
    /// Adds meta attributes to a check's clone: what its failure means, and which floating IPs' service it watches.
    /// </summary>
    public void Classify(string check, string? watched, CheckKind kind) => crm.Extend(_clones[check],
        $" meta{CrmText.Pair(ServiceChecks.MetaAttribute, watched)} {CheckKinds.Attribute}={CheckKinds.Name(kind)}");

    /// <summary>Returns a check that causes a fault while the interface has no carrier.</summary>
    public TrackedCheck Link(string nic) => new(Link(nic, ""), 0, false);

    /// <summary>
    /// Returns the user that keepalived would run a script as. A script that keepalived would disable is reported.
    /// </summary>
    /// <param name="given">The script's own user, if it has one.</param>
    public string UserOf(KeepalivedStatement script, string? given)
    {
        var global = file.Find("global_defs");
        string? user = given ?? KeepalivedScripts.User(global?.Take("script_user"))
            ?? (ProcessAccounts.FindUser("keepalived_script") is null ? null : "keepalived_script");
        string program = script.Value.Split(' ')[0];
        bool isOpen = File.Exists(program) && File.GetUnixFileMode(program).HasFlag(UnixFileMode.OtherWrite);
        if (global?.Find("enable_script_security") is not null && (user is null || (user == "root" && isOpen)))
        {
            script.Refuse("root now runs it. enable_script_security disables it, because "
                + (user is null ? "this machine has no user keepalived_script" : "anybody may change it"));
        }
        else if (user is not null && ProcessAccounts.FindUser(user) is null)
        {
            script.Refuse($"this machine has no user {user}. keepalived ignores the script then, but here it fails");
        }

        return user ?? "root";
    }

    /// <summary>Converts the checks that an instance or a sync group tracks.</summary>
    public List<TrackedCheck> Of(KeepalivedStatement tracker)
    {
        var found = new List<TrackedCheck>();
        foreach (string kind in (string[])["track_script", "track_process", "track_interface"])
        {
            foreach (var entry in tracker.TakeEntries(kind))
            {
                if (entry.Value is not ("" or "weight"))
                {
                    entry.Refuse($"found '{entry.Value}' after it, expected weight or a new line");
                }

                var definition = file.Inner.Find(s => s.Value == entry.Name
                    && s.Name == (kind == "track_script" ? "vrrp_script" : $"vrrp_{kind}"));
                var weight = entry.After("weight") is null ? definition?.Find("weight") : entry;
                string dampen = weight?.After("weight") is null or "0" ? "" : Dampen(tracker);
                if (Resource(kind, entry, definition, tracker, dampen) is { } id)
                {
                    definition?.Take("weight");
                    found.Add(new TrackedCheck(id, weight?.Number(-254, 254, weight.After("weight")) ?? 0,
                        weight?.Words.Contains("reverse") == true)
                    {
                        Script = definition?.Find("script")?.Value,
                        Process = definition?.Find("process")?.Value,
                        IsLink = kind == "track_interface",
                        ChecksService = definition?.ChecksService == true,
                        Entry = entry,
                    });
                }
            }
        }

        found.AddRange(tracker.TakeEntries("track_file").Select(e => TrackedFile(e, tracker)).OfType<TrackedCheck>());
        Any |= found.Count > 0;
        return found;
    }

    /// <summary>
    /// Returns the dampen parameter for a weighted check. In VRRP, a backup preempts no sooner than two advertisements
    /// and its skew time after a priority fell.
    /// </summary>
    private string Dampen(KeepalivedStatement tracker)
    {
        // A sync group has the timers of its instances.
        var members = tracker.Find("group")?.Inner.SelectMany(static e => e.Words) ?? [];
        tracker = file.Inner.Find(s => s.Name == "vrrp_instance" && members.Contains(s.Value)) ?? tracker;
        int ms = tracker.Last("advert_int")?.Milliseconds() ?? 1000;
        int skewMs = KeepalivedTimers.IsVersion3(file, tracker) ? ms : Math.Min(ms, 1000);
        return $" dampen={Time((2 * ms) + skewMs)}";
    }

    /// <summary>Converts a track_file into a check that reads its number, or without a weight tests it for 0.</summary>
    private TrackedCheck? TrackedFile(KeepalivedStatement entry, KeepalivedStatement tracker)
    {
        var ownWeight = entry.After("weight") is null ? null : entry;
        if (KeepalivedTrackFile.Find(file, entry.Name, entry, ownWeight) is not { } tracked)
        {
            return null;
        }

        if (tracked.Weight != 0)
        {
            string initial = tracked.Initial == 0 ? "" : $" initial={tracked.Initial}";
            string id = Declare(entry.Name, $"track_file {tracked.Factor}", Dampen(tracker), 1000,
                $"{CrmText.Pair("file", tracked.Path)} weight={tracked.Factor}{initial}");
            return new(id, tracked.Factor, IsReversed: false) { Entry = entry, HasNumber = true };
        }

        string path = ShellWord.Quote(tracked.Path);
        string script = tracked.Initial == 0 ? $"! grep -Eqs '^[[:space:]]*[-+]?0*[1-9]' {path}"
            : $"grep -Eqs '^[[:space:]]*[-+]?0+([^0-9]|$)' {path}";
        return new(Declare(entry.Name, "track_file", "", 1000, CrmText.Pair("script", script)), 0, tracked.IsReversed)
        {
            Entry = entry,
        };
    }

    private string? Resource(
        string kind, KeepalivedStatement entry, KeepalivedStatement? definition, KeepalivedStatement tracker,
        string dampen)
    {
        if (kind == "track_interface")
        {
            // keepalived ignores its own interface here.
            if (entry.Name == tracker.Find("interface")?.Value && entry.After("weight") is null)
            {
                return null;
            }

            return Link(entry.Name, dampen);
        }

        if (kind == "track_script" && definition is not null
            && file.Inner.IndexOf(definition) > file.Inner.IndexOf(tracker))
        {
            entry.Remark = $"left out: keepalived ignores a script that is defined later ({definition.Place})";
            return null;
        }

        if (definition?.Mark().Take(kind["track_".Length..]) is not { Value.Length: > 0 } what)
        {
            entry.Refuse($"this file does not define what {kind} names");
            return null;
        }

        Subjects.Add($"{what.Value}; {entry.Name}");
        if (!keepsHaproxy && (kind == "track_script" ? HaproxyRuns().IsMatch(what.Value) : what.Value == "haproxy"))
        {
            HaproxyChecks++;
            definition.Remark = "the cluster watches the balancer and restarts it. The floating IP moves if that fails";
            definition.MarkAll();
            return null;
        }

        if (kind == "track_process")
        {
            return Declare(entry.Name, kind, dampen, 1000, CrmText.Pair("process", what.Value));
        }

        int interval = Math.Max(10, definition.Take("interval")?.Milliseconds() ?? 1000);
        int given = definition.Take("timeout")?.Milliseconds() ?? 0;
        int timeout = given > 0 ? given : interval;
        return Declare(entry.Name, kind, dampen, interval, CrmText.Pair("script", KeepalivedScripts.Command(what))
            + $" timeout={Time(timeout)}"
            + CrmText.Pair("rise", definition.Take("rise")?.Number(1, 1000).ToString())
            + CrmText.Pair("fall", definition.Take("fall")?.Number(1, 1000).ToString())
            + (definition.Take("init_fail") is null ? "" : " init_fail=true")
            + UserPair(UserOf(what, KeepalivedScripts.User(definition.Take("user")))));
    }

    public static string UserPair(string user) => user == "root" ? "" : CrmText.Pair("user", user);

    public static string Time(int ms) => ms % 1000 == 0 ? $"{ms / 1000}s" : $"{ms}ms";

    private string Link(string nic, string dampen) => Declare($"link-{nic}", "track_interface", dampen, 1000,
        CrmText.Pair("script", $"grep -qx 1 /sys/class/net/{ShellWord.Quote(nic)}/carrier"));

    private string Declare(string name, string kind, string dampen, int intervalMs, string parameters)
    {
        if (!_ids.TryGetValue($"{kind} {name}{dampen}", out string? id))
        {
            id = crm.Id(name);
            _ids[$"{kind} {name}{dampen}"] = id;
            crm.Add($"primitive {id} ocf:buoy:Check params{parameters}{dampen} "
                + $"op monitor interval={Time(intervalMs)}");
            _clones[id] = $"clone {crm.Id($"{id}-clone")} {id}";
            crm.Add(_clones[id]);
        }

        return id;
    }

    [GeneratedRegex(@"^\s*(\S*/)?(killall|pidof|pgrep|pkill|systemctl( --?\w+)* (is-active|status))( --?\w+)* "
        + @"(/usr/sbin/)?haproxy(\.service)?( --?\w+)*\s*$")]
    private static partial Regex HaproxyRuns();
}
