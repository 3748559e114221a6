using System.Text;
using Buoy.Composition;
using Buoy.Linux;
using Buoy.Setup;
using Buoy.Shell;

namespace Buoy.Kubernetes;

/// <summary>The manifest's container. Its files are at the usual places, so crm and buoy check work inside.</summary>
internal static class Pod
{
    private const int RetryMs = 5000;

    /// <summary>Returns the daemon's exit status.</summary>
    public static int Run(ControlPlane plane, string secretPath)
    {
        if (!UdpInterfaces.List().Any(i => plane.NodeAddresses.Any(a => UdpAddress.Parse($"{a}") == i.Address)))
        {
            throw new FormatException("no --node has an address of this machine: add it to the manifest on all nodes");
        }

        (string Path, string Text)[] files =
            [(NodeFiles.Corosync, plane.CorosyncConf), (NodeFiles.Balancer, plane.HaproxyCfg)];
        if (files.Select(static f => f.Path).FirstOrDefault(static path => File.Exists(path)
            && !File.ReadAllText(path).StartsWith(ControlPlane.Notice, StringComparison.Ordinal)) is { } users)
        {
            throw new IOException($"{users} exists and would be replaced; with files of your own, run 'buoy cluster'");
        }

        string stored = Path.Combine(ClusterCommand.StateDirectory, "authkey");
        NodeFiles.Write(NodeFiles.Key, RingKey.Load(secretPath, stored, Report), NodeFiles.Secret);
        Array.ForEach(files, static f => NodeFiles.Write(f.Path, Encoding.UTF8.GetBytes(f.Text)));
        return ClusterCommand.Start(NodeFiles.Corosync, null, test: false, onCorosync: false, ready: () =>
            new Thread(() =>
            {
                // Nobody may be there to do it by hand: kubeadm init waits for the floating IP.
                while (!Configure(plane.ClusterCrm))
                {
                    Thread.Sleep(RetryMs);
                }
            }) { IsBackground = true, Name = "configure" }.Start());
    }

    /// <summary>
    /// Loads the resources into a cluster that has none, and again when this node's manifest has changed them. So
    /// neither a restart nor a new node undoes what an operator has configured since.
    /// </summary>
    private static bool Configure(string lines)
    {
        const string second = "address-2";
        string path = Path.Combine(ClusterCommand.StateDirectory, "kubernetes.crm");
        try
        {
            string? before = File.Exists(path) ? File.ReadAllText(path) : null;
            if (!ClusterStart.Configure("kubernetes run", lines)
                || ((before ?? lines) != lines && !Shell(lines, "configure", "load", "update", "-")))
            {
                return false;
            }

            if (before?.Contains(second) == true && !lines.Contains(second) && ExistingCluster.Find().Has(second)
                && !(Shell("", "-w", "resource", "stop", second) && Shell("", "configure", "delete", second)))
            {
                return false;
            }

            NodeFiles.Write(path, Encoding.UTF8.GetBytes(lines));
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Cib.CibException)
        {
            Report(e.Message);
            return false;
        }
    }

    private static bool Shell(string input, params string[] arguments) => Crm.Run(arguments, new StringReader(input),
        Console.Error, Console.Error, new ShellServices { IsTerminal = static () => false }) == 0;

    private static void Report(string text) => Console.Error.WriteLine($"buoy kubernetes run: {text}");
}
