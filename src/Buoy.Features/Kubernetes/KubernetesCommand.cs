using System.CommandLine;
using Buoy.Control;
using Buoy.Features.Floor;

namespace Buoy.Features.Kubernetes;

/// <summary><c>buoy kubernetes</c>: prints the manifest for the control-plane nodes, and is what its pod runs.
/// </summary>
internal static class KubernetesCommand
{
    private const string Rke2JoinPort = "9345";

    public static Command Create(Func<Action<DaemonCall>, int> startDaemon)
    {
        var distribution = Text("--distribution", "kubeadm|k3s|rke2",
            "kubeadm, the default, gets a static pod; the others, which are experimental, get a DaemonSet");
        string local = $"localhost/buoy:{ThisProgram.Version}";
        var image = Text("--image", "NAME", $"the container image (default: {local})");
        var key = Text("--key", "FILE", "a secret file that all nodes have (default: the service-account key)");
        var mounted = Text("--key", "FILE", $"a secret file that all nodes have (default: {Manifest.KeyPath})");
        var metrics = Text("--metrics", "ADDRESS:PORT|off", $"where to serve metrics (default: {PodMetrics.Default})");
        var served = Text("--metrics", "ADDRESS:PORT|off", "where to serve metrics (default: off)");
        var privileged = new Option<bool>("--privileged")
        {
            Description = "a privileged container in place of single capabilities, as Linux 5.10 needs",
        };
        var listen = new Argument<string>("listen");
        return new Command("kubernetes",
            "Gives the Kubernetes API a floating IP and a load balancer on the control-plane nodes themselves.")
        {
            WithOptions(
                new("manifest", "Prints the manifest. It is the same for all nodes, and holds no secret.")
                {
                    distribution, image, key, metrics, privileged,
                },
                (plane, p) =>
                {
                    p.InvocationConfiguration.Output.Write(Manifest.Text(
                        plane, p.GetValue(distribution) ?? "kubeadm", p.GetValue(image) ?? local, p.GetValue(key),
                        PodMetrics.Read(p.GetValue(metrics) ?? PodMetrics.Default, plane), p.GetValue(privileged)));
                    return 0;
                },
                p => p.GetValue(distribution) == "rke2" ? Rke2JoinPort : null),
            WithOptions(
                new("run", "Runs in the manifest's pod: writes the configuration, and runs the daemon.")
                {
                    mounted, served,
                },
                (plane, p) => Pod.Run(plane, p.GetValue(mounted) ?? Manifest.KeyPath,
                    PodMetrics.Read(p.GetValue(served) ?? PodMetrics.Off, plane), startDaemon)),
            WithAction(new("key", "Runs in the pod's init container: derives the cluster's key."), static _ =>
            {
                new RingKey(ThisProgram.StateDirectory).Derive(Manifest.KeyPath);
                return 0;
            }),
            WithAction(
                new("ready", "The pod's readiness probe: exits with 0 if the node is active or part of a majority."),
                static p => PodReadiness.Run(p.InvocationConfiguration.Output)),
            WithAction(new("metrics", "Serves the pod's metrics.") { Hidden = true, Arguments = { listen } },
                p => PodMetrics.Serve(p.GetRequiredValue(listen))),
        };
    }

    private static Option<string?> Text(string name, string value, string description) =>
        new(name) { HelpName = value, Description = description };

    private static Command WithOptions(
        Command command, Func<ControlPlane, ParseResult, int> run, Func<ParseResult, string?>? usualJoinPort = null)
    {
        var address = new Option<string[]>("--address")
        {
            HelpName = "IP[/LENGTH]", Description = "the floating IP; twice for IPv4 and IPv6",
        };
        var node = new Option<string[]>("--node")
        {
            HelpName = "NAME=IP", Description = "a control-plane node; once for each, also for those that join later",
            AllowMultipleArgumentsPerToken = true,
        };
        var nic = Text("--interface", "NAME", "the floating IP's interface (default: that of its subnet)");
        var port = Text("--port", "PORT", "the port that clients use (default: that of the API servers)");
        var serverPort = Text("--server-port", "PORT", $"the API servers' port (default: {ApiListener.DefaultPort})");
        var joinPort = Text("--join-port", "PORT", $"a second port to balance (default with rke2: {Rke2JoinPort})");
        foreach (var (index, option) in new Option[] { address, node, nic, port, serverPort, joinPort }.Index())
        {
            command.Options.Insert(index, option);
        }

        return WithAction(command, p => run(
            new ControlPlane(p.GetValue(address) ?? [], p.GetValue(node) ?? [], p.GetValue(nic),
                p.GetValue(port), p.GetValue(serverPort), p.GetValue(joinPort) ?? usualJoinPort?.Invoke(p)), p));
    }

    private static Command WithAction(Command command, Func<ParseResult, int> run)
    {
        command.SetAction(p =>
        {
            try
            {
                return run(p);
            }
            catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException
                or Linux.LinuxException)
            {
                p.InvocationConfiguration.Error.WriteLine($"buoy kubernetes {command.Name}: {e.Message}");
                return 1;
            }
        });
        return command;
    }
}
