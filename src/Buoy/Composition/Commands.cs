using Buoy.Balancer.Host;
using Buoy.Features.Apply.Trials;
using Buoy.Features.Demo.Lab;
using Buoy.Features.Draining;
using Buoy.Features.Drill;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Features.Web;
using Buoy.Features.Witness;
using Buoy.Install;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Shell.Language;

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
    public static IReadOnlyList<string> Names { get; } =
        ["haproxy", .. AllTools.ByName().Keys.Order(StringComparer.Ordinal)];

    /// <summary>Runs a subcommand or a tool with its arguments.</summary>
    /// <param name="prefix">The arguments that selected it, for a program that starts itself again.</param>
    public static int RunNamed(string name, string[] args, string[] prefix)
    {
        switch (name)
        {
            case "balancer" or "haproxy":
                if (BalancerHandle.SkipsCheck(args))
                {
                    return 0;
                }

                if (BalancerHandle.Replaces(args))
                {
                    return BalancerHandle.Start();
                }

                return BalancerProgram.Run(args, new BalancerParts(), prefix);
            case Agents.Balancer.BalancerUnit.Command:
                return BalancerHandle.Run(args);
            case "corosync-qnetd-tool":
                return QnetdTools.Server(args);
            case "corosync-qdevice-tool":
                return QnetdTools.Device(args);
            case "heartbeat":
                return Membership.Heartbeat.HeartbeatProcess.Run(args);
            case OverviewPublisher.Subcommand:
                return OverviewPublisher.Write();
            case DrainCommand.KeeperSubcommand:
                return Agents.DrainKeeper.Run(args);
            case DrainScope.Subcommand:
                return DrainScope.Run();
            case DrillConstraint.CleanerSubcommand:
                return DrillConstraint.Clean();
            case CandidateProgram.Subcommand:
                return CandidateProgram.Run(args);
            case TrialProcess.Subcommand when Console.IsInputRedirected:
                return TrialProcess.Serve();
            case "complete":
                return CompleteCommand.Run(args);
            case "lab":
                return LabRoles.Run(args);
            default:
                if (CommandTree.Has(name))
                {
                    return CommandTree.Run([name, .. args], Console.Out, Console.Error);
                }

                if (AllTools.ByName().TryGetValue(name, out var tool))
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

    private static int Version()
    {
        Console.WriteLine($"buoy {ThisProgram.Version}");
        return 0;
    }
}
