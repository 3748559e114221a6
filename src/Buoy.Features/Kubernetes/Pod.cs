using System.Net;
using System.Security.Cryptography;
using System.Text;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;
using Buoy.Service;
using Buoy.Shell;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Kubernetes;

/// <summary>
/// The main program of the manifest's container. Its files are at the usual paths, so crm and buoy check work inside.
/// </summary>
internal static class Pod
{
    private const int RetryMs = 3000, KeyPollMs = 1000, MetricsRetryMs = 30_000;

    private static string s_differing = "";
    private static bool s_isNew, s_hasWrittenFiles;

    /// <summary>
    /// Whether this daemon's files come from outside at each start: in the image, or wherever <see cref="Run"/> runs.
    /// </summary>
    public static bool GetsFilesAtStart => s_hasWrittenFiles || ControlPaths.IsPod;

    /// <summary>Returns the daemon's exit status.</summary>
    /// <param name="startDaemon">Runs the daemon, which calls the action once it accepts commands.</param>
    public static int Run(
        ControlPlane plane, string secretPath, IPEndPoint? metrics, Func<Action<DaemonCall>, int> startDaemon)
    {
        if (!UdpInterfaces.List().Any(i => plane.NodeAddresses.Any(a => UdpAddress.Parse($"{a}") == i.Address)))
        {
            throw new FormatException("no --node has an address of this machine: add it to the manifest on all nodes");
        }

        (string Path, string Text)[] files =
            [(NodeFiles.Corosync, plane.CorosyncConf), (NodeFiles.Balancer, plane.HaproxyCfg)];
        if (files.Select(static f => f.Path).FirstOrDefault(static path => File.Exists(path)
            && !File.ReadAllText(path).StartsWith(ManifestPod.Notice, StringComparison.Ordinal)) is { } users)
        {
            throw new IOException($"{users} exists and would be replaced; with files of your own, run 'buoy cluster'");
        }

        var key = new RingKey(ThisProgram.StateDirectory);
        key.Derive(secretPath);
        NodeFiles.Write(NodeFiles.Key, key.Current, NodeFiles.Secret);
        Array.ForEach(files, static f => NodeFiles.Write(f.Path, Encoding.UTF8.GetBytes(f.Text)));
        s_hasWrittenFiles = true;
        if (key.Next is not null)
        {
            Report("the service-account key, or the file of --key, has changed. The cluster's key follows when the "
                + "pods of all nodes have started with the new file");
        }

        return startDaemon(call =>
        {
            // The pod configures the resources itself: kubeadm init waits for the floating IP, and no operator may be
            // present.
            Repeat("configure", RetryMs, () => Configure(call, plane.ClusterCrm));
            long rejected = 0;
            Repeat("key", KeyPollMs, () => FollowSecret(call, key, ref rejected));
            if (metrics is not null)
            {
                Repeat("metrics", MetricsRetryMs, () =>
                {
                    PodMetrics.RunChild(metrics);
                    return false;
                });
            }
        });
    }

    /// <summary>Repeats a step on a separate thread until it returns true.</summary>
    private static void Repeat(string name, int pauseMs, Func<bool> step)
    {
        _ = Threads.StartWhenPossible(name, () =>
        {
            while (!IsDone())
            {
                Thread.Sleep(pauseMs);
            }
        });

        bool IsDone()
        {
            try
            {
                return step();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or Cib.CibException
                or LinuxException)
            {
                Report(e.Message);
                return false;
            }
        }
    }

    /// <summary>
    /// Changes the ring's key when all online nodes have derived the same new one. An absent node may not have it, and
    /// so defers the change, unless datagrams with another key arrive: those of a new node, which never had the old
    /// key, or those of a cluster that changed its key while this node was away. Returns true when nothing is left to
    /// do.
    /// </summary>
    /// <param name="rejected">The count of such datagrams at the previous call.</param>
    private static bool FollowSecret(DaemonCall call, RingKey key, ref long rejected)
    {
        using var daemon = new ControlConnection(null) { InProcess = call };
        if (key.Next is not { } next)
        {
            _ = Dissenters(daemon, "#key", key.Current, out _);
            return true;
        }

        // The ring reads the file only at a reload, and all members must find the new key at the same one.
        if (!File.ReadAllBytes(NodeFiles.Key).AsSpan().SequenceEqual(next))
        {
            NodeFiles.Write(NodeFiles.Key, next, NodeFiles.Secret);
        }

        var others = Dissenters(daemon, "#key", next, out var ring);
        long before = rejected;
        rejected = ring.Counters.GetValueOrDefault("drop.authentication");
        if (others.Count > 0 || (rejected == before && ring.Members.Any(static m => !m.Present)))
        {
            return false;
        }

        daemon.Call(ControlCommand.Reload);
        key.Advance();
        return true;
    }

