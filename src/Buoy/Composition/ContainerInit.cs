using System.Globalization;
using Buoy.Agents;
using Buoy.Control;

namespace Buoy.Composition;

/// <summary>A container ends with its first process. So there the daemon cannot leave its drains behind.</summary>
internal static class ContainerInit
{
    private const string Variable = "BUOY_STOP_SECONDS";

    /// <summary>With the move before it and the cleaning up after it, within Kubernetes' usual 30 s.</summary>
    private const int DefaultSeconds = 20;

    public static bool IsThis => Environment.ProcessId == 1;

    /// <summary>Returns when the connections have ended, and route and rules are removed.</summary>
    public static void AwaitDrains(Action<string> log)
    {
        if (!IsThis)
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
        foreach (var drain in drains.Where(d => d.Shorten(seconds * 1000L, idle: false)))
        {
            log($"connections of {drain.Address} drain for up to {seconds} s ({Variable})");
        }

        foreach (var drain in drains.Where(static d => !d.AwaitEnd()))
        {
            log($"the route and the rules of {drain.Address} stay until the next start");
        }
    }
}
