using Buoy.Shell.Tools.Frame;
using Buoy.Shell.Tools.Resources;

namespace Buoy.Shell.Tools;

/// <summary>The command-line tools, by the program names under which they are invoked.</summary>
public static class ToolTable
{
    /// <summary>
    /// Maps each tool's name to its entry point, which takes the arguments without the program name and returns the
    /// exit status.
    /// </summary>
    public static IReadOnlyDictionary<string, ToolMain> Create(ShellServices services)
    {
        var attribute = new CrmAttribute(services);
        var nodes = new NodeTools(services);
        var tools = new Dictionary<string, ToolMain>
        {
            ["crm"] = (a, i, o, e) => Crm.Run(a, i, o, e, services),
            ["cibadmin"] = new CibAdmin(services).Run,
            ["crm_mon"] = new CrmMon(services).Run,
            ["crm_node"] = nodes.CrmNode,
            ["crmadmin"] = nodes.CrmAdmin,
            ["crm_attribute"] = attribute.Run,
            ["crm_master"] = attribute.Master,
            ["crm_standby"] = attribute.Standby,
            ["crm_failcount"] = attribute.FailCount,
            ["attrd_updater"] = new AttrdUpdater(services).Run,
            ["crm_resource"] = new CrmResource(services).Run,
            ["stonith_admin"] = new StonithAdmin(services).Run,
            ["crm_diff"] = new CrmDiff(services).Run,
            ["crm_verify"] = new CrmVerify(services).Run,
            ["crm_shadow"] = new CrmShadow(services).Run,
            ["crm_ticket"] = new CrmTicket(services).Run,
            ["crm_rule"] = new CrmRule(services).Run,
            ["crm_error"] = new CrmError(services).Run,
            ["crm_report"] = new CrmReport(services).Run,
            ["iso8601"] = new Iso8601(services).Run,
            ["corosync-quorumtool"] = new CorosyncQuorumTool(services).Run,
            ["corosync-cfgtool"] = new CorosyncCfgTool(services).Run,
            ["corosync-cmapctl"] = new CorosyncCmapCtl(services).Run,
            ["corosync-cpgtool"] = new CorosyncCpgTool(services).Run,
            ["corosync-keygen"] = CorosyncKeygen.Run,
        };
        foreach ((string name, ToolMain tool) in
            tools.Where(t => !t.Key.StartsWith("corosync", StringComparison.Ordinal))
            .ToList())
        {
            tools[name] = (a, i, o, e) =>
            {
                int status = tool(a, i, o, e);
                if (status == ExitCode.NotConnected)
                {
                    e.Write(services.Absence());
                }

                return status;
            };
        }

        foreach (string daemon in DaemonMetadata.Daemons)
        {
            tools[daemon] = (a, _, o, e) => DaemonMetadata.Run(daemon, a, o, e);
        }

        if (services.Simulate is { } simulate)
        {
            tools["crm_simulate"] = simulate;
        }

        return tools;
    }
}