    /// <summary>
    /// Loads the resources into a cluster that has none, and again when this node's manifest has changed them and
    /// all online nodes agree. So one wrong manifest moves nothing, and a restart undoes no operator's change.
    /// </summary>
    private static bool Configure(DaemonCall call, string lines)
    {
        const string second = "address-2";
        string path = Path.Combine(ThisProgram.StateDirectory, "kubernetes.crm");
        string? before = File.Exists(path) ? File.ReadAllText(path) : null;
        if (before is null)
        {
            // The file is written even while the nodes disagree, because this manifest may be the one that was loaded,
            // and may be corrected next.
            NodeFiles.Write(path, Encoding.UTF8.GetBytes(lines));
            s_isNew = true;
        }
        else if (s_isNew && before == lines && s_differing is [_, ..])
        {
            // The cluster may have another node's manifest, so this one must be loaded once all agree.
            before = lines + "# not loaded\n";
            NodeFiles.Write(path, Encoding.UTF8.GetBytes(before));
        }

        if (!ClusterStart.Configure("kubernetes run", lines, isQuiet: true, call) || !AllAgree(call, lines)
            || ((before ?? lines) != lines && !Shell(call, lines, "configure", "load", "update", "-")))
        {
            return false;
        }

        if (before?.Contains(second) == true && !lines.Contains(second) && ExistingCluster.Find(call).Has(second)
            && !(Shell(call, "", "-w", "resource", "stop", second) && Shell(call, "", "configure", "delete", second)))
        {
            return false;
        }

        NodeFiles.Write(path, Encoding.UTF8.GetBytes(lines));
        return true;
    }

    /// <summary>
    /// Publishes a digest as a node attribute, and returns the online nodes whose digest is different or missing.
    /// </summary>
    /// <param name="ring">
    /// The membership that decided which nodes are online. A second query could return a different one.
    /// </param>
    private static List<(string Node, bool HasOther)> Dissenters(
        ControlConnection daemon, string attribute, byte[] content, out MembershipReport ring)
    {
        string own = Convert.ToHexStringLower(SHA256.HashData(content)[..8]);
        daemon.Call(AttributeCommand.Update, null, ("name", attribute), ("value", own));
        var theirs = new LiveCibSource(daemon).Query().Root.Descendants("node_state").ToLookup(
            static n => n.NodeName,
            n => NodeImpairment.AttributesOf(n).GetValueOrDefault(attribute));
        ring = daemon.Membership();
        return [.. ring.Members.Where(m => m.Present && !m.Local && !theirs[m.Name].Contains(own))
            .Select(m => (m.Name, theirs[m.Name].Any(static value => value is not null)))];
    }

    private static bool AllAgree(DaemonCall call, string lines)
    {
        using var daemon = new ControlConnection(null) { InProcess = call };
        var others = Dissenters(daemon, "#manifest", Encoding.UTF8.GetBytes(lines), out _);
        string differing = string.Join(" and ", others.Where(static o => o.HasOther).Select(static o => o.Node));
        bool hasChanged = differing != s_differing;
        s_differing = differing;
        if (hasChanged && differing.Length > 0)
        {
            Report($"the manifest on {differing} has another --address, --interface or --port. The floating IP stays "
                + "as it is until all online nodes agree");
        }

        return others.Count == 0;
    }

    private static bool Shell(DaemonCall call, string input, params string[] arguments)
    {
        var services = new ShellServices { IsTerminal = static () => false, InProcess = call };
        return Crm.Run(arguments, new StringReader(input), Console.Error, Console.Error, services) == 0;
    }

    private static void Report(string text) => Console.Error.WriteLine($"buoy kubernetes run: {text}");
}
