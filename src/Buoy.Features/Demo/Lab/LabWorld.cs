using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using Buoy.Linux.Processes;

namespace Buoy.Features.Demo.Lab;

/// <summary>The text of the three configuration files that a lab runs.</summary>
/// <param name="HaproxyCfg">haproxy.cfg, unchanged.</param>
/// <param name="CorosyncConf">corosync.conf, unchanged.</param>
/// <param name="ClusterCrm">Lines for <c>crm configure</c>.</param>
internal sealed record LabFiles(string HaproxyCfg, string CorosyncConf, string ClusterCrm)
{
    /// <summary>Reads haproxy.cfg, corosync.conf and cluster.crm from a directory.</summary>
    public static LabFiles Read(string directory)
    {
        string Get(string name)
        {
            string path = Path.Combine(directory, name);
            if (!File.Exists(path))
            {
                throw new LabException(
                    $"{path}: no such file (expected haproxy.cfg, corosync.conf and cluster.crm there)");
            }

            return File.ReadAllText(path);
        }

        return new LabFiles(Get("haproxy.cfg"), Get("corosync.conf"), Get("cluster.crm"));
    }
}

/// <summary>
/// A simulated network on one machine: one segment with cluster nodes, three API servers, a DNS server and a client.
/// All are in namespaces below one process, and disappear when it exits. It needs root, or a kernel that allows
/// unprivileged user namespaces.
/// </summary>
internal sealed class LabWorld : IDisposable
{
    private const string LanName = "lan";
    private readonly LabNetwork _net;
    private readonly string _program;
    private readonly string _scratch;
    private readonly string _shared;
    private readonly Process _init;
    private readonly int _initPid;
    private readonly bool _userNamespace;
    private readonly ConcurrentDictionary<string, (Process Process, int Pid)> _machines = [];
    private readonly List<Process> _started = [];
    private readonly ConcurrentDictionary<string, string> _programs = [];
    private readonly ConcurrentDictionary<string, string> _daemonPids = [];
    private readonly int _nodes;

    private LabWorld(
        string program, string scratch, string shared, Process init, int initPid, bool userNamespace, int nodes,
        LabNetwork network)
    {
        _net = network;
        _program = program;
        _scratch = scratch;
        _shared = shared;
        _init = init;
        _initPid = initPid;
        _userNamespace = userNamespace;
        _nodes = nodes;
    }

    /// <summary>A temporary directory that all hosts see at its path. Fence agents are in its sbin.</summary>
    public string Scratch => _scratch;

    /// <summary>Called with a node's name after each boot, for setup beyond its IPv4 address.</summary>
    public Action<string>? AtBoot { get; set; }

    /// <summary>Addresses and names.</summary>
    public LabNetwork Network => _net;

    /// <summary>Names of the cluster nodes.</summary>
    public IReadOnlyList<string> Nodes => [.. Enumerable.Range(1, _nodes).Select(LabNetwork.NodeName)];

    /// <summary>Process id of process 1 of a running node, as seen from outside; for nsenter.</summary>
    public int NodePid(string node) => _machines[node].Pid;

    /// <summary>True while the node's machine runs.</summary>
    public bool IsUp(string node) => _machines.TryGetValue(node, out var m) && !m.Process.HasExited;

