using Buoy.Features.Setup;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Scheduler;
using Buoy.Shell;
using Buoy.Shell.Tools;

namespace Buoy.Features.Floor;

/// <summary>crm and the tools of Pacemaker and Corosync, with the services that the shell cannot give them.</summary>
internal static class ToolSet
{
    public static IReadOnlyDictionary<string, ToolMain> All() => ToolTable.Create(new ShellServices
    {
        Simulate = Simulate, EnrolAtWitness = Witness.WitnessEnrolment.Ask, CheckCorosyncConf = CheckCorosyncConf,
        SetUp = SetUp, ReserveLease = Witness.LeaseEnrolment.Reserve,
    });

    /// <summary>Runs a tool as a step of a command, and returns its exit status.</summary>
    public static int Run(string name, params string[] arguments) =>
        All()[name](arguments, Console.In, Console.Out, Console.Error);

    /// <summary>Serves <c>crm cluster init</c> and <c>crm cluster join</c>.</summary>
    private static int SetUp(string word, string[] arguments) =>
        CommandRunner.Run(word == "init" ? InitCommand.Create() : JoinCommand.Create(), arguments);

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
            ProcessMemory.GrowInHugePages((nuint)budget);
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
}
