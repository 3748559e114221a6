using System.Globalization;
using Buoy.Agents;
using Buoy.Control;

namespace Buoy.Composition;

/// <summary>
/// For a daemon that is a container's first process. The container stops when that process exits, so the daemon must
/// wait for draining connections itself.
/// </summary>
internal static class ContainerInit
{
    private const string Variable = "BUOY_STOP_SECONDS";

    /// <summary>
    /// Leaves time for the move before the drain and the cleanup after it, within Kubernetes' usual grace period of 30
    /// s.
    /// </summary>
    private const int DefaultSeconds = 20;

    public static bool IsThisProcess => Environment.ProcessId == 1;

    /// <summary>Waits until the draining connections are closed, and their routes and rules are removed.</summary>
    public static void AwaitDrains(Action<string> log)
    {
        if (!IsThisProcess)
        {
            return;
        }

        string text = Environment.GetEnvironmentVariable(Variable) ?? $"{DefaultSeconds}";
        if (!ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ushort seconds))
        {
            seconds = DefaultSeconds;
            log($"{Variable} is '{text}', expected a number from 0 to 65535");
        }

        var drains = DetachedDrain.All(ControlPaths.RunDirectory).ToList();
        foreach (var drain in drains)
        {
            drain.Shorten(seconds * 1000L, idle: false);
            log($"connections of {drain.Address} drain for up to {seconds} s ({Variable})");
        }

        foreach (var drain in drains.Where(static d => !d.AwaitEnd()))
        {
            log($"the route and the rules of {drain.Address} stay until the next start");
        }
    }
}
