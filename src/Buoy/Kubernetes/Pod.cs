using System.Security.Cryptography;
using System.Text;
using Buoy.Composition;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Setup;
using Buoy.Shell;
using Buoy.Shell.Cluster;

namespace Buoy.Kubernetes;

/// <summary>The manifest's container. Its files are at the usual places, so crm and buoy check work inside.</summary>
internal static class Pod
{
    private const int RetryMs = 3000;
    private const string Attribute = "#manifest";

    private static string s_differing = "";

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
    /// Loads the resources into a cluster that has none, and again when this node's manifest has changed them and
    /// all online nodes agree. So one wrong manifest moves nothing, and a restart undoes no operator's change.
    /// </summary>
    private static bool Configure(string lines)
    {
        const string second = "address-2";
        string path = Path.Combine(ClusterCommand.StateDirectory, "kubernetes.crm");
        try
        {
            string? before = File.Exists(path) ? File.ReadAllText(path) : null;
            if (!ClusterStart.Configure("kubernetes run", lines, isQuiet: true) || !AllAgree(lines)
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

    private static bool AllAgree(string lines)
    {
        string own = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(lines))[..8]);
        using var daemon = new ControlConnection(null);
        daemon.Call(AttributeCommand.Update, null, ("name", Attribute), ("value", own));
        var theirs = new LiveCibSource(daemon).Query().Root.Descendants("node_state").ToLookup(
            static n => (string?)n.Attribute("uname"),
            static n => NodeLack.AttributesOf(n).GetValueOrDefault(Attribute));
        var others = daemon.Membership().Members.Where(m => m.Present && !m.Local && !theirs[m.Name].Contains(own))
            .Select(static m => m.Name).ToList();
        string differing = string.Join(" and ", others.Where(n => theirs[n].Any(static value => value is not null)));
        if (differing != s_differing && (s_differing = differing).Length > 0)
        {
            Report($"the manifest on {differing} has another --address, --interface or --port. The floating IP stays "
                + "as it is until all online nodes agree");
        }

        return others.Count == 0;
    }

    private static bool Shell(string input, params string[] arguments) => Crm.Run(arguments, new StringReader(input),
        Console.Error, Console.Error, new ShellServices { IsTerminal = static () => false }) == 0;

    private static void Report(string text) => Console.Error.WriteLine($"buoy kubernetes run: {text}");
}
