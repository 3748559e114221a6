using System.Text.Json;
using Buoy.Control;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>corosync-cpgtool.</summary>
internal sealed class CorosyncCpgTool(ShellServices services)
{
    private static readonly Dictionary<char, string> s_options = new()
    {
        ['d'] = "d", ['e'] = "e", ['n'] = "n", ['h'] = "h",
    };

    /// <summary>corosync-cpgtool(8).</summary>
    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var options = new OptionReader(args, s_options, "d", []);
        if (options.Problem is { } problem)
        {
            error.Write($"corosync-cpgtool: {problem}\n");
            return 1;
        }

        if (options.Has("h"))
        {
            output.Write("""
                Usage: corosync-cpgtool [OPTION …]
                Lists the process groups and their members.

                  -n             only the names of the groups
                  -d CHARACTER   one line for each member, with this between its fields
                  -e             prints each name as it is, without escapes
                  -h             this text

                """);
            return 0;
        }

        return services.WithCluster(error, CorosyncTexts.NoGroups, connection =>
        {
            var entries = JsonSerializer.Deserialize(
                connection.Call(ControlCommand.GroupList), ControlJson.Default.ListGroupEntry) ?? [];
            string Name(string group) => options.Has("e") ? group : Escaped(group);
            string? delimiter = options.Value("d");
            if (options.Has("n"))
            {
                foreach (var group in entries.GroupBy(e => e.Group))
                {
                    output.Write(Name(group.Key) + "\n");
                }

                return 0;
            }

            output.Write(delimiter is null ? "Group Name\t       PID\t   Node ID\n"
                : $"GRP_NAME{delimiter}PID{delimiter}NODEID\n");
            var members = connection.Membership().Members;
            foreach (var group in entries.GroupBy(e => e.Group))
            {
                if (delimiter is null)
                {
                    output.Write(Name(group.Key) + "\n");
                }

                foreach (GroupEntry e in group)
                {
                    string address = string.Join(' ', members.FirstOrDefault(m => m.NodeId == e.NodeId)?.Addresses
                        ?? []);
                    if (delimiter is null)
                    {
                        output.Write($"\t\t{e.ProcessId,10}\t{e.NodeId,10} ({address})\n");
                    }
                    else
                    {
                        output.Write($"{Name(group.Key)}{delimiter}{e.ProcessId}{delimiter}{e.NodeId}\n");
                    }
                }
            }

            return 0;
        });
    }

    private static string Escaped(string name) => string.Concat(name.Select(c =>
        c is >= ' ' and < (char)0x7F && c != '\\' ? $"{c}" : $"\\x{(int)c:x2}"));
}