    /// <summary>Makes the segment with its hosts and boots the nodes; no cluster daemon runs yet.</summary>
    /// <param name="network">The addresses, or null for those of the example.</param>
    /// <param name="shared">
    /// A directory that all hosts see at the same path, even if it is under /etc, /var or /run.
    /// </param>
    public static LabWorld Create(
        string program, LabFiles files, int nodes = 2, LabNetwork? network = null, string? shared = null)
    {
        bool root = Environment.IsPrivilegedProcess;
        string scratch = Directory.CreateTempSubdirectory("buoy-lab-").FullName;
        List<string> command = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
        if (!root)
        {
            command.AddRange(["--user", "--map-root-user"]);
        }

        shared ??= scratch;
        command.AddRange(["sh", "-c", LabScripts.Init, "sh", program, scratch, shared]);
        var init = LabProcess.Start(command, redirectInput: true);
        string? ready = init.StandardOutput.ReadLine();
        if (ready != "ready")
        {
            string errors = init.StandardError.ReadToEnd();
            init.Dispose();
            Directory.Delete(scratch, recursive: true);
            throw new LabException("cannot make namespaces"
                + (root ? "" : " (not root; does the kernel allow unprivileged user namespaces?)") + ": " + errors);
        }

        var world = new LabWorld(
            program, scratch, shared, init, ChildOf(init.Id), !root, nodes, network ?? LabNetwork.Seed);
        try
        {
            world.Build(files);
            return world;
        }
        catch
        {
            world.Dispose();
            throw;
        }
    }

    /// <summary>Command prefix that enters a running node.</summary>
    public IReadOnlyList<string> NodePrefix(string node) => PrefixOf(_machines[node].Pid);

    private string[] PrefixOf(int pid) =>
        ["nsenter", .. _userNamespace ? ["-U", "--preserve-credentials"] : Array.Empty<string>(),
         "-t", pid.ToString(CultureInfo.InvariantCulture), "-m", "-u", "-i", "-n", "-p", "--"];

    /// <summary>
    /// Runs a command in a node. Returns a failure if the node is off, since fencing can cut its power at any moment.
    /// </summary>
    public LabResult InNode(string node, IEnumerable<string> command, string? input = null, int timeoutMs = 60_000)
    {
        if (_machines.TryGetValue(node, out var machine))
        {
            return LabProcess.Run([.. PrefixOf(machine.Pid), .. command], input, timeoutMs);
        }

        return new LabResult(1, "", $"{node} is off");
    }

    /// <summary>
    /// Signals a process by its PID inside the node. It uses the shell's built-in kill, because a minimal machine has
    /// no other.
    /// </summary>
    public LabResult Signal(string node, string signal, string pid) =>
        InNode(node, ["sh", "-c", "kill -\"$1\" \"$2\"", "sh", signal, pid]);

    /// <summary>
    /// Makes a node use another program for later commands, as after an upgrade. A running daemon is not affected.
    /// </summary>
    public void Install(string node, string program) => _programs[node] = program;

    /// <summary>Runs the program under test in a node: <c>buoy WORDS</c>.</summary>
    public LabResult Buoy(string node, string? input, params string[] words) =>
        InNode(node, [ProgramOf(node), .. words], input);

    private string ProgramOf(string node) => _programs.GetValueOrDefault(node, _program);

    /// <summary>Runs a command in another host (client, lan, kube-mast01 …).</summary>
    public LabResult InHost(string host, IEnumerable<string> command, int timeoutMs = 60_000) =>
        LabProcess.Run(HostPrefix(host).Concat(command), null, timeoutMs);

    /// <summary>
    /// Starts a long-running command in a host. The caller gets its streams, and is responsible for stopping it.
    /// </summary>
    public Process StartInHost(string host, IEnumerable<string> command)
    {
        var p = LabProcess.Start(HostPrefix(host).Concat(command), redirectInput: true);
        _started.Add(p);
        return p;
    }

    /// <summary>Boots a node that is down: same disk, fresh namespaces, link up.</summary>
    public void Boot(string node)
    {
        int n = NumberOf(node);
        Script(LabScripts.NodeNetwork, node, LanName, _net.Nic, $"p-n{n}", _net.Broadcast,
            $"{_net.Node(n)}/{_net.Bits}");
        var p = LabProcess.Start(
            InitPrefix().Concat(
            [
                "env", _userNamespace ? "LAB_ONE_USER=1" : "LAB_ONE_USER=", "ip", "netns", "exec", node, "unshare",
                "--mount", "--uts", "--ipc", "--pid",
                "--fork", "--kill-child", "--mount-proc", "sh", "-c", LabScripts.NodeInit, "sh", _program, _scratch,
                _shared, node,
            ]),
            redirectInput: true);
        if (p.StandardOutput.ReadLine() != "ready")
        {
            throw new LabException($"boot of {node} failed: {p.StandardError.ReadToEnd()}");
        }

        // nsenter -p forks: nsenter, then unshare (which ip became), then the node's process 1.
        int unshare = ChildOf(p.Id);
        _machines[node] = (p, ChildOf(unshare));
        AtBoot?.Invoke(node);
    }

