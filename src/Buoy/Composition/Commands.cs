using Buoy.Balancer.Host;
using Buoy.Install;
using Buoy.Lab;
using Buoy.Linux;
using Buoy.Scheduler;
using Buoy.Shell;
using Buoy.Shell.Language;
using Buoy.Shell.Tools;

namespace Buoy.Composition;

/// <summary>
/// What the program can act as. A command is the first word, or the name the program was started under: <c>buoy crm
/// status</c> and a link <c>crm</c> to the program do the same.
/// </summary>
internal static class Commands
{
    /// <summary>
    /// Runs the command that the arguments or the program's own name select, and returns its exit status.
    /// </summary>
    public static int Run(string[] args)
    {
        try
        {
            return Select(args);
        }
        catch (Exception e) when (e.GetBaseException() is ThreadShortageException or InputRefusedException)
        {
            Console.Error.WriteLine($"buoy: {e.GetBaseException().Message}");
            return 1;
        }
    }

    private static int Select(string[] args)
    {
        string first = FirstArgument();
        string name = Path.GetFileName(first);
        if (Names.Contains(name))
        {
            return RunNamed(name, args, [first]);
        }

        return args switch
        {
            [] or ["--help" or "-h"] => HelpCommand.List(),
            ["--version" or "-v" or "version"] => Version(),
            [var word, .. var rest] => RunNamed(word, rest, [first, word]),
        };
    }

    /// <summary>
    /// Returns the original argv[0], such as the name of a link. The .NET runtime may report its own file instead.
    /// </summary>
    private static string FirstArgument()
    {
        try
        {
            return File.ReadAllText("/proc/self/cmdline").Split('\0')[0];
        }
        catch (IOException)
        {
            return Environment.GetCommandLineArgs()[0];
        }
    }

    /// <summary>
    /// The names of the programs that Buoy can act as, for the links that <c>buoy install</c> creates.
    /// </summary>
    public static IReadOnlyList<string> Names { get; } = ["haproxy", .. Tools().Keys.Order(StringComparer.Ordinal)];

    /// <summary>Runs a subcommand or a tool with its arguments.</summary>
    /// <param name="prefix">The arguments that selected it, for a program that starts itself again.</param>
    public static int RunNamed(string name, string[] args, string[] prefix)
    {
        switch (name)
        {
            case "balancer" or "haproxy":
                if (BalancerHandle.Replaces(args))
                {
                    return BalancerHandle.Start();
                }

                return BalancerProgram.Run(args, new BalancerParts(), prefix);
            case Agents.Balancer.BalancerUnit.Command:
                return BalancerHandle.Run(args);
            case "corosync-qnetd-tool":
                return Witness.QnetdTools.Server(args);
            case "corosync-qdevice-tool":
                return Witness.QnetdTools.Device(args);
            case "heartbeat":
                return Membership.Heartbeat.HeartbeatProcess.Run(args);
            case Web.OverviewPublisher.Subcommand:
                return Web.OverviewPublisher.Write();
            case DrainCommand.KeeperSubcommand:
                return Agents.DrainKeeper.Run(args);
            case DrainScope.Subcommand:
                return DrainScope.Run();
            case Drill.DrillConstraint.CleanerSubcommand:
                return Drill.DrillConstraint.Clean();
            case CandidateProgram.Subcommand:
                return CandidateProgram.Run(args);
            case Trials.TrialProcess.Subcommand when Console.IsInputRedirected:
                return Trials.TrialProcess.Serve();
            case "complete":
                return CompleteCommand.Run(args);
            case "lab":
                return LabRoles.Run(args);
            default:
                if (CommandTree.Has(name))
                {
                    return CommandTree.Run([name, .. args], Console.Out, Console.Error);
                }

                if (Tools().TryGetValue(name, out var tool))
                {
                    return tool(args, Console.In, Console.Out, Console.Error);
                }

                return Unknown(name);
        }
    }

    public static int Unknown(string name)
    {
        Console.Error.WriteLine($"buoy: unknown command '{name}'. 'buoy help' lists the commands.");
        var parents = CommandTree.Root().Subcommands.Where(c => c.Subcommands.Any(inner => inner.Name == name));
        if (parents.Select(c => $"{c.Name} {name}").ToList() is [_, ..] meant)
        {
            Console.Error.WriteLine($"buoy: did you mean {string.Join(" or ", meant)}?");
        }
        else if (NameSuggestions.DidYouMean(
            name, CommandTree.All.Select(static e => e.Name).Concat(Names)) is { } query)
        {
            Console.Error.WriteLine($"buoy: {query}");
        }

        return Control.ControlStatus.Usage;
    }

    private static IReadOnlyDictionary<string, ToolMain> Tools() => ToolTable.Create(new ShellServices
    {
        Simulate = Simulate, EnrolAtWitness = Witness.WitnessEnrolment.Ask, CheckCorosyncConf = CheckCorosyncConf,
        SetUp = static (word, args) => RunNamed(word, args, []), ReserveLease = Witness.LeaseEnrolment.Reserve,
    });

    private static string? CheckCorosyncConf(string text, string path)
    {
        try
        {
            Membership.Configuration.CorosyncConfig.Parse(text, path);
            return null;
        }
        catch (Membership.Configuration.CorosyncConfigException e)
        {
            return e.Message;
        }
    }

    /// <summary>crm_simulate: files from disk, the live CIB (-L) from the daemon, or from what CIB_file or CIB_shadow
    /// names instead.</summary>
    private static int Simulate(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        CollectLate();
        return CrmSimulate.Run(args, DateTimeOffset.Now, PosixRegex.Match, OpenCib, File.WriteAllText, output.Write);
    }

    /// <summary>Postpones garbage collection, for a short-lived command that keeps most of what it allocates.</summary>
    public static void CollectLate()
    {
        // Only the memory that is really used costs anything. The budget is enough for 10 000 resources, if the machine
        // has that much to spare.
        long budget = Math.Clamp(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4, 200 << 20, 512 << 20);
        if (System.Runtime.GCSettings.LatencyMode != System.Runtime.GCLatencyMode.NoGCRegion
            && GC.TryStartNoGCRegion(budget))
        {
            Linux.ProcessMemory.GrowInHugePages((nuint)budget);
        }
    }

    public static TextReader OpenCib(string file) => file switch
    {
        "" => new StringReader(new ShellServices().CibFile is { } path
            ? Cib.CibFile.ReadText(path, InputFile.OpenRead) : LiveCib()),
        "-" => Console.In,
        _ => Cib.CibFile.OpenText(file, InputFile.OpenRead),
    };

    private static string LiveCib()
    {
        using var client = Control.ControlClient.TryConnect()
            ?? throw new IOException("not connected to the cluster. " + Control.ControlClient.Absence());
        return client.Call(Control.ControlCommand.CibQuery).Output;
    }

    /// <summary>The program's version, as 1.2.3.</summary>
    public static string VersionText => typeof(Commands).Assembly.GetName().Version?.ToString(3) ?? "";

    private static int Version()
    {
        Console.WriteLine($"buoy {VersionText}");
        return 0;
    }
}
