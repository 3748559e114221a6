using Buoy.Balancer.Configuration;
using Buoy.Balancer.Control.Cli;

namespace Buoy.Balancer.Control;

/// <summary>An extension that works with the control plane.</summary>
internal interface IControlExtension : IExtension
{
    /// <summary>Before <c>chroot</c>, and before any other thread runs. Gives an error, or null.</summary>
    string? Prepare(ControlPlane plane);

    /// <summary>On the control thread: servers were added or removed, or changed their state.</summary>
    void OnServersChanged();

    /// <summary>Runs a command of the runtime API that is not built in; null if it is not the extension's.</summary>
    CliReply? Run(CliContext context, string[] words);
}
