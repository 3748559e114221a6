using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Buoy.Network;

/// <summary>
/// The assertions of one core that decides who owns a floating IP. A failed one stops a test or the simulator. The
/// product only reports it, because a daemon that exited would cause the outage that it exists to prevent.
/// </summary>
/// <param name="subject">Names the core and its present state.</param>
/// <param name="report">Logs a failed assertion.</param>
public sealed class Assertions(Func<string> subject, Action<string> report)
{
    private static readonly bool IsTest = AppContext.TryGetSwitch("Buoy.AssertionsThrow", out bool isOn) && isOn;

    /// <summary>
    /// Each failure is reported only once. A log line is an effect, and a host repeats a step for as long as the step
    /// has effects.
    /// </summary>
    private readonly HashSet<string> _failed = [];

    /// <summary>Whether a failed assertion throws. The test projects turn it on in their runtime settings.</summary>
    public bool Throws { get; init; } = IsTest;

    public void That(bool holds, [CallerArgumentExpression(nameof(holds))] string condition = "")
    {
        if (holds || !_failed.Add(condition))
        {
            return;
        }

        string text = $"assertion failed for {subject()}, which is a bug in Buoy: {condition}";
        if (Throws)
        {
            throw new UnreachableException(text);
        }

        report(text);
    }
}
