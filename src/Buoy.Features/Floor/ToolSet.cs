using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Scheduler;
using Buoy.Shell;
using Buoy.Shell.Tools;

namespace Buoy.Features.Floor;

/// <summary>Runs crm and the tools of Pacemaker and Corosync, with services that the shell cannot give them.</summary>
internal static class ToolSet
{
    /// <summary>
    /// Runs a tool as a step of a command, and returns its exit status. A step cannot set up a node or a witness.
    /// </summary>
    public static int Run(string name, params string[] arguments)
    {
        var tools = ToolTable.Create(new ShellServices { Simulate = Simulate, CheckCorosyncConf = CheckCorosyncConf });
        return tools[name](arguments, Console.In, Console.Out, Console.Error);
    }

    public static string? CheckCorosyncConf(string text, string path)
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
    public static int Simulate(string[] args, TextReader input, TextWriter output, TextWriter error)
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
