using Buoy.Features.Demo.Lab;

namespace Buoy.Features.Demo;

/// <summary>One event of the demo: how it is caused, and how the recovery is detected.</summary>
/// <param name="Name">Its name in the summary table.</param>
/// <param name="What">A sentence for the person who watches.</param>
/// <param name="Act">Causes the event.</param>
/// <param name="Until">Waits for the recovery, and returns false if there is none.</param>
internal sealed record DemoStep(string Name, string What, Action Act, Func<bool> Until)
{
    /// <summary>Whether an API server dies in this step, so that no balancer could keep its streams open.</summary>
    public bool EndsServer { get; init; }
}

/// <summary>How one event went.</summary>
internal sealed record DemoOutcome(string Name, bool Recovered, LabInterval Seen, bool EndsServer = false);
