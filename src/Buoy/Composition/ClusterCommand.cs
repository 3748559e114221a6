using System.CommandLine;
using System.Security.Cryptography;
using System.Text;
using Buoy.Agents;
using Buoy.Agents.Balancer;
using Buoy.Cluster.Controller;
using Buoy.Cluster.Host;
using Buoy.Cluster.Logging;
using Buoy.Control;
using Buoy.Features.Backups;
using Buoy.Features.Check;
using Buoy.Features.Draining;
using Buoy.Features.Evidence;
using Buoy.Features.Floor;
using Buoy.Features.Kubernetes;
using Buoy.Features.Web;
using Buoy.Features.Witness;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Membership.Configuration;
using Buoy.Membership.Host;
using Buoy.Membership.Services;
using Microsoft.Extensions.Logging;

namespace Buoy.Composition;

/// <summary><c>buoy cluster</c>: puts ring, scheduler, executor and controller together and runs them.</summary>
internal static class ClusterCommand
{
    /// <summary>Directories that are searched for fence agents before /usr/sbin, separated by colons.</summary>
    private static readonly string FenceDirectories = Environment.GetEnvironmentVariable("BUOY_FENCE_AGENTS") ?? "";

    /// <summary>
    /// Directories where <c>buoy apply</c> may write besides that of haproxy.cfg, separated by colons.
    /// </summary>
    private static readonly string ApplyDirectories = Environment.GetEnvironmentVariable("BUOY_APPLY_DIRS") ?? "";

    /// <summary>
    /// The command runs the daemon. It exits with 0 after an orderly stop, and with 1 if it cannot start.
    /// </summary>
    public static Command Create()
    {
        var config = new Option<string>("--config", "-c") { Description = "path of corosync.conf",
            DefaultValueFactory = _ => CorosyncConfig.DefaultPath, HelpName = "FILE" };
        var authkey = new Option<string?>(
            "--authkey") { Description = "key file (default: totem.keyfile, else /etc/corosync/authkey)",
            HelpName = "FILE" };
        var engine = new Option<string>("--engine")
        {
            Description = "membership layer: the built-in ring, or this node's corosync",
            DefaultValueFactory = _ => "ring", HelpName = "ring|corosync",
        };
        engine.AcceptOnlyFromAmong("ring", "corosync");
        var test = new Option<bool>("--test",
            "-t") { Description = "check the configuration, report errors and exit" };
        var root = new Command("cluster", "Runs the cluster daemon in the foreground: membership, quorum, resources.")
        {
            config, authkey, engine, test,
        };
        root.SetAction(parsed => Start(parsed.GetValue(config)!, parsed.GetValue(authkey),
            parsed.GetValue(test), parsed.GetValue(engine) == "corosync"));
        return root;
    }

    private static void Notify(ILogger logger)
    {
        if (SystemdNotifier.Send("READY=1\n") is { } problem)
        {
            RingLog.Line(logger, LogLevel.Warning, problem);
        }
    }

    /// <summary>Runs the daemon on the files that a pod has written.</summary>
    /// <param name="ready">Called on the daemon's thread, once it accepts commands.</param>
    public static int StartInPod(Action<DaemonCall> ready) =>
        Start(NodeFiles.Corosync, null, test: false, onCorosync: false, ready);

