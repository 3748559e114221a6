using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Buoy.Demo;
using Buoy.Lab.Pattern;
using Buoy.Linux;

namespace Buoy.Lab.Failover;

/// <summary>Who answered for the address, as a third host saw it.</summary>
/// <param name="Dual">Questions that two stations answered.</param>
/// <param name="Questions">All questions.</param>
/// <param name="First">First answer of each station by its link address, ms of the monotonic clock.</param>
internal sealed record OwnersSeen(int Dual, int Questions, IReadOnlyDictionary<string, long> First);

/// <summary>The example's cluster with a service whose every byte is known, its clients, and a third host on the
/// segment.</summary>
internal sealed class FailoverLab : IDisposable
{
    /// <summary>Between questions of the third host, ms.</summary>
    public const int AskMs = 2;

    private const int NewEveryMs = 5, SeldomMs = 50, PatienceMs = 60_000;
    private readonly CancellationToken _cancel;
    private readonly List<Process> _clients = [];
    private Process? _owners;

    private FailoverLab(LabWorld world, Stage stage)
    {
        World = world;
        _cancel = stage.Cancel;
    }

    public LabWorld World { get; }

    public string First => World.Nodes[0];

    /// <summary>The example's files with another token, ms.</summary>
    public static LabFiles WithToken(int token)
    {
        var files = SeedFiles.Load();
        return files with
        {
            CorosyncConf = files.CorosyncConf.Replace("token: 3000", $"token: {token}", StringComparison.Ordinal)
                .Replace("token_retransmits_before_loss_const: 10", "", StringComparison.Ordinal),
        };
    }

    /// <summary>The example's files with a floating address in IPv6.</summary>
    public static LabFiles WithIPv6()
    {
        var files = SeedFiles.Load();
        return files with
        {
            HaproxyCfg = files.HaproxyCfg.Replace("bind *:6443", "bind :::6443", StringComparison.Ordinal),
            ClusterCrm = files.ClusterCrm.Replace(
                "ip=\"192.168.4.20\" broadcast=192.168.4.31 nic=enp0s3.41 cidr_netmask=27",
                $"ip=\"{LabNetwork.Seed6.Vip}\" nic=enp0s3.41 cidr_netmask=64", StringComparison.Ordinal),
        };
    }

    /// <summary>Hosts and servers; no daemon runs, nobody asks yet.</summary>
    public static FailoverLab Bare(Stage stage, LabFiles files, LabNetwork? network = null)
    {
        var world = LabWorld.Create(stage.Program, files, network: network, shared: LabTools.Home);
        var lab = new FailoverLab(world, stage);
        try
        {
            for (int i = 1; i <= LabNetwork.Servers.Count; i++)
            {
                // Of both families, where the segment has both.
                string host = lab.World.Network.Vip.AddressFamily == AddressFamily.InterNetworkV6 ? "[::]"
                    : lab.World.Network.Server(i);
                string at = $"{host}:{lab.World.Network.Port}";
                string[] serve = [LabTools.Self, "pattern", "serve", at];
                Ready(lab.World.StartInHost(LabNetwork.Servers[i - 1], serve), "a server");
            }

            return lab;
        }
        catch
        {
            lab.Dispose();
            throw;
        }
    }

    /// <summary>The whole of it; returns when every connection is open.</summary>
    /// <param name="splices">Null: as the environment says, else off, so that a move drains connections.</param>
    public static FailoverLab Running(
        Stage stage, LabFiles files, PatternClient.Held held, LabNetwork? network = null, bool? splices = null)
    {
        var lab = Bare(stage, files, network);
        lab.World.Splices = splices ?? lab.World.Splices ?? false;
        try
        {
            if (lab.World.Network.Vip.AddressFamily == AddressFamily.InterNetworkV6)
            {
                lab.World.AddIPv6();
            }

            foreach (string node in lab.World.Nodes)
            {
                lab.World.StartDaemon(node);
            }

            lab.Configure(files.ClusterCrm);
            lab.Until(() => lab.World.Holders().Count == 1, "the address is up");
            lab.AwaitBoth();
            lab.Watch(lab.World.Network.Vip, held);
            lab.StartOwners();
            return lab;
        }
        catch
        {
            lab.Dispose();
            throw;
        }
    }

