using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>
/// Predicts whether a lost node would be fenced. With fencing on, nothing fails over until it is. The rules are applied
/// in this order:
/// 1. If fencing is off, there is no obstacle.
/// 2. If the daemon has not reported which devices it would try for the node, only the configuration counts: it must
///    have a watchdog or a fence device.
/// 3. If there is a watchdog, or a fencing level in which no device has failed, there is no obstacle. The resources'
///    states show which devices have failed.
/// 4. If no fence device is configured, that is the obstacle.
/// 5. Otherwise the obstacle is the devices that have failed, are stopped or cannot be used for the node.
/// </summary>
internal sealed class FencingForecast(ClusterOverview overview)
{
    private const string NoDevice = "stonith-enabled is on, but no fence device is configured.",
        ConfigureDevice = "Configure one, or: crm configure property stonith-enabled=no";

    private IEnumerable<ResourceView> Devices => overview.Resources.Where(IsDevice);

    public static bool IsDevice(ResourceView r) => r.Agent.StartsWith("stonith:", StringComparison.Ordinal);

    /// <summary>Returns why the node would not be fenced and what to do, or null if no obstacle is known.</summary>
    public (string Why, string Advice)? Obstacle(string node)
    {
        // Step 1: fencing is off.
        if (!overview.View.Status.FencingEnabled)
        {
            return null;
        }

        // Step 2: the daemon has sent no preview for this node.
        if (PreviewFor(node) is not { } preview)
        {
            bool hasWatchdog = overview.Facts.Cib.Property("stonith-watchdog-timeout") is not (null or "0");
            if (hasWatchdog || Devices.Any())
            {
                return null;
            }

            return (NoDevice, ConfigureDevice);
        }

        // Step 3: a watchdog or a working level would fence it.
        if (preview.HasWatchdog || WorkingLevels(preview).Count > 0)
        {
            return null;
        }

        // Step 4: no device is configured.
        if (!Devices.Any())
        {
            return (NoDevice, ConfigureDevice);
        }

        // Step 5: there are devices, but they cannot fence it.
        var failed = preview.Levels.SelectMany(static level => level).Where(HasFailed).Select(static d => d.Id)
            .Distinct().ToList();
        var stopped = Devices.Where(static d => d.Disabled).Select(static d => d.Name).Distinct().ToList();
        IEnumerable<string> causes =
        [
            .. failed.Select(static id => $"{id} has failed"),
            .. stopped.Select(static id => $"{id} has target-role=Stopped"),
            .. preview.Unusable,
        ];
        return ($"No device can fence {node}: {string.Join(", ", causes)}.", Advice(node, failed, stopped));
    }

    /// <summary>
    /// Returns what only a real fencing would show, if every working level depends on a device with a dynamic list of
    /// nodes. Returns null otherwise.
    /// </summary>
    public string? Unchecked(string node)
    {
        if (!overview.View.Status.FencingEnabled || PreviewFor(node) is not { HasWatchdog: false } preview)
        {
            return null;
        }

        var levels = WorkingLevels(preview);
        bool hasStaticLevel = levels.Exists(static level => !level.Any(static d => d.HasDynamicList));
        if (levels.Count == 0 || hasStaticLevel)
        {
            return null;
        }

        var dynamicDevices = levels.SelectMany(static level => level).Where(static d => d.HasDynamicList);
        return $"whether {string.Join(" or ", dynamicDevices.Select(static d => d.Id).Distinct())} can fence {node}: "
            + "its list of nodes is dynamic";
    }

    private static string Advice(string node, List<string> failed, List<string> stopped)
    {
        if (failed.Count > 0)
        {
            return $"Once the cause is gone: crm resource cleanup {failed[0]}";
        }

        if (stopped.Count > 0)
        {
            return $"crm resource start {stopped[0]}";
        }

        return $"A device needs {node} in its pcmk_host_list or pcmk_host_map, and must be allowed on another node.";
    }

    private FencingPreview? PreviewFor(string node) =>
        overview.Facts.Membership.Fencing?.FirstOrDefault(preview => preview.Node == node);

    private List<IReadOnlyList<FencingDevice>> WorkingLevels(FencingPreview preview) =>
        [.. preview.Levels.Where(level => !level.Any(HasFailed))];

    private bool HasFailed(FencingDevice device) => device.Nodes.All(node => HasFailedOn(device.Id, node));

    /// <summary>A failure is over once the device runs on that node again, although its record stays.</summary>
    private bool HasFailedOn(string device, string node) =>
        overview.View.Failures.Any(
            failure => failure.Node == node && ResourceIds.WithoutInstance(failure.Resource) == device)
        && !overview.Instances[device].Any(r => !r.Failed && r.On.Any(at => at.Node.Name == node));
}
