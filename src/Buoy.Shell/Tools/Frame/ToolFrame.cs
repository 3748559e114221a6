using Buoy.Cib;
using Buoy.Control;
using Buoy.Linux;
using Buoy.Scheduler.Model;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Tools.Frame;

/// <summary>
/// Runs a tool, and reports connection failures and refused requests in the wording of Pacemaker's tools.
/// </summary>
internal static class ToolFrame
{
    public static int Run(string tool, ShellServices services, TextWriter error, Func<ICibSource, ControlConnection,
        int> what)
    {
        using ControlConnection connection = services.Connect();
        try
        {
            return what(services.Source(connection), connection);
        }
        catch (CibException e)
        {
            error.Write(ErrorText(tool, e));
            return e.Status;
        }
    }

    /// <summary>Returns an error message in the given tool's wording. Each line ends with a line feed.</summary>
    public static string ErrorText(string tool, CibException e) => e.Status switch
    {
        ControlStatus.NotConnected => NotConnected(tool, ControlClient.ConnectError()),
        ControlStatus.NoSuchObject when e.Fault == CibFault.UnknownNode => $"{tool}: {e.Message}\n",
        ControlStatus.Invalid when tool == "crm_resource" =>
            $"{tool}: Error performing operation: Invalid configuration\n{e.Message}\n",
        _ when tool == "crm_resource" => $"{tool}: {e.Message}\nError performing operation: "
            + $"{ExitCode.Text(e.Status)}\n",
        _ => $"{tool}: Error performing operation: {e.Message}\n",
    };

    private static string NotConnected(string tool, string why) => tool switch
    {
        "crm_mon" => $"error: Could not connect to launcher: {why}\ncrm_mon: {PacemakerTexts.NoCluster}: {why}\n",
        "crm_node" => $"error: Could not connect to controller: {why}\n",
        "crmadmin" => $"error: Could not connect to controller: {why}\nerror: Command failed: {why}\n",
        "crm_resource" => $"crm_resource: {PacemakerTexts.NoCib}\nError performing operation: Not connected\n",
        _ => $"{tool}: {PacemakerTexts.NoCib}\n",
    };

    /// <summary>Returns this node's name as the daemon reports it, or the host name if the CIB is a file.</summary>
    public static string ThisNode(ICibSource source, ControlConnection connection) =>
        source.IsLive ? connection.Membership().NodeName : HostName.Full;

    public static int ReportUsageError(string tool, string problem, TextWriter error)
    {
        error.Write($"{tool}: {problem}\n");
        return ControlStatus.Usage;
    }
}
