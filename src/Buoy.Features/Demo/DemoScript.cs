using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Buoy.Features.Demo.Lab;
using Buoy.Linux.Processes;
using Spectre.Console;

namespace Buoy.Features.Demo;

/// <summary>The scenario that <c>buoy demo</c> runs.</summary>
internal sealed class DemoScript : IDisposable
{
    private const int Width = 100;

    /// <summary>
    /// Generous, because a step that takes a second on an idle machine may take a minute on one that is running a
    /// build.
    /// </summary>
    private const int TimeoutMs = 120_000;

    /// <summary>Real clients wait long enough to repeat a lost SYN: after 1, 3 and 7 s.</summary>
    private const int RequestTimeoutMs = 8000;
    private readonly DemoOptions _options;
    private readonly IAnsiConsole _console;
    private readonly string _program;
    private readonly List<DemoOutcome> _outcomes = [];
    private readonly CancellationTokenSource _cancel = new();
    private LabWorld? _world;
    private LabObserver? _client;
    private Process?[] _servers = [];

    public DemoScript(DemoOptions options)
    {
        _options = options;
        _program = Environment.ProcessPath ?? throw new LabException("the program's own path is unknown");
        if (options.Json)
        {
            _console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(TextWriter.Null) });
        }
        else
        {
            _console = AnsiConsole.Console;
        }

        _console.Profile.Width = Console.IsOutputRedirected ? Width : Math.Min(Width, _console.Profile.Width);
    }

    private LabWorld World => _world ?? throw new LabException("the lab is not up");

    /// <summary>
    /// Root in a user namespace may not load BPF programs. Only the initial namespace maps all 2^32 - 1 users.
    /// </summary>
    private static bool ProcessMayLoadBpf => Environment.IsPrivilegedProcess
        && ProcSelf.Read("uid_map")?.Contains($"{uint.MaxValue}", StringComparison.Ordinal) != false;

    private LabObserver Client => _client ?? throw new LabException("the client does not run");

    /// <summary>Runs the scenario. Returns 0 if the service recovered from every event.</summary>
    public int Run()
    {
        Console.CancelKeyPress += (_, e) =>
        {
            e.Cancel = true;
            _cancel.Cancel();
        };
        using var term = System.Runtime.InteropServices.PosixSignalRegistration.Create(
            System.Runtime.InteropServices.PosixSignal.SIGTERM, c =>
            {
                c.Cancel = true;
                _cancel.Cancel();
            });
        try
        {
            Build();
            Start();
            foreach (var step in Steps())
            {
                _cancel.Token.ThrowIfCancellationRequested();
                RunStep(step);
            }

            Report();
            if (_options.Keep)
            {
                Keep();
            }

            return _outcomes.TrueForAll(o => o.Recovered) ? 0 : 1;
        }
        catch (OperationCanceledException)
        {
            Print("[yellow]interrupted; cleaning up[/]");
            return 130;
        }
        catch (LabException e)
        {
            Console.Error.WriteLine($"buoy demo: {e.Message}");
            ShowLogs();
            return 1;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _client?.Dispose();
        _world?.Dispose();
        _cancel.Dispose();
    }

    private void Build()
    {
        Print("[bold]Buoy demo[/]: two nodes, three API servers, a DNS server and a client, in network namespaces");
        if (_options.IsRouted && (_options.Files is not null || !File.Exists(Setup.BirdFile.Program)))
        {
            throw new LabException(
                _options.Files is null ? Setup.BirdFile.Missing : "--routed and --files exclude each other");
        }

        _world = LabWorld.Create(_program, Files(), network: _options.IsRouted ? LabRouter.Network : null);
        if (_options.IsRouted)
        {
            LabRouter.Build(World);
            Print("  each node has a network of its own behind a router, and BIRD announces the floating IP");
        }

        _servers = [.. Enumerable.Range(1, 3).Select(World.StartServer)];
        Print($"  segment {World.Network.Prefix}.0/{World.Network.Bits}, nodes {string.Join(", ", World.Nodes)}, "
            + $"floating IP {World.Network.Vip}");
    }

    private LabFiles Files()
    {
        if (_options.Files is { } directory)
        {
            return LabFiles.Read(directory);
        }

        if (_options.IsRouted)
        {
            return LabRouter.Files(ExampleFiles.Load());
        }

        return ExampleFiles.Load();
    }

    private void Start()
    {
        _client = new LabObserver(World, _program, _options.Streams, RequestTimeoutMs);
        var clock = Stopwatch.StartNew();
        foreach (string node in World.Nodes)
        {
            World.StartDaemon(node);
        }

        Print("  started [bold]buoy cluster[/] on both nodes; piping cluster.crm into [bold]buoy crm configure[/]");
        if (!Until(() => World.Nodes.All(DaemonResponds)))
        {
            throw new LabException("the cluster daemon does not respond");
        }

        var configured = World.Buoy(World.Nodes[0], Files().ClusterCrm, "crm", "configure");
        foreach (string line in (configured.Output + configured.Errors)
            .Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            Print("    " + Markup.Escape(line));
        }

        configured.Require("crm configure");
        if (!Client.WaitUp(TimeoutMs))
        {
            _cancel.Token.ThrowIfCancellationRequested();
            throw new LabException($"the service does not respond at {World.Network.Vip}:{World.Network.Port} within "
                + $"{TimeoutMs / 1000} s");
        }

        Print(string.Create(CultureInfo.InvariantCulture, $"  first response through the floating IP "
            + $"{clock.ElapsedMilliseconds} ms after the first daemon was started"));

        // One node serves alone when the other one is late.
        if (!WaitBothOnline())
        {
            _cancel.Token.ThrowIfCancellationRequested();
            throw new LabException("the nodes do not find each other");
        }

        Idle();
        Settle();
        ShowStatus(World.Nodes[0]);
        ShowStats();
        Client.EndInterval("start-up");
    }

    private bool DaemonResponds(string node)
    {
        RequireDaemon(node);
        return World.Buoy(node, null, "crm_mon", "-1").Status == 0;
    }

    /// <summary>Throws if the node's daemon has exited. Nothing restarts it, so waiting would be useless.</summary>
    private void RequireDaemon(string node)
    {
        if (!World.DaemonRuns(node))
        {
            // Ctrl-C also kills the command that checks for the daemon.
            _cancel.Token.ThrowIfCancellationRequested();
            throw new LabException($"the cluster daemon of {node} has exited:\n"
                + World.InNode(node, ["tail", "-n", "5", "/var/log/buoy.out"]).Output.TrimEnd());
        }
    }

    private IEnumerable<DemoStep> Steps()
    {
        yield return new DemoStep("quiet", "no fault, for comparison", Settle, () => true);
        yield return new DemoStep(
            "API server stops", "kube-mast02 is killed; health checks take it out",
            () => KillServer(2), () => WaitServer("kube-mast02", "DOWN")) { EndsServer = true };
        yield return new DemoStep(
            "API server returns", "kube-mast02 comes back; health checks take it in again",
            () => _servers[1] = World.StartServer(2), () => WaitServer("kube-mast02", "UP"));
        yield return new DemoStep(
            "API server vanishes", "kube-mast03's link is cut: it does not even refuse connections",
            () => World.CutServer(3, down: true), () => WaitServer("kube-mast03", "DOWN")) { EndsServer = true };
        yield return new DemoStep(
            "API server is back", "kube-mast03's link is restored",
            RestoreServer, () => WaitServer("kube-mast03", "UP"));
        yield return new DemoStep("balancer killed", "SIGKILL to the active node's balancer", KillBalancer, Replaced);
        yield return new DemoStep("node crash", "the active node's link is cut and all its processes are killed",
            CrashActive, TakenOver);
        yield return new DemoStep("node returns", "the crashed node boots and joins again", BootCrashed,
            WaitBothOnline);
        yield return new DemoStep("standby", "planned move: crm node standby of the active node",
            () => Planned("standby"), Moved);
        yield return new DemoStep("online", "crm node online: it may be used again, nothing moves",
            () => Planned("online"), WaitBothOnline);
    }

    private readonly ProcessorUse _processors = new();
    private bool _starved;
    private string? _affectedNode;
    private string _killedPid = "";

    private void RunStep(DemoStep step)
    {
        Print($"[bold]{Markup.Escape(step.Name)}[/]: {Markup.Escape(step.What)}");
        step.Act();
        bool recovered = step.Until() && Client.WaitUp(TimeoutMs);
        Settle();
        _cancel.Token.ThrowIfCancellationRequested();
        int busy = _processors.Take();
        _starved |= busy >= ProcessorUse.Starved;
        var seen = Client.EndInterval(step.Name);
        _outcomes.Add(new DemoOutcome(step.Name, recovered, seen, step.EndsServer));
        string outage = string.Create(CultureInfo.InvariantCulture,
            $"outage {seen.OutageMs:0} ms, {seen.Failed} of {seen.Requests} requests failed");
        Print($"  {(recovered ? "[green]recovered[/]" : "[red]not recovered[/]")}, {outage}, {seen.LongEnded} of "
            + $"{_options.Streams} streams ended");
        if (seen.Delayed > 0)
        {
            Print(string.Create(CultureInfo.InvariantCulture,
                $"  {seen.Delayed} delayed but served, the slowest after {seen.LongestMs:0} ms"));
        }

        if (busy >= ProcessorUse.Starved)
        {
            Print($"  [yellow]this machine's CPUs were {busy} % busy, which may have caused failures and delays[/]");
        }

        if (step.Name is "node crash" or "standby")
        {
            ShowStatus(World.Nodes.First(World.IsUp));
            if (_options.IsRouted)
            {
                Print(
                    $"[grey]router# birdc show route[/]\n{Markup.Escape(LabRouter.Routes(World).Replace('\t', ' '))}");
            }
        }
    }

    /// <summary>Waits two seconds, so that the client sees any late effects of an event.</summary>
    private void Settle() => _cancel.Token.WaitHandle.WaitOne(2000);

    private void Idle()
    {
        foreach (string node in World.Nodes.Where(World.IsUp))
        {
            World.Buoy(node, null, "crm_resource", "--wait");
            return;
        }
    }

    private string Active() => World.OwnerNodes().FirstOrDefault()
        ?? throw new LabException("no node holds the floating IP");

    private void KillServer(int number)
    {
        var p = _servers[number - 1] ?? throw new LabException($"kube-mast{number:00} does not run");
        p.Kill(entireProcessTree: true);
        p.WaitForExit();
    }

    private void RestoreServer()
    {
        World.CutServer(3, down: false);
        if (_options.IsRouted)
        {
            LabRouter.Connect(World, LabNetwork.Servers[2]);
        }
    }

    private void KillBalancer()
    {
        _affectedNode = Active();
        _killedPid = BalancerPid() ?? throw new LabException("the balancer has no pid file");
        World.Signal(_affectedNode, "9", _killedPid).Require("kill of the balancer");
    }

    private string? BalancerPid()
    {
        if (World.OwnerNodes() is [var node, ..]
            && World.InNode(node, ["cat", "/run/haproxy.pid"]) is { Status: 0 } read)
        {
            return read.Output.Trim();
        }

        return null;
    }

    private void CrashActive()
    {
        _affectedNode = Active();
        World.Crash(_affectedNode);
    }

    private void BootCrashed()
    {
        string node = _affectedNode ?? throw new LabException("no node crashed");
        World.Boot(node);
        World.StartDaemon(node);
    }

    private void Planned(string what)
    {
        if (what == "standby")
        {
            _affectedNode = Active();
        }

        string node = _affectedNode ?? Active();
        World.Buoy(node, null, "crm", "node", what, node).Require($"crm node {what}");
    }

    /// <summary>
    /// Waits for a new balancer process. The client cannot detect that, because it notices nothing if all goes well.
    /// </summary>
    private bool Replaced() => Until(() => BalancerPid() is { } pid && pid != _killedPid);

    /// <summary>
    /// Waits until the cluster shows the crashed node as offline. The other node serves clients long before that.
    /// </summary>
    private bool TakenOver() => Until(() => World.Buoy(
        World.Nodes.First(World.IsUp), null, "crm_mon", "-1").Output
        .Contains($"OFFLINE: [ {_affectedNode} ]", StringComparison.Ordinal));

    private bool Moved() => Until(() => World.OwnerNodes() is [var owner] && owner != _affectedNode)
        && Client.WaitUp(TimeoutMs);

    private bool WaitBothOnline() => Until(() =>
    {
        foreach (string node in World.Nodes)
        {
            RequireDaemon(node);
        }

        string text = World.Buoy(World.Nodes.First(World.IsUp), null, "crm", "status").Output;
        return World.Nodes.All(n => text.Contains(n, StringComparison.Ordinal))
            && !(_options.IsRouted && text.Contains("Not Ready", StringComparison.Ordinal))
            && text.Contains("Online: [ " + string.Join(' ', World.Nodes) + " ]", StringComparison.Ordinal);
    });

    private bool WaitServer(string server, string state) => Until(() =>
        Stats().Any(row => row.Length > 17 && row[1] == server && row[17].StartsWith(state, StringComparison.Ordinal)));

    private bool Until(Func<bool> condition)
    {
        var clock = Stopwatch.StartNew();
        while (!condition())
        {
            if (clock.ElapsedMilliseconds > TimeoutMs || _cancel.Token.WaitHandle.WaitOne(100))
            {
                _cancel.Token.ThrowIfCancellationRequested();
                return false;
            }
        }

        return true;
    }

    private string[][] Stats()
    {
        string node = World.OwnerNodes().FirstOrDefault() ?? "";
        if (node.Length == 0)
        {
            return [];
        }

        string csv = World.InNode(node, [_program, "lab", "ask", "/run/haproxy/admin.sock", "show stat"]).Output;
        return [.. csv.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(l => l[0] != '#')
            .Select(l => l.Split(','))];
    }

    private void ShowStats()
    {
        var table = new Table().Border(TableBorder.Simple).Title("stats page (show stat)");
        table.AddColumns("proxy", "name", "status", "sessions", "bytes in", "bytes out", "check");
        foreach (string[] row in Stats())
        {
            table.AddRow(Markup.Escape(row[0]), Markup.Escape(row[1]), row[17], row[7], row[8], row[9], row.Length > 36
                ? row[36] : "");
        }

        _console.Write(table);
    }

    private void ShowStatus(string node)
    {
        Print($"[grey]{node}# buoy status[/]");
        _console.Write(new Padder(new Text(World.Buoy(node, null, "status").Output.TrimEnd()), new(4, 0, 0, 0)));
    }

    private void ShowLogs()
    {
        if (_options.Json || _world is null)
        {
            return;
        }

        foreach (string node in World.Nodes.Where(World.IsUp))
        {
            Console.Error.WriteLine($"--- last lines of {node}'s daemon");
            Console.Error.WriteLine(
                World.InNode(node, ["sh", "-c", "tail -n 25 /var/log/corosync/corosync.log /var/log/buoy.out"]).Output);
        }
    }

    private void Report()
    {
        if (_options.Json)
        {
            Console.Out.WriteLine(
                JsonSerializer.Serialize([.. _outcomes.Select(o => o.Seen)], LabJson.Default.ListLabInterval));
            return;
        }

        if (!_options.Keep)
        {
            Print("To look around: [bold]buoy demo --keep[/]. With your own files: [bold]buoy demo --files DIR[/].");
        }

        if (_starved)
        {
            Print("[yellow]This machine's CPUs were busy. For reliable figures, repeat the demo on an idle one.[/]");
        }

        _console.Write(DemoSummary.Table(_outcomes));
        Print($"[bold]{Markup.Escape(DemoSummary.Sentences(_outcomes))}[/]");
        if (!ProcessMayLoadBpf)
        {
            Print(
                "Without root the nodes cannot load BPF programs, so streams end when their balancer or node crashes.");
            Print("With root, connection protection keeps them open: [bold]sudo ./buoy demo[/].");
        }
    }

    private void Keep()
    {
        string path = Path.Combine(Path.GetTempPath(), $"buoy-stats-{Environment.ProcessId}.sock");
        var relay = World.StartInHost("client",
            [_program, "lab", "relay", "unix:" + path, $"tcp:{World.Network.Vip}:32700"]);
        if (relay.StandardOutput.ReadLine() != "ready")
        {
            throw new LabException($"cannot forward the stats page: {relay.StandardError.ReadToEnd()}");
        }

        var local = FreeEndPoint(32700);
        var serve = LabRelay.Serve(LabRelay.Listen(local), new UnixDomainSocketEndPoint(path), _cancel.Token);
        Print($"stats page: [bold]http://{local}/[/] (admin, admin)");
        foreach (string node in World.Nodes.Where(World.IsUp))
        {
            // This bypasses the console's line wrapping, because the command is meant to be copied.
            _console.Profile.Out.Writer.WriteLine(
                $"{node}:\n  {string.Join(' ', World.NodePrefix(node))} \\\n    {_program} status");
        }

        Print("Ctrl-C stops the demo");
        serve.GetAwaiter().GetResult();
        File.Delete(path);
    }

    private static IPEndPoint FreeEndPoint(int wanted)
    {
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(new IPEndPoint(IPAddress.Loopback, wanted));
        }
        catch (SocketException)
        {
            // The port is in use, perhaps by a real balancer. Any other will do, since it is printed.
            probe.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        }

        return (IPEndPoint)probe.LocalEndPoint!;
    }

    private void Print(string markup) => _console.MarkupLine(markup);
}
