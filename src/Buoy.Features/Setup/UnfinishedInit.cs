using Buoy.Cib;
using Buoy.Cib.Joining;
using Buoy.Control;
using Buoy.Features.Machine;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Setup;

/// <summary>The floating IP of a <c>buoy init</c> that has failed or was interrupted since the last boot.</summary>
internal static class UnfinishedInit
{
    private const string Resource = "address";

    /// <summary>
    /// The marker file. It lies beside the daemon's run directory and not in it, because systemd removes that when the
    /// service fails.
    /// </summary>
    private static string Path => ControlPaths.RunDirectory.TrimEnd('/') + ".init";

    public static void Begin(string address) => File.WriteAllText(Path, address);

    public static void End() => File.Delete(Path);

    /// <summary>
    /// Returns the floating IP of the unfinished init, or null if there is none or the cluster is already in use with
    /// it.
    /// </summary>
    public static string? Address(ExistingCluster cluster)
    {
        if (!File.Exists(Path))
        {
            return null;
        }

        string address = File.ReadAllText(Path);
        return cluster.IsInUse(address) ? null : address;
    }

    /// <summary>Replaces the former address in the CIB. Returns an error message, or null on success.</summary>
    public static string? Replace(string former, string address, ExistingCluster cluster)
    {
        if (!cluster.HasAddress(former))
        {
            return null;
        }

        using var daemon = new ControlConnection(null);
        try
        {
            var source = new LiveCibSource(daemon);
            var before = source.Query();
            var parts = address.Split('/');
            var after = before.Clone();
            after.Edit(_ =>
            {
                var ip = CibEdits.Attribute(after, Resource, "param", "ip")
                    ?? throw new CibException(ControlStatus.Error, $"the resource {Resource} has no parameter ip");
                ip.SetAttributeValue("value", parts[0]);
                CibEdits.Attribute(after, Resource, "param", "cidr_netmask")?.Remove();
                if (parts is [_, var length])
                {
                    ip.AddAfterSelf(System.Xml.Linq.XElement.Parse(
                        $"<nvpair id='{Resource}-cidr_netmask' name='cidr_netmask' value='{length}'/>"));
                }
            });
            source.Apply([.. CibChanges.Between(before, after).Operations], before.Version, "buoy-init");
            daemon.Call(ControlCommand.Cleanup);
            Console.WriteLine($"{address} replaces {former}, because the last buoy init did not finish");
            return null;
        }
        catch (CibException e)
        {
            return e.Message;
        }
    }
}
