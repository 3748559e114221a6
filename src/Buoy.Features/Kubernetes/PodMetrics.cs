using System.Net;
using Buoy.Control;
using Buoy.Features.Web;
using Buoy.Linux.Processes;

namespace Buoy.Features.Kubernetes;

/// <summary>
/// The pod's <c>buoy metrics</c>. It is a child of the daemon: a second container that cannot get its port would keep
/// the whole pod from being ready.
/// </summary>
internal static class PodMetrics
{
    public const string Default = "[::]:9664", Off = "off";

    private const int Nobody = 65534, StandardError = 2;

    /// <summary>Parses the value of <c>--metrics</c>. Returns null for "off".</summary>
    /// <exception cref="FormatException">The value is wrong. The message names the option.</exception>
    public static IPEndPoint? Read(string text, ControlPlane plane)
    {
        if (text == Off)
        {
            return null;
        }

        if (IPEndPoint.TryParse(text, out var at) && at.Port != 0 && !plane.Uses(at.Port))
        {
            return at;
        }

        throw ControlPlane.Wrong("--metrics", text, $"{Off}, or an address and an unused port, as in {Default}");
    }

    /// <summary>Waits until the child has exited.</summary>
    public static void RunChild(IPEndPoint at)
    {
        using var child = SpawnedProcess.Start(CurrentProgram.Path, ["kubernetes", "metrics", $"{at}"],
            ProcessEnvironment.Inherited(), StandardError, StandardError);
        _ = ProcessControl.WaitFor(child.Pid);
    }

    /// <summary>Runs in the child process. It faces the network, so it gives up root and all capabilities.</summary>
    public static int Serve(string listen)
    {
        ProcessControl.SetGroup(ProcessAccounts.FindGroup(ControlPaths.ReaderGroup) ?? Nobody);
        ProcessControl.SetUser(Nobody);
        return MetricsCommand.Run(listen);
    }
}
