using System.CommandLine;
using System.Net;

namespace Buoy.Migrate;

/// <summary><c>buoy migrate FILE</c>: the files of a cluster that does what keepalived or kube-vip does.</summary>
internal static class MigrateCommand
{
    /// <summary>0: all that the file says is in the files; 2: something is left, and was named.</summary>
    public static int Run(string[] args)
    {
        var file = new Argument<string>("file") { Description = "keepalived.conf, or the manifest of kube-vip" };
        var into = new Option<string?>("--into")
        {
            Description = "folder for the three files (default: they are printed)", HelpName = "DIR",
        };
        var nodes = new Option<string[]>("--node")
        {
            Description = "for kube-vip: a machine of the control plane, once for each", HelpName = "NAME=ADDRESS",
        };
        var root = new Command("migrate",
            "Prints corosync.conf, haproxy.cfg and cluster.crm of a cluster that does what a keepalived.conf or "
                + "kube-vip's manifest says, and names what is not in them.") { file, into, nodes };
        int status = 0;
        root.SetAction(p => status = Migrate(p.GetValue(file)!, p.GetValue(into), p.GetValue(nodes) ?? []));
        int usage = BuoyWord.Parse(root, args).Invoke();
        return usage != 0 ? usage : status;
    }

    private static int Migrate(string file, string? into, string[] nodes)
    {
        IMigrationPlan plan;
        try
        {
            plan = Plan(File.ReadAllText(file), nodes);
            foreach (var (name, text) in ((string, string)[])
            [
                ("corosync.conf", plan.CorosyncConf), ("haproxy.cfg", plan.HaproxyCfg),
                ("cluster.crm", plan.ClusterCrm),
            ])
            {
                if (text.Length == 0)
                {
                    Console.Error.WriteLine($"{name}: keepalived balances nothing here; yours stays as it is");
                }
                else if (into is null)
                {
                    Console.WriteLine($"# ---- {name} ----\n{text}");
                }
                else
                {
                    Directory.CreateDirectory(into);
                    File.WriteAllText(Path.Combine(into, name), text);
                }
            }
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"buoy migrate: {file}: {e.Message}");
            return 1;
        }

        foreach (var (line, text) in plan.Left)
        {
            Console.Error.WriteLine($"{file}{(line > 0 ? $":{line}" : "")}: not carried over: {text}");
        }

        Console.Error.WriteLine(plan.Advice);
        return plan.Left.Any() ? 2 : 0;
    }

    /// <exception cref="FormatException">The file or a node is wrong.</exception>
    internal static IMigrationPlan Plan(string text, params string[] nodes)
    {
        if (!KubeVipManifest.IsOne(text))
        {
            return nodes.Length == 0 ? new KeepalivedPlan(KeepalivedFile.Parse(text))
                : throw new FormatException("--node is for kube-vip's manifest, and this file has no apiVersion");
        }

        var seen = new HashSet<string>();
        return new KubeVipPlan(KubeVipManifest.Parse(text), [.. nodes.Select(node =>
            node.Split('=') is [var name, var address] && Uri.CheckHostName(name) == UriHostNameType.Dns
                && IPAddress.TryParse(address, out var ip) && seen.Add(name) && seen.Add($"{ip}") ? (name, $"{ip}")
                : throw new FormatException($"--node is '{node}', expected NAME=ADDRESS, each of them once"))]);
    }
}
