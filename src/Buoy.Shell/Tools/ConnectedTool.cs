using Buoy.Cib;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Tools;

/// <summary>Shared code of the tools that need a running cluster.</summary>
internal static class ConnectedTool
{
    /// <summary>Runs a tool with a connection to the daemon; without one it prints <paramref name="absent"/>.</summary>
    public static int WithCluster(
        this ShellServices services, TextWriter error, string absent, Func<ControlConnection, int> what)
    {
        using ControlConnection connection = services.Connect();
        if (!connection.IsUp)
        {
            error.Write(absent);
            return 1;
        }

        try
        {
            return what(connection);
        }
        catch (CibException e)
        {
            error.Write(e.Message.TrimEnd('\n') + "\n");
            return 1;
        }
    }
}