    private static int Start(
        string path, string? authkey, bool test, bool onCorosync, Action<DaemonCall>? ready = null)
    {
        CorosyncConfig config;
        try
        {
            config = CorosyncConfig.Load(path);
        }
        catch (CorosyncConfigException e) when (onCorosync && !test)
        {
            // The file is the running corosync's, which understands it; we only take its logging section.
            Console.Error.WriteLine(
                $"buoy cluster: {e.Message} (left to Corosync; Buoy logs to standard error)");
            config = CorosyncConfig.Parse(CorosyncParts.MinimalConfig, path);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return Fail($"{path}: no such file. It names the cluster and its network, see corosync.conf(5); "
                + "buoy init writes one for a new cluster, and buoy join gets that of an existing one");
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException or UnauthorizedAccessException)
        {
            return Fail(e.Message);
        }

        if (!onCorosync && config.Refusal is { } refusal)
        {
            return Fail(refusal);
        }

        if (test)
        {
            foreach (string warning in config.Warnings)
            {
                Console.Error.WriteLine("warning: " + warning);
            }

            return 0;
        }

        if (SystemRequirements.Missing() is { } missing)
        {
            return Fail(missing);
        }

        if (OlderRelease.OnThisNode() is { } outdated)
        {
            return Fail(outdated);
        }

        DescriptorBudget.Raise();
        using var log = new DaemonLog(config.Logging);
        var lines = new LineLogger(log.Write, config.Logging.Debug ? LogLevel.Debug : LogLevel.Information);
        using var logger = new RepeatLimiter(lines);
        string? fatal = null;
        var addresses = new Network.Floating.AddressNode();
        using var network = new Network.NetworkStack();
        var splice = new SpliceContext { IsOff = IsSpliceOff(logger) };
        var balancers = new BalancerContext
        {
            QuicKey = QuicKey(config, authkey), Served = ServedTrees.In(Path.GetFullPath(ThisProgram.StateDirectory)),
        };
        var features = new DaemonFeatures(splice, balancers,
            Writable: [Path.GetFullPath(path), .. ApplyDirectories.Split(':').Where(Path.IsPathRooted)],
            InspectMachine: ControlPaths.IsPod
                ? static () => null
                : new MachineInspector(BuiltInRingConfigPath(), authkey).Inspect);
        OverviewPublisher? overview = null;
        try
        {
            int code = ClusterDaemon.Run(
                new ClusterDaemonOptions
                {
                    Logger = logger,
                    StateDirectory = Path.Combine(ThisProgram.StateDirectory, "cib"),
                    Reloaded = log.Open,
                    Ready = (_ => Notify(logger)) + ready,
                    Starting = loop =>
                    {
                        CountRepeats(loop, logger);
                        overview = new OverviewPublisher(loop, text => RingLog.Overview(logger, text));
                        overview.Open();
                    },
                    Addresses = addresses,
                    Parts = features.Create,
                    LinkToWitness = WitnessLinks.Open,
                    RunDirectoryMade = () =>
                    {
                        _ = ToolLinks.Install(logger);
                        overview?.Open();
                    },
                    Priority = config.Scheduling,
                    Watchdog = NamedWatchdog(),
                    Panic = static () => File.WriteAllText("/proc/sysrq-trigger", "b"),
                    ConfigurationKeys = () => KeysOf(path, config),
                },
                loop => onCorosync ? CorosyncParts.Engine(loop, logger) : RingEngine.Create(loop, new RingOptions
                {
                    Interfaces = network.View.Interfaces,
                    ConfigPath = path,
                    Config = config,
                    AuthkeyPath = authkey,

                    // A pod's key comes from its secret.
                    NextKeyPath = Pod.GetsFilesAtStart
                        ? null : Path.Combine(ThisProgram.StateDirectory, NodeFiles.NextKey),
                    StateDirectory = ThisProgram.OwnStateDirectory ?? "/var/lib/corosync",
                    Device = (ring, device) => new QdeviceHost(loop, ring, device, LogRing),
                    Describe = () => Encoding.UTF8.GetBytes(NodeDescription.OfThisNode(path)),
                    HeartbeatCommand = [CurrentProgram.Path, "heartbeat"],
                    Log = LogRing,
                    Fatal = why =>
                    {
                        fatal = why;
                        loop.Stop();
                    },
                }),
                loop => new AgentExecutor(loop, new AgentExecutorOptions
                {
                    ToolDirectory = ToolLinks.Install(logger),
                    StateDirectory = ControlPaths.RunDirectory,
                    FenceDirectories = [.. FenceDirectories.Split(':', StringSplitOptions.RemoveEmptyEntries),
                        "/usr/sbin"],
                    BalancerCommand = [CurrentProgram.Path, "balancer"],
                    BalancerName = "haproxy",
                    KeeperCommand = [CurrentProgram.Path, DrainCommand.KeeperSubcommand],
                    BalancerPidFile = "/run/haproxy.pid",
                    Addresses = addresses,
                    Splice = splice,
                    Balancers = balancers,
                    Log = line => LogAgent(logger, line),
                    Relay = (resource, texts) => log.Relay(
                        $"{LineLogger.Prefix(LogLevel.Information, RingLog.AgentEvent)}{resource} balancer: ", texts),
                }),
                new ClusterScheduler());
            ContainerInit.AwaitDrains(text => RingLog.Stopping(logger, text));
            return fatal is null ? code : Fail(fatal);
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException or UnauthorizedAccessException
            or LinuxException
            or System.Net.Sockets.SocketException)
        {
            return Fail(e.Message);
        }

        string? BuiltInRingConfigPath() => onCorosync ? null : Path.GetFullPath(path);

        void LogRing(bool isWarning, string text) =>
            RingLog.Line(logger, isWarning ? LogLevel.Warning : LogLevel.Information, text);
    }

