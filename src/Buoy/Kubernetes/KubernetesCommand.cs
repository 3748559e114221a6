using System.CommandLine;
using Buoy.Composition;

namespace Buoy.Kubernetes;

/// <summary><c>buoy kubernetes</c>: prints the manifest for the control-plane nodes, and is what its pod runs.
/// </summary>
internal static class KubernetesCommand
{
    private const string Rke2JoinPort = "9345";

    public static Command Create()
    {
        var distribution = Text("--distribution", "kubeadm|k3s|rke2",
            "kubeadm, the default, gets a static pod; the others get a DaemonSet");
        string local = $"localhost/buoy:{Commands.VersionText}";
        var image = Text("--image", "NAME", $"the container image (default: {local})");
        var key = Text("--key", "FILE", "a secret file that all nodes have (default: the service-account key)");
        var mounted = Text("--key", "FILE", $"a secret file that all nodes have (default: {Manifest.KeyPath})");
        return new Command("kubernetes",
            "Gives the Kubernetes API a floating IP and a load balancer on the control-plane nodes themselves.")
        {
            WithOptions(
                new("manifest", "Prints the manifest. It is the same for all nodes, and holds no secret.")
                {
                    distribution, image, key,
                },
                (plane, p) =>
                {
                    p.InvocationConfiguration.Output.Write(Manifest.Text(
                        plane, p.GetValue(distribution) ?? "kubeadm", p.GetValue(image) ?? local, p.GetValue(key)));
                    return 0;
                },
                p => p.GetValue(distribution) == "rke2" ? Rke2JoinPort : null),
            WithOptions(
                new("run", "Runs in the manifest's pod: writes the configuration, and runs the daemon.") { mounted },
                (plane, p) => Pod.Run(plane, p.GetValue(mounted) ?? Manifest.KeyPath)),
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

        command.SetAction(p =>
        {
            try
            {
                return run(new ControlPlane(p.GetValue(address) ?? [], p.GetValue(node) ?? [], p.GetValue(nic),
                    p.GetValue(port), p.GetValue(serverPort), p.GetValue(joinPort) ?? usualJoinPort?.Invoke(p)), p);
            }
            catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
            {
                p.InvocationConfiguration.Error.WriteLine($"buoy kubernetes {command.Name}: {e.Message}");
                return 1;
            }
        });
        return command;
    }
}
