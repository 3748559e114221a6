using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Shell;

namespace Buoy.Features.Migrate;

/// <summary>
/// Validates the output of <c>buoy migrate</c> by loading it as the cluster will, before the user gets it.
/// </summary>
internal static class ConversionValidator
{
    /// <summary>Validates the converted text, and returns its resources as a CIB.</summary>
    /// <exception cref="FormatException">A file would be refused.</exception>
    public static CibDocument Read(IMigrationPlan plan)
    {
        string file = Path.GetTempFileName();
        try
        {
            CorosyncConfig.Parse(plan.CorosyncConf, "corosync.conf");

            // The package creates the haproxy account, and may not be installed yet.
            File.WriteAllText(file, plan.HaproxyCfg.Replace("  user haproxy\n  group haproxy\n", "\n\n",
                StringComparison.Ordinal));
            if (plan.HaproxyCfg.Length > 0 && ConfigurationLoader.Load([file]) is { Config: null } loaded)
            {
                throw Refused("haproxy.cfg", string.Join('\n', loaded.Diagnostics.Select(static d => d.Format(0))));
            }

            return ReadCrm(plan.ClusterCrm);
        }
        catch (CorosyncConfigException e)
        {
            throw Refused("corosync.conf", e.Message);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <inheritdoc cref="Read"/>
    public static CibDocument ReadCrm(string lines)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, CibDocument.Empty().ToXml());
            using var crmOutput = new StringWriter();
            if (Crm.Run(["configure"], new StringReader(lines), crmOutput, crmOutput,
                new ShellServices { CibFile = file, IsTerminal = static () => false }) != 0)
            {
                throw Refused("cluster.crm", $"{crmOutput}");
            }

            return CibDocument.Parse(CibFile.ReadText(file, InputFile.OpenRead));
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static FormatException Refused(string name, string why) =>
        new($"the {name} made from it would be refused:\n{why.TrimEnd()}");
}
