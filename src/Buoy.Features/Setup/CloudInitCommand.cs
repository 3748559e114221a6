using System.CommandLine;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Membership.Transport;

namespace Buoy.Features.Setup;

/// <summary><c>buoy cloud-init NODE</c>: prints the user-data that makes a fresh machine this node.</summary>
internal static class CloudInitCommand
{
    private const string Resources = "/root/cluster.crm";

    /// <summary>
    /// A shell script that retries its arguments as a command, for 15 minutes at most, while a new machine's daily
    /// update holds a lock. apt's own option waits for dpkg's lock, but not for those of the package lists and the
    /// archives.
    /// </summary>
    private const string WhileLocked = "end=$(($(date +%s) + 900)); "
        + """until said=$(LC_ALL=C "$@" 2>&1); do echo "$said"; """
        + """case $said in *"E: Could not get lock"*) ;; *) exit 1;; esac; """
        + """[ "$(date +%s)" -lt $end ] || exit 1; sleep 2; done; echo "$said";""";

    /// <summary>The command exits with 0 if it has printed the user-data.</summary>
    public static Command Create()
    {
        var node = new Argument<string>("node")
        {
            Description = "the node's host name; with its domain, if it has one",
        };
        var directory = new Option<string>("--files", "-d")
        {
            Description = "directory with haproxy.cfg, corosync.conf and cluster.crm; authkey is made there if it is "
                + "missing; user-data there may have further keys of cloud-init",
            DefaultValueFactory = static _ => ".", HelpName = "DIR",
        };
        var package = new Option<string>("--package")
        {
            Description = "where the node gets buoy: a URL, a file on the node, or a package's name for apt",
            DefaultValueFactory = static _ => "buoy", HelpName = "WHERE",
        };
        var root = new Command("cloud-init",
            "Prints user-data for cloud-init: the machine installs buoy, gets its files and starts as this node.")
        {
            node, directory, package,
        };
        root.SetAction(p => Print(p.GetValue(node)!, p.GetValue(directory)!, p.GetValue(package)!));
        return root;
    }

    private static int Print(string node, string directory, string package)
    {
        string In(string name) => Path.Combine(directory, name);
        foreach (string name in (string[])["haproxy.cfg", "corosync.conf", "cluster.crm"])
        {
            if (!File.Exists(In(name)))
            {
                return Fail($"{In(name)}: no such file (expected haproxy.cfg, corosync.conf and cluster.crm there)");
            }
        }

        string? own;
        CorosyncConfig ring;
        try
        {
            own = File.Exists(In("user-data")) ? InputFile.ReadText(In("user-data")) : null;
            ring = CorosyncConfig.Load(In("corosync.conf"));
            var nodes = ring.Nodes;
            string host = node.Split('.')[0];
            if (nodes.Count > 0 && !nodes.Any(n => n.Label == node || n.Label == host))
            {
                return Fail($"{In("corosync.conf")}: its nodelist has no {node}, but "
                    + string.Join(", ", nodes.Select(n => n.Label)));
            }
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException or UnauthorizedAccessException)
        {
            return Fail(e.Message);
        }

        if (own is not null && UserData.Problem(own) is { } problem)
        {
            return Fail($"{In("user-data")}: {problem}");
        }

        RingKeySetup.MakeIn(directory);
        byte[] key = InputFile.ReadBytes(In("authkey"));
        if (key.Length < DatagramCrypto.MinKeySize)
        {
            return Fail($"{In("authkey")} has {key.Length} bytes, expected {DatagramCrypto.MinKeySize} or more");
        }

        byte[] corosyncConf = InputFile.ReadBytes(In("corosync.conf"));
        if (ring.AdmitsAnyone)
        {
            corosyncConf = RingKeySetup.WithCipher(corosyncConf);
            Console.Error.WriteLine($"{RingKeySetup.CipherNotice(In("corosync.conf"))} on the node");
        }

        byte[] given = InputFile.ReadBytes(In("haproxy.cfg"));
        byte[] haproxyCfg = StatisticsPassword.Replace(given, key);
        if (!haproxyCfg.AsSpan().SequenceEqual(given))
        {
            Console.Error.WriteLine("the statistics page gets a password in place of admin:admin: see stats auth in "
                + $"the output, or in the node's {NodeFiles.Balancer}");
        }

        Console.Write(UserData.Write(node,
        [
            new(NodeFiles.Key, "0400", key),
            new(NodeFiles.Corosync, ModeFor(In("corosync.conf"), NodeFiles.Public), corosyncConf),
            new(NodeFiles.Balancer, ModeFor(In("haproxy.cfg"), NodeFiles.Private), haproxyCfg),
            new(Resources, ModeFor(In("cluster.crm"), NodeFiles.Private), InputFile.ReadBytes(In("cluster.crm"))),
        ], Commands(package), own));
        return 0;
    }

    /// <summary>A file may hold passwords, so on the node it gets no reader that its source does not have.</summary>
    private static string ModeFor(string source, UnixFileMode widest) =>
        "0" + Convert.ToString((int)(NodeFiles.ModeOf(source) & widest), 8);

    internal static IEnumerable<string[]> Commands(string package)
    {
        bool remote = package.Contains("://", StringComparison.Ordinal);
        yield return ["sh", "-c", WhileLocked, "sh", "apt-get", "update"];
        if (remote)
        {
            yield return ["curl", "-fsSLo", "/root/buoy.deb", package];
        }

        yield return
        [
            "sh", "-c", WhileLocked, "sh", "env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y",
            "-o", "DPkg::Lock::Timeout=600", "-o", "Dpkg::Options::=--force-confold",
            remote ? "/root/buoy.deb" : package,
        ];

        // The group comes with the package, after the files are written.
        yield return ["chgrp", NodeFiles.BalancerGroup, NodeFiles.Balancer];
        yield return ["buoy", "init", "--no-invite", "--crm", Resources];
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy cloud-init: {message}");
        return 1;
    }
}
