using System.Text;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Membership.Host;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Backups;

/// <summary>Finds reasons why a restored backup would not take effect. Nothing here changes the machine.</summary>
internal sealed class RestoreGuards(Backup backup, string path, ControlConnection daemon)
{
    private const int MaxNamed = 3;

    private readonly bool _daemonRuns = ControlClient.Absence() is null;

    public static string Few(IReadOnlyList<string> parts) => string.Join(", ", parts.Take(MaxNamed))
        + (parts.Count > MaxNamed ? $" and {parts.Count - MaxNamed} more" : "");

    /// <summary>Returns a reason to refuse that <c>--force</c> overrides, or null.</summary>
    public string? Doubt()
    {
        bool hasOtherKey = File.Exists(NodeFiles.Key)
            && (backup.Find(NodeFiles.Key) is not { } key || !RestorePlan.IsThere(key));
        if (hasOtherKey || _daemonRuns)
        {
            return "this machine belongs to a cluster, and a restore would stop its daemon";
        }

        var listed = backup.ReadCorosyncConfig().Nodes.Select(static n => n.Addresses[0]).ToList();
        if (listed.Count > 0 && listed.SelectMany(HostText.Resolve).All(LocalAddress.IsMissing))
        {
            return $"this machine has none of the nodes' addresses, which are {string.Join(", ", listed)}";
        }

        var missing = backup.Packages.GroupBy(static p => p.Value, static p => p.Key)
            .Where(static files => !files.Any(Path.Exists)).Select(static files => $"{files.Key} for {files.First()}");
        if (string.Join(", ", missing) is [_, ..] names)
        {
            return $"install these packages first: {names}";
        }

        return null;
    }

    /// <summary>Returns a reason to refuse that no option overrides, or null.</summary>
    public string? Obstacle()
    {
        var members = Members();
        if (members.Select(Conflict).OfType<string>().FirstOrDefault() is { } conflict)
        {
            return $"{conflict}, so the backup would not come into effect. Nothing was changed.\n"
                + "To add this machine to that cluster, run buoy invite there, or restore a new backup of it.\n"
                + UndoAdvice.For(backup, path, members.SelectMany(Differences));
        }

        if (_daemonRuns && !MachineSetup.HasSystemd)
        {
            return "the daemon runs, and not under systemd. Stop it first";
        }

        return null;
    }

    private List<string> Differences(RunningMember member)
    {
        if (member.Description is null)
        {
            return [];
        }

        return NodeDescription.Differences(Encoding.UTF8.GetString(member.Description), backup);
    }

    private string? Conflict(RunningMember member)
    {
        if (member.Description is null)
        {
            return $"{member.Name} runs with another key, or does not describe its files";
        }

        var differences = Differences(member);
        if (differences is [])
        {
            return null;
        }

        return $"{member.Name} runs, and differs from the backup in {Few(differences)}";
    }

    private List<RunningMember> Members()
    {
        if (_daemonRuns)
        {
            return [.. daemon.Membership().Members.Where(static m => m is { Present: true, Local: false }).Select(Ask)];
        }

        var ring = backup.ReadCorosyncConfig();
        return RingInquiry.Ask(ring, backup.KeyOf(ring));
    }

    private RunningMember Ask(MemberReport member)
    {
        try
        {
            return new(member.Name, Encoding.UTF8.GetBytes(NodeRequests.Ask(daemon, member, NodeRequests.Describe)));
        }
        catch (CibException e) when (e.Status == ControlStatus.Error)
        {
            return new(member.Name, null);
        }
    }
}