    /// <summary>
    /// Starts the cluster daemon on a node; returns at once. Its output goes to /var/log/buoy.out of the node.
    /// </summary>
    public void StartDaemon(string node) => _daemonPids[node] =
        InNode(node, ["sh", "-c",
            "ulimit -Sn 1024; " + // as under systemd
            "BUOY_SPLICE=$3 BUOY_FENCE_AGENTS=$2 setsid \"$1\" cluster </dev/null >>/var/log/buoy.out 2>&1 & echo $!",
            "sh", ProgramOf(node), Scratch + "/sbin", IsSpliceOff ? "off" : ""])
        .Require("start of the cluster daemon").Output.Trim();

    /// <summary>Whether the daemon that <see cref="StartDaemon"/> started last on a node has not exited.</summary>
    public bool DaemonRuns(string node) =>
        _daemonPids.TryGetValue(node, out string? pid) && Signal(node, "0", pid).Status == 0;

    /// <summary>Whether daemons that start later have BUOY_SPLICE=off.</summary>
    public bool IsSpliceOff { get; set; } = Environment.GetEnvironmentVariable("BUOY_SPLICE") == "off";

    /// <summary>
    /// Simulates a machine's death. The link is cut before the processes are killed, so that the kernel cannot send FIN
    /// or RST.
    /// </summary>
    public void Crash(string node)
    {
        CutLink(node, down: true);
        var (process, pid) = _machines[node];
        if (!ProcessControl.Kill(pid, ProcessControl.SigKill))
        {
            throw new LabException($"{node}'s process {pid} cannot be killed");
        }

        // Not disposed: fencing crashes a node on one thread while another one asks whether it is up.
        process.WaitForExit();
        _machines.TryRemove(node, out _);
    }

    /// <summary>Takes a node's port on the bridge down or up.</summary>
    public void CutLink(string node, bool down) =>
        AtPort(node, "ip -n \"$1\" link set \"$2\" \"$3\"", down ? "down" : "up");

    /// <summary>Runs a script: $1 is the bridge's namespace, $2 the node's port on it, $3 the value.</summary>
    public void AtPort(string node, string script, string value) =>
        Script(script, LanName, $"p-n{NumberOf(node)}", value);

    /// <summary>
    /// Takes the link of API server 1, 2 or 3 down or up. While it is down, the server sends nothing, not even FIN or
    /// RST.
    /// </summary>
    public void CutServer(int number, bool down) =>
        InHost(LabNetwork.Servers[number - 1], ["ip", "link", "set", "eth0", down ? "down" : "up"])
            .Require("link of an API server");

    /// <summary>Running nodes whose interface holds the floating address.</summary>
    public IReadOnlyList<string> OwnerNodes() =>
        [.. Nodes.Where(n => IsUp(n) && LabProcess.Run([.. InitPrefix(), "ip", "-n", n, "-o", "addr", "show"]).Output
            .Contains($" {_net.Vip}/", StringComparison.Ordinal))];

    /// <summary>Starts API server 1, 2 or 3, and waits until it listens.</summary>
    public Process StartServer(int number)
    {
        var p = StartInHost(
            LabNetwork.Servers[number - 1],
            [_program, "lab", "apiserver", LabNetwork.Servers[number - 1], $"{_net.Server(number)}:{_net.Port}"]);
        if (p.StandardOutput.ReadLine() != "ready")
        {
            throw new LabException($"API server {number} does not start: {p.StandardError.ReadToEnd()}");
        }

        return p;
    }

