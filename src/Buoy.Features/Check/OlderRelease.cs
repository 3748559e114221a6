using System.ComponentModel;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Draining;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Check;

/// <summary>
/// Finds a release that is too old to run beside this program. Each method returns a refusal with its cure, or null.
/// </summary>
internal static class OlderRelease
{
    private const int TimeoutMs = 10_000;

    /// <summary>Looks at the daemon, and at the balancers and drain keepers, which may outlive it.</summary>
    /// <param name="unitBalancer">The process id of a balancer that runs without the cluster.</param>
    public static string? OnThisNode(int? unitBalancer = null)
    {
        string[] lists = ["balancer-*.workers", "balancer-*.kept", "balancer-*.standby"];
        var balancers = lists.SelectMany(static list => Listed(list, "-db"));
        List<string> found =
        [
            .. TooOld("cluster daemon", Listed("cluster.pid", "cluster")),
            .. TooOld("drain keeper", Listed("drain-*.pid", DrainCommand.KeeperSubcommand)),
            .. TooOld("balancer", unitBalancer is { } pid ? balancers.Append(pid) : balancers),
        ];
        if (found.Count == 0)
        {
            return null;
        }

        return $"{Refusal(found)}\nA process that outlives its stopped daemon exits with its last connection. "
            + "To close those now, run buoy drain --now, and kill each process that is still named here.";
    }

    /// <summary>Asks this node's daemon which releases the members have reported.</summary>
    public static string? OnOtherNodes()
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(30));
        try
        {
            var ring = daemon.Membership();
            List<string> found =
            [
                .. from report in ring.Evidence ?? []
                   where report.Node != ring.NodeName && SupportedReleases.IsTooOld(report.Version)
                   select $"{report.Node} runs Buoy {report.Version}",
            ];
            return found.Count == 0 ? null : Refusal(found);
        }
        catch (CibException)
        {
            // A daemon that does not respond must not block its own replacement, which checks the members again.
            return null;
        }
    }

    private static string Refusal(List<string> found) =>
        $"This version cannot run beside a release before {SupportedReleases.Oldest}, and "
        + $"{string.Join(", and ", found)}.\n{SupportedReleases.Cure}.";

    private static IEnumerable<string> TooOld(string role, IEnumerable<int> pids) =>
        from pid in pids.Distinct()
        let release = ReleaseOf(pid)
        where release is not null && SupportedReleases.IsTooOld(release)
        select $"the {role} with process id {pid} runs Buoy {release}";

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

    /// <summary>
    /// Asks the process's own program, which /proc still has after an upgrade has replaced the file. Returns null if
    /// the process has exited, or is not another release of Buoy.
    /// </summary>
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
