using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Apply;

/// <summary>
/// <c>buoy reload</c>: the balancers of this node, or of all, load their changed haproxy.cfg; no request fails.
/// </summary>
internal static class ReloadCommand
{
    public static Command Create()
    {
        var resource = new Argument<string?>("resource")
        {
            Description = "haproxy resource (default: all)", DefaultValueFactory = static _ => null,
        };
        var all = new Option<bool>("--all-nodes") { Description = "on every node, as crm resource reload does" };
        var root = new Command(
            "reload",
            "Checks this node's haproxy.cfg and loads it where its balancer runs. If the file has errors, the previous "
                + "one stays in effect and the exit status is 1.")
        {
            resource, all,
        };
        root.SetAction(p => Run(p.GetValue(resource), p.GetValue(all)));
        return root;
    }

    private static int Run(string? resource, bool all)
    {
        using var connection = new ControlConnection(null);
        try
        {
            Console.Write(connection.Call(
                ControlCommand.ReloadResource, null,
                [.. resource is null ? (ReadOnlySpan<(string, string)>)[] : [("resource", resource)],
                    .. all ? (ReadOnlySpan<(string, string)>)[] : [("local", "1")]]));
            return 0;
        }
        catch (CibException e)
        {
            Console.Error.WriteLine($"buoy reload: {ControlConnection.Explain(e)}");
            return e.Status;
        }
    }
}
