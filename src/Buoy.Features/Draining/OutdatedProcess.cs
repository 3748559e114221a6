using System.ComponentModel;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;

namespace Buoy.Features.Draining;

/// <summary>A process on this machine whose release is too old to run beside this program.</summary>
/// <param name="Role">What it is, such as "balancer".</param>
internal sealed record OutdatedProcess(int Pid, string Role, string Release)
{
    private const int TimeoutMs = 10_000;

    public string Description => $"the {Role} with process id {Pid} runs Buoy {Release}";

    /// <summary>Returns the balancers and drain keepers that a daemon has started, and that may outlive it.</summary>
    public static List<OutdatedProcess> Leftovers()
    {
        var keepers = Listed("drain-*.pid", DrainCommand.KeeperSubcommand);
        string[] lists = ["balancer-*.workers", "balancer-*.kept", "balancer-*.standby"];
        var balancers = lists.SelectMany(static list => Listed(list, "-db")).Distinct();
        var found = keepers.Select(static pid => Of(pid, "drain keeper"))
            .Concat(balancers.Select(static pid => Of(pid, "balancer")));
        return [.. found.OfType<OutdatedProcess>()];
    }

    /// <summary>Returns why no daemon may start beside the <see cref="Leftovers"/>, with the cure, or null.</summary>
    public static string? RefusalOfLeftovers()
    {
        if (Leftovers() is not [_, ..] leftovers)
        {
            return null;
        }

        return $"{string.Join(", and ", leftovers.Select(static process => process.Description))}. No daemon of this "
            + $"version can take over from a release before {SupportedReleases.Oldest}. Wait until its connections "
            + "have ended, or close them: buoy drain --now, and kill each process that buoy drain still lists";
    }

    /// <summary>Returns null if the process is recent enough, has exited, or is not Buoy.</summary>
    public static OutdatedProcess? Of(int pid, string role) =>
        ReleaseOf(pid) is { } release && SupportedReleases.IsTooOld(release) ? new(pid, role, release) : null;

    /// <param name="argument">One that the process must have, since its id may have been reused.</param>
    private static IEnumerable<int> Listed(string pattern, string argument) =>
        from file in FilePaths.Matching(ControlPaths.RunDirectory, pattern)
        from line in LinesOf(file)
        let pid = int.TryParse(line, out int number) ? number : 0
        where ProcessArguments.Of(pid).Contains(argument)
        select pid;

    private static string[] LinesOf(string file)
    {
        try
        {
            return File.ReadAllLines(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Asks the process's own program, which /proc still has after an upgrade has replaced the file.</summary>
    private static string? ReleaseOf(int pid)
    {
        try
        {
            // The handle keeps the file that is examined and the file that is run the same.
            using var handle = File.OpenHandle($"/proc/{pid}/exe");
            string program = $"/proc/{Environment.ProcessId}/fd/{handle.DangerousGetHandle()}";
            bool isThisProgram = FileIdentity.Of(program) == FileIdentity.Of("/proc/self/exe");
            return isThisProgram || !IsTrusted(program) ? null : AskVersion(program);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            return null;
        }
    }

    /// <summary>Root must not run a file that any user could have made.</summary>
    private static bool IsTrusted(string program)
    {
        uint? owner = FileIdentity.OwnerOf(program)?.User;
        bool hasTrustedOwner = owner == 0 || owner == FileIdentity.OwnerOf("/proc/self/exe")?.User;
        return hasTrustedOwner && !File.GetUnixFileMode(program).HasFlag(UnixFileMode.OtherWrite);
    }

    private static string? AskVersion(string program)
    {
        var result = ShortCommand.Run([program, "--version"], timeoutMs: TimeoutMs);
        if (result.HasTimedOut)
        {
            return null;
        }

        return result.Output.Split('\n')[0].Split(' ') is ["buoy", var release, ..] ? release : null;
    }
}