    public void Configure(string crm)
    {
        Until(() => Online(First) > 0, "the cluster daemon answers");
        World.Buoy(First, crm, "crm", "configure").Require("crm configure");
    }

    /// <summary>Clients ask the service at an address.</summary>
    public void Watch(IPAddress address, PatternClient.Held held)
    {
        _clients.Clear();
        StartClient(address, NewEveryMs, held);
    }

    /// <summary>More idle connections, of another process: each has its own limit of descriptors.</summary>
    public void AddIdle(int connections)
    {
        // A kernel whose ports run short searches long for each.
        const string ports = "cd /proc/sys/net/ipv4 && echo 1 >tcp_tw_reuse && echo 2000 65001 >ip_local_port_range";
        World.InHost("client", ["sh", "-c", ports]).Require("more ports for the client");
        StartClient(World.Network.Vip, SeldomMs, new(Streams: 0, Idle: connections, Slow: 0, Busy: 0));
    }

    private void StartClient(IPAddress address, int everyMs, PatternClient.Held held)
    {
        int[] numbers = [everyMs, held.Streams, held.Idle, held.Slow, held.Busy, held.Uploads];
        var at = new IPEndPoint(address, World.Network.Port);
        var client = World.StartInHost("client", [LabTools.Self, "pattern", "watch", $"{at}",
            .. numbers.Select(n => n.ToString(CultureInfo.InvariantCulture))]);
        Ready(client, "the client");
        _clients.Add(client);

        // Each look asks all idle connections, so none is taken before they can be open: 1000 a second.
        Pause(held.Count);
        var seen = PatternFigures.None;
        Until(() => (seen = Read(client)) is { Failed: 0, New: > 0 } && seen.Alive == held.Count,
            () => $"all clients are connected; {seen.Alive} of {held.Count} are, {seen.Failed} new ones failed");
    }

    /// <summary>A third host looks who answers for the address.</summary>
    /// <param name="but">Stations that answer for others.</param>
    public void StartOwners(params string[] but)
    {
        _owners = World.StartInHost("client", [LabTools.Self, "owners", "eth0", $"{World.Network.Vip}",
            AskMs.ToString(CultureInfo.InvariantCulture), .. but]);
        Ready(_owners, "the third host");
    }

    /// <summary>What the clients saw since they were asked last.</summary>
    public PatternFigures Read() => _clients.Count == 0 ? throw new LabException("no client was started")
        : _clients.Select(Read).Aggregate(static (a, b) => a.And(b) with { Alive = a.Alive + b.Alive });

    private static PatternFigures Read(Process client)
    {
        client.StandardInput.WriteLine();
        client.StandardInput.Flush();
        return PatternFigures.Parse(client.StandardOutput.ReadLine() ?? throw new LabException("the client has ended"));
    }

