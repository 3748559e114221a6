using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control.Cli;

namespace Buoy.Balancer.Control;

/// <summary>An extension that works with the control plane.</summary>
internal interface IControlExtension : IExtension
{
    /// <summary>
    /// Called before <c>chroot</c>, and before any other thread runs. Returns an error message, or null on success.
    /// </summary>
    string? Prepare(ControlPlane plane);

    /// <summary>Called on the control thread when servers were added or removed, or have changed their state.</summary>
    void OnServersChanged();

    /// <summary>
    /// Runs a runtime API command that is not built in. Returns null if the command is not this extension's.
    /// </summary>
    CliReply? Run(CliContext context, string[] words);
}
