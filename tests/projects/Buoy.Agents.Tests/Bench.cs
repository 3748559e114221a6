using Buoy.Linux;

namespace Buoy.Agents.Tests;

/// <summary>An executor on a loop of its own with a folder for its agents; everything is removed at the end.</summary>
internal sealed class Bench : IDisposable
{
    /// <param name="heartbeatLimitMs">A balancer of shell lines waits for others to beat, so it is excused for long
    /// where its hanging is not what is tried.</param>
    public Bench(
        string? balancer = null, Network.Floating.AddressNode? guard = null, int heartbeatLimitMs = 60_000,
        int flapMs = 500, int keptMs = 10_000, bool hasTools = false, BalancerContext? balancers = null)
    {
        Folder = Directory.CreateTempSubdirectory("buoy-agents-").FullName;
        Directory.CreateDirectory(Path.Combine(Folder, "resource.d", "test"));
        Options = new AgentExecutorOptions
        {
            OcfRoot = Folder,
            FenceRetryMs = 0,
            FenceDirectories = [Path.Combine(Folder, "sbin")],
            StateDirectory = Path.Combine(Folder, "run"),
            AgentStateDirectory = Path.Combine(Folder, "state"),
            BalancerCommand = balancer is null ? ["/nowhere/balancer"]
                : ["/bin/sh", Script("balancer", Supervised + balancer), "balancer"],
            HeartbeatLimitMs = heartbeatLimitMs,
            FlapMs = flapMs,
            SystemdRunDirectory = Directory.CreateDirectory(Path.Combine(Folder, "systemd")).FullName,
            Log = Lines.Add,
            ToolDirectory = hasTools ? Folder : null,
            Addresses = guard,
            Balancers = balancers,
            DrainPollMs = keptMs,
        };
        Executor = new AgentExecutor(Loop, Options);
    }

    /// <summary>Defines "ready FILE", by which a balancer of shell lines lets daemons attach.</summary>
    private static string Supervised =>
        $"ready() {{ python3 -S '{SharedData.Repository}/tests/projects/Buoy.Agents.Tests/supervised.py' "
        + "$$ \"$1\" & }\n";

    public EventLoop Loop { get; } = new();

    public AgentExecutorOptions Options { get; }

    public AgentExecutor Executor { get; set; }

    public string Folder { get; }

    public List<AgentLogLine> Lines { get; } = [];

    public static AgentRequest Request(
        AgentName agent, string task, int timeoutMs = 60_000, long intervalMs = 0, string id = "r",
        params (string Name, string Value)[] attributes) =>
        new(agent, id, task, intervalMs, timeoutMs, 0,
            attributes.ToDictionary(static a => a.Name, static a => a.Value));

    /// <summary>Writes a script and returns its path.</summary>
    public string Script(string name, string text)
    {
        string path = Path.Combine(Folder, name);
        File.WriteAllText(path, "#!/bin/sh\n" + text + "\n");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        return path;
    }

    /// <summary>Installs a script agent of the provider test.</summary>
    public AgentName Agent(string type, string text)
    {
        Script($"resource.d/test/{type}", text);
        return new AgentName("ocf", "test", type);
    }

    /// <summary>Runs one operation beyond its time, with more time until it got as far as the file it writes.</summary>
    /// <param name="request">The operation for a time-out in ms.</param>
    public AgentResult RunOut(Func<int, AgentRequest> request, string file)
    {
        for (int timeout = 300; ; timeout *= 3)
        {
            AgentResult result = Run(request(timeout));
            if (new FileInfo(file) is { Exists: true, Length: > 0 } || timeout > 60_000)
            {
                return result;
            }
        }
    }

    /// <summary>Runs one operation to its end.</summary>
    public AgentResult Run(AgentRequest request)
    {
        AgentResult? result = null;
        Executor.Execute(request, r => result = r);
        Loop.Until(() => result is not null);
        return result!;
    }

    /// <param name="isAdopted">The daemon is restarted then, and probes.</param>
    public void StartBalancer((string, string) file, bool isAdopted)
    {
        Assert.Equal(0, Run(Request(AgentCatalog.Haproxy, "start", attributes: [file])).Rc);
        if (isAdopted)
        {
            Restart();
            Assert.Equal(0, Run(Request(AgentCatalog.Haproxy, "monitor", attributes: [file])).Rc);
        }
    }

    /// <summary>As a daemon that is restarted.</summary>
    public void Restart()
    {
        Executor.Dispose();
        Executor = new AgentExecutor(Loop, Options);
    }

    public void Dispose()
    {
        Executor.Dispose();
        Loop.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
