using Buoy.Control;
using Microsoft.Extensions.Logging;

namespace Buoy.Composition;

/// <summary>
/// Creates links with the cluster tools' names for resource agents. An agent that calls crm_attribute must reach this
/// cluster, whatever else is installed.
/// </summary>
internal static class ToolLinks
{
    /// <summary>
    /// Creates the links under the run directory, and returns their directory. If it cannot be written, logs that and
    /// returns null.
    /// </summary>
    public static string? Install(ILogger logger)
    {
        string directory = Path.Combine(ControlPaths.RunDirectory, "tools");
        try
        {
            Directory.CreateDirectory(directory);
            foreach (string name in Commands.Names.Where(static n => n != "haproxy"))
            {
                var link = new FileInfo(Path.Combine(directory, name));
                if (link.LinkTarget != Environment.ProcessPath)
                {
                    link.Delete();
                    File.CreateSymbolicLink(link.FullName, Environment.ProcessPath!);
                }
            }

            return directory;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            RingLog.Line(logger, LogLevel.Warning, $"cannot create the tool links for resource agents: {e.Message}");
            return null;
        }
    }
}
