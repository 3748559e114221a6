using System.Globalization;
using System.Text;
using Buoy.Linux.Processes;

namespace Buoy.Agents;

/// <summary>
/// An operation that a previous daemon on this node started and that still runs: an agent is a separate process, and
/// outlives a daemon that is killed. Its resource must be left alone until it finishes, or two starts could overlap. It
/// is recognised by a marker in its environment and by its command line, since services that it started inherit the
/// marker.
/// </summary>
/// <param name="Pid">The agent's process, leader of its group.</param>
/// <param name="Deadline">When its timeout expires.</param>
internal sealed record OrphanedOperation(int Pid, string ResourceId, string Task, DateTimeOffset Deadline)
{
    private const string Variable = "BUOY_OPERATION";

    /// <summary>The path of a process's network namespace, below its directory in /proc.</summary>
    private const string Network = "/ns/net";
    private const char Separator = '|';

    /// <summary>
    /// Returns the environment variable that marks an operation's process. <paramref name="path"/> is the agent's
    /// executable.
    /// </summary>
    public static KeyValuePair<string, string> Marker(AgentRequest r, string stateDirectory, string path,
        DateTimeOffset now) => new(
        Variable, string.Join(Separator, now.AddMilliseconds(r.TimeoutMs).ToUnixTimeMilliseconds().ToString(
            CultureInfo.InvariantCulture), r.Task, path, stateDirectory, r.ResourceId));

    /// <summary>Finds the operations left by the daemon that used this state directory.</summary>
    public static IReadOnlyList<OrphanedOperation> Find(string stateDirectory)
    {
        var found = new List<OrphanedOperation>();
        foreach (string directory in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(directory.AsSpan()), CultureInfo.InvariantCulture, out int pid)
                && Read(directory, pid, stateDirectory) is { } leftover)
            {
                found.Add(leftover);
            }
        }

        return found;
    }

    private static OrphanedOperation? Read(string directory, int pid, string stateDirectory)
    {
        try
        {
            // A daemon in another network namespace is another node, on the same kernel.
            if (new FileInfo(directory + Network).LinkTarget != new FileInfo("/proc/thread-self" + Network).LinkTarget)
            {
                return null;
            }

            string? mark = ReadStrings(directory + "/environ").FirstOrDefault(static w =>
                w.StartsWith(Variable + "=", StringComparison.Ordinal));
            if (mark?[(Variable.Length + 1)..].Split(Separator, 5) is not [var deadline, var task, var path, var state,
                var resource]
                || state != stateDirectory || !long.TryParse(deadline, CultureInfo.InvariantCulture, out long ms))
            {
                return null;
            }

            string[] command = ProcessArguments.Of(pid);
            if (command.Contains(path) && command.Contains(task))
            {
                return new OrphanedOperation(pid, resource, task, DateTimeOffset.FromUnixTimeMilliseconds(ms));
            }

            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The process has exited meanwhile, or belongs to another user.
            return null;
        }
    }

    private static string[] ReadStrings(string file) => Encoding.UTF8.GetString(File.ReadAllBytes(file)).Split('\0');
}