    /// <summary>Stops all processes of the lab, and deletes its temporary directory.</summary>
    public void Dispose()
    {
        foreach (var p in _started)
        {
            if (!p.HasExited)
            {
                p.Kill(entireProcessTree: true);
            }

            p.Dispose();
        }

        _init.StandardInput.Close();
        if (!_init.WaitForExit(5000))
        {
            _init.Kill(entireProcessTree: true);
            _init.WaitForExit();
        }

        foreach (var (process, _) in _machines.Values)
        {
            process.WaitForExit(2000);
            process.Dispose();
        }

        _init.Dispose();
        Directory.Delete(_scratch, recursive: true);
    }

    private static int NumberOf(string node) => int.Parse(node.AsSpan(node.Length - 2), CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the only child of a process. Call it only after the child has printed something, so that it is known to
    /// exist.
    /// </summary>
    private static int ChildOf(int pid)
    {
        string children = File.ReadAllText($"/proc/{pid}/task/{pid}/children").Trim();
        if (!int.TryParse(children.Split(' ')[0], CultureInfo.InvariantCulture, out int child))
        {
            throw new LabException($"process {pid} has no child");
        }

        return child;
    }

    private void Build(LabFiles files)
    {
        WriteFiles(files);
        Script(LabScripts.Lan, LanName);
        int port = 0;
        void Host(string ns, string nic, params string[] addresses) => Script(
            LabScripts.Host,
            [LanName, ns, nic, ns.StartsWith("hapx", StringComparison.Ordinal) ? $"p-n{NumberOf(ns)}" : $"p-h{++port}",
                _net.Broadcast, .. addresses]);

        Host("client", "eth0", $"{_net.Client}/{_net.Bits}");
        Host("dns-01", "eth0", $"{_net.Dns}/{_net.Bits}");
        for (int i = 1; i <= 3; i++)
        {
            Host(LabNetwork.Servers[i - 1], "eth0", $"{_net.Server(i)}/{_net.Bits}");
        }

        var names = Enumerable.Range(1, 3).Select(i => $"{LabNetwork.Servers[i - 1]}={_net.Server(i)}");
        StartInHost("dns-01", [_program, "lab", "dns", $"{_net.Dns}:53", .. names]);
        foreach (string node in Nodes)
        {
            Host(node, _net.Nic);
            Boot(node);
        }
    }

    private void WriteFiles(LabFiles files)
    {
        string etc = Path.Combine(_scratch, "etc");
        Directory.CreateDirectory(Path.Combine(etc, "haproxy", "errors"));
        Directory.CreateDirectory(Path.Combine(etc, "corosync"));
        File.WriteAllText(Path.Combine(etc, "haproxy", "haproxy.cfg"), files.HaproxyCfg);
        File.WriteAllText(Path.Combine(etc, "corosync", "corosync.conf"), files.CorosyncConf);
        File.WriteAllBytes(Path.Combine(etc, "corosync", "authkey"), RandomNumberGenerator.GetBytes(256));
        File.WriteAllText(Path.Combine(etc, "hosts"), _net.Hosts(_nodes));
        File.WriteAllText(Path.Combine(etc, "resolv.conf"), $"nameserver {_net.Dns}\noptions timeout:1 attempts:1\n");
        foreach (var (code, text) in LabErrorPages.All)
        {
            File.WriteAllText(Path.Combine(etc, "haproxy", "errors", $"{code}.http"), text);
        }
    }

    private IEnumerable<string> InitPrefix() =>
        ["nsenter", .. _userNamespace ? ["-U", "--preserve-credentials"] : Array.Empty<string>(),
         "-t", _initPid.ToString(CultureInfo.InvariantCulture), "-m", "-n", "-p", "--"];

    private IEnumerable<string> HostPrefix(string host) => [.. InitPrefix(), "ip", "netns", "exec", host];

    private void Script(string script, params string[] arguments) =>
        LabProcess.Run([.. InitPrefix(), "sh", "-c", script, "sh", .. arguments]).Require(script.Split('\n')[0]);
}
