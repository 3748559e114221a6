using System.Xml.Linq;
using Buoy.Agents.Fencing;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Scheduler;

namespace Buoy.Cluster.Controller.Fencing;

/// <summary>A device in the plan for one node.</summary>
/// <param name="Id">Its resource.</param>
/// <param name="Agent">The agent's type.</param>
/// <param name="Options">Its <c>pcmk_*</c> parameters.</param>
/// <param name="Ask">The device must first be queried to learn whether it can fence the node.</param>
/// <param name="Nodes">
/// The nodes that may use the device, in order of preference: those where it runs, other members, and the target
/// itself.
/// </param>
internal sealed record PlannedDevice(
    string Id, string Agent, FenceOptions Options, bool Ask, IReadOnlyList<string> Nodes);

/// <summary>Devices that must all succeed.</summary>
internal sealed record PlannedLevel(int Index, IReadOnlyList<PlannedDevice> Devices);

/// <summary>What may be tried to fence a node, in this order.</summary>
/// <param name="Levels">The levels, which are tried in order until one succeeds.</param>
/// <param name="WatchdogMs">
/// After how many ms the node's watchdog has reset it. Null if it has none, or that is not relied on.
/// </param>
/// <param name="Missing">Messages for users about expected devices that cannot be used.</param>
internal sealed record FencingPlan(IReadOnlyList<PlannedLevel> Levels, long? WatchdogMs, IReadOnlyList<string> Missing)
{
    /// <summary>The pseudo device that a topology may name.</summary>
    public const string Watchdog = "watchdog";

    /// <summary>The node of an order to the watchdog. No member has this name.</summary>
    public const string NoNode = "";

    /// <summary>Why each enabled device that the plan leaves out cannot fence this node.</summary>
    public IReadOnlyList<string> Unfit { get; init; } = [];

    /// <summary>
    /// Returns the plan for unfencing a node, or null if no device provides that. It has one level with every device
    /// that unfences the node. The node itself calls them, since they register the node that they run on (Pacemaker
    /// Explained, "Unfencing").
    /// </summary>
    public static FencingPlan? ForUnfencing(XElement cib, DateTimeOffset now, string target)
    {
        List<PlannedDevice> devices = [.. FenceDevices.Read(cib, now, PosixRegex.Match)
            .Where(d => d.Unfences && d.Nodes.ContainsKey(target))
            .Select(d => new PlannedDevice(d.Id, d.Agent, FenceOptions.Read(d.Nodes[target]), false, [target]))
            .Where(d => d.Options.CanFence(target) != false)];
        if (devices.Count == 0)
        {
            return null;
        }

        return new FencingPlan([new PlannedLevel(1, devices)], null, []);
    }

    /// <summary>Makes the plan.</summary>
    /// <param name="cib">Configuration and status.</param>
    /// <param name="now">Wall clock, for rules.</param>
    /// <param name="target">The node to be fenced.</param>
    /// <param name="members">The names of the current members.</param>
    /// <param name="watchdogMs">See <see cref="WatchdogMs"/>.</param>
    public static FencingPlan For(
        XElement cib, DateTimeOffset now, string target, IReadOnlyCollection<string> members, long? watchdogMs)
    {
        var devices = FenceDevices.Read(cib, now, PosixRegex.Match).ToDictionary(d => d.Id);
        var levels = FenceDevices.Levels(cib, now, PosixRegex.Match, target);
        var missing = new List<string>();
        HashSet<string> watchdogs = devices.ContainsKey(Watchdog) ? [] : [Watchdog];
        foreach (var device in devices.Values.ToList())
        {
            var parameters = device.Nodes.Values.FirstOrDefault() ?? new Dictionary<string, string>();
            if (SbdDisks.IsAgent(device.Agent, parameters.GetValueOrDefault("plugin")))
            {
                devices.Remove(device.Id);
                missing.Add($"{device.Id}: {SbdDisks.Refusal}");
            }
            else if (device.Agent == "fence_watchdog")
            {
                // This agent resets nothing. It only names the nodes that have a watchdog.
                devices.Remove(device.Id);
                watchdogs.Add(device.Id);
                if (FenceOptions.Read(parameters).CanFence(target) == false)
                {
                    watchdogMs = null;
                }
            }
        }

        if (levels.Count > 0)
        {
            var planned = new List<PlannedLevel>();
            foreach (var level in levels)
            {
                // The topology names the device for this node, so it is queried only if pcmk_host_check requires that.
                var here = level.Devices.Select(PlanById).ToList();
                if (here.All(d => d is { Nodes.Count: > 0 } && d.Options.CanFence(target) != false))
                {
                    planned.Add(new PlannedLevel(level.Index, [.. here.OfType<PlannedDevice>()
                        .Select(d => d with { Ask = d.Ask && d.Options.Check != HostCheck.Automatic })]));
                }
                else
                {
                    missing.Add($"level {level.Index} ({string.Join(',', level.Devices)}) cannot be used for {target}");
                }
            }

            var named = levels.SelectMany(static level => level.Devices).Distinct().Where(devices.ContainsKey);
            return new FencingPlan(planned, watchdogMs, missing)
            {
                Unfit = WhyUnfit(named.Select(id => Plan(devices[id], target, members)), target),
            };
        }

        var all = devices.Values.Select(d => Plan(d, target, members)).ToList();
        var able = all.FindAll(d => d.Nodes.Count > 0 && d.Options.CanFence(target) != false);
        return new FencingPlan([.. able.Select((d, i) => new PlannedLevel(i + 1, [d]))], watchdogMs, missing)
        {
            Unfit = WhyUnfit(all, target),
        };

        PlannedDevice? PlanById(string id)
        {
            if (watchdogs.Contains(id) && watchdogMs is not null)
            {
                return WatchdogDevice;
            }

            return devices.TryGetValue(id, out var device) ? Plan(device, target, members) : null;
        }
    }

    public static PlannedDevice WatchdogDevice { get; } =
        new(Watchdog, Watchdog, FenceOptions.Read(new Dictionary<string, string>()), false, [NoNode]);

    private static List<string> WhyUnfit(IEnumerable<PlannedDevice> devices, string target)
    {
        List<string> reasons = [];
        foreach (var device in devices)
        {
            if (device.Options.CanFence(target) == false)
            {
                reasons.Add($"{device.Id} does not list {target}");
            }
            else if (device.Nodes.Count == 0)
            {
                reasons.Add($"{device.Id} may run on no other online node");
            }
        }

        return reasons;
    }

    private static PlannedDevice Plan(FenceDevice device, string target, IReadOnlyCollection<string> members)
    {
        var nodes = device.Nodes.Keys.Where(members.Contains)
            .OrderBy(n => n == target).ThenByDescending(device.RunningOn.Contains).ThenBy(n =>
                n, StringComparer.Ordinal)
            .ToList();

        // A device that no member may use still has a list of nodes, which says whether it was meant for this one.
        var parameters = nodes.Count > 0 ? device.Nodes[nodes[0]] : device.Nodes.Values.FirstOrDefault();
        var options = FenceOptions.Read(parameters ?? new Dictionary<string, string>());
        return new PlannedDevice(device.Id, device.Agent, options, options.CanFence(target) is null, nodes);
    }
}