    /// <summary>
    /// Derives the QUIC key from the cluster's key, so that a balancer, which faces the clients, does not hold the
    /// cluster's key.
    /// </summary>
    private static string? QuicKey(CorosyncConfig config, string? authkey)
    {
        try
        {
            byte[] key;
            if (authkey is null && config is { Key: { } text, KeyFile: null })
            {
                key = Encoding.UTF8.GetBytes(text);
            }
            else
            {
                key = InputFile.ReadBytes(authkey ?? config.KeyFile ?? NodeFiles.Key);
            }

            return Convert.ToHexString(HKDF.DeriveKey(HashAlgorithmName.SHA256, key, 32, info: [.. "buoy quic"u8]));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A ring that needs the key reports that itself.
            return null;
        }
    }

    private static void LogAgent(ILogger logger, AgentLogLine line) => RingLog.Agent(
        logger, line.IsError ? LogLevel.Warning : LogLevel.Information, line.ResourceId, line.Task, line.Text);

    private static void CountRepeats(EventLoop loop, RepeatLimiter logger)
    {
        logger.EndPeriod();
        loop.ScheduleAligned(RepeatLimiter.PeriodMs, () => CountRepeats(loop, logger));
    }

    /// <summary>Reads BUOY_SPLICE. An invalid value, such as 0 or no, counts as off.</summary>
    private static bool IsSpliceOff(ILogger logger)
    {
        string value = Environment.GetEnvironmentVariable("BUOY_SPLICE") ?? "";
        bool isOff = value is not ("on" or "");
        if (value is not ("off" or ""))
        {
            RingLog.UnknownSplice(
                logger, value, isOff ? "protection is off here" : "it is ignored. Set the parameter protection=on");
        }

        return isOff;
    }

    /// <summary>
    /// Returns the watchdog that the environment names, or null. The variables are those of sbd: SBD_WATCHDOG_DEV, and
    /// SBD_WATCHDOG_TIMEOUT in seconds.
    /// </summary>
    private static Watchdog? NamedWatchdog()
    {
        if (Environment.GetEnvironmentVariable("SBD_WATCHDOG_DEV") is not { Length: > 0 } path || path == "/dev/null")
        {
            return null;
        }

        string seconds = Environment.GetEnvironmentVariable("SBD_WATCHDOG_TIMEOUT") is { Length: > 0 } s ? s : "5";
        if (!int.TryParse(seconds, out int timeout) || timeout <= 0)
        {
            throw new IOException($"SBD_WATCHDOG_TIMEOUT is '{seconds}', expected seconds");
        }

        return new Watchdog(File.Exists(path) ? timeout * 1000 : 0, () =>
        {
            var device = WatchdogDevice.Open(path, timeout);
            return new ArmedWatchdog(device.TimeoutMs, device.Feed, device.Dispose);
        });
    }

    /// <summary>Returns the cmap keys of the file's current content and of the settings that are in effect.</summary>
    private static IEnumerable<KeyValuePair<string, MapValue>> KeysOf(string path, CorosyncConfig config)
    {
        string text = "";
        try
        {
            text = InputFile.ReadText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The settings that are in effect can still be listed.
        }

        var keys = ConfigurationKeys.OfFile(text);
        return keys.Concat(ConfigurationKeys.OfParameters(config, keys));
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy cluster: {message}");
        // systemctl status shows it as long as the service is down, whatever else has been logged.
        _ = SystemdNotifier.Send($"STATUS={message.ReplaceLineEndings(" ")}\n");
        return 1;
    }
}

/// <summary>Lines of the ring and of agents in the daemon's log (event ids 900–909).</summary>
internal static partial class RingLog
{
    [LoggerMessage(EventId = 900, Message = "ring: {text}")]
    public static partial void Line(ILogger logger, LogLevel level, string text);

    public const int AgentEvent = 901;

    [LoggerMessage(EventId = AgentEvent, Message = "{resource} {task}: {text}")]
    public static partial void Agent(ILogger logger, LogLevel level, string resource, string task, string text);

    [LoggerMessage(902, LogLevel.Warning, "the statistics page cannot show the cluster's state: {text}")]
    public static partial void Overview(ILogger logger, string text);

    [LoggerMessage(903, LogLevel.Warning, "BUOY_SPLICE is '{value}', expected off, so {effect}")]
    public static partial void UnknownSplice(ILogger logger, string value, string effect);

    [LoggerMessage(904, LogLevel.Information, "before the container ends: {text}")]
    public static partial void Stopping(ILogger logger, string text);
}