    /// <summary>What the third host saw since it was asked last.</summary>
    public OwnersSeen ReadOwners()
    {
        var owners = _owners ?? throw new LabException("no third host was started");
        owners.StandardInput.WriteLine();
        owners.StandardInput.Flush();
        var first = new Dictionary<string, long>();
        while (true)
        {
            string line = owners.StandardOutput.ReadLine() ?? throw new LabException("the third host has ended");
            string[] words = line.Split(' ');
            if (words is ["dual", var dual, "of", var all])
            {
                var c = CultureInfo.InvariantCulture;
                return new OwnersSeen(int.Parse(dual, c), int.Parse(all, c), first);
            }

            first[words[0]] = long.Parse(words[1], CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Link address of a node on the segment.</summary>
    public string Station(string node) => World.InNode(node, ["cat", $"/sys/class/net/{World.Network.Nic}/address"])
        .Require("link address").Output.Trim();

    public string Holder() => World.Holders() is [var one] ? one
        : throw new LabException($"the address is held by [{string.Join(' ', World.Holders())}], expected one node");

    public string Other(string node) => World.Nodes.First(n => n != node);

    /// <summary>
    /// Members of the cluster as a node sees it, in standby or not; 0 where its daemon does not answer.
    /// </summary>
    public int Online(string node)
    {
        string text = World.Buoy(node, null, "crm_mon", "-1").Output;
        int standby = text.Split('\n').Count(static l => l.EndsWith(": standby", StringComparison.Ordinal));
        int at = text.IndexOf("Online: [ ", StringComparison.Ordinal);
        return standby + (at < 0 ? 0
            : text[(at + 10)..text.IndexOf(" ]", at, StringComparison.Ordinal)].Split(' ').Length);
    }

    public void AwaitBoth()
    {
        Until(() => World.Nodes.All(n => Online(n) == World.Nodes.Count), "all nodes are online");
        WaitIdle();
    }

    /// <summary>Nothing is left to do for the cluster.</summary>
    public void WaitIdle() =>
        World.Buoy(World.Nodes.First(World.IsUp), null, "crm_resource", "--wait").Require("crm_resource --wait");

    /// <summary>A command of the shell on a node.</summary>
    public void Crm(string node, params string[] words) =>
        World.Buoy(node, null, ["crm", .. words]).Require("crm " + string.Join(' ', words));

    /// <summary>Ends a node's daemon as its service would, and waits for that.</summary>
    public void StopDaemon(string node)
    {
        const string stop =
            "p=$(cat /run/buoy/cluster.pid); kill $p; while kill -0 $p 2>/dev/null; do sleep 0.02; done";
        World.InNode(node, ["sh", "-c", stop]).Require("stop of the daemon");
    }

    /// <summary>The number of a node's daemon there.</summary>
    public string DaemonPid(string node) =>
        World.InNode(node, ["cat", "/run/buoy/cluster.pid"]).Require("pid file").Output.Trim();

    /// <summary>So many of the clients' connections would outlive a node, as the cluster itself says.</summary>
    public void AwaitProtected(string node, int connections) => Until(
        () => World.Buoy(node, null, "metrics").Output.Split('\n')
            .Where(static l => l.StartsWith("buoy_protected_connections{", StringComparison.Ordinal))
            .Sum(static l => int.Parse(l.AsSpan(l.LastIndexOf(' ') + 1), CultureInfo.InvariantCulture)) >= connections,
        $"{connections} connections are protected");

    /// <summary>Waits for what must come; an exception with the daemons' last lines where it does not.</summary>
    public void Until(Func<bool> condition, string what) => Until(condition, () => what);

    private void Until(Func<bool> condition, Func<string> what)
    {
        for (long end = EventLoop.Now + PatienceMs; !condition(); Pause(20))
        {
            if (EventLoop.Now > end)
            {
                throw new LabException($"not within {PatienceMs / 1000} s: {what()}\n{Logs()}");
            }
        }
    }

    /// <summary>Lets time go by; an <see cref="OperationCanceledException"/> where the story is to end.</summary>
    public void Pause(int milliseconds)
    {
        _ = _cancel.WaitHandle.WaitOne(milliseconds);
        _cancel.ThrowIfCancellationRequested();
    }

    /// <summary>Last lines of every running daemon.</summary>
    public string Logs()
    {
        string[] last = ["tail", "-n", "40", "/var/log/corosync/corosync.log", "/var/log/buoy.out"];
        var all = World.Nodes.Where(World.IsUp).Select(n => $"--- {n}\n" + World.InNode(n, last).Output);
        return string.Join('\n', all);
    }

    /// <inheritdoc/>
    public void Dispose() => World.Dispose();

    private static void Ready(Process p, string what)
    {
        if (p.StandardOutput.ReadLine() != "ready")
        {
            throw new LabException($"{what} does not start: {p.StandardError.ReadToEnd()}");
        }
    }
}
