using System.CommandLine;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;
using Buoy.Shell.Terminal;

namespace Buoy.Features.Apply;

/// <summary><c>buoy reload</c>: commits what has changed on this node, without a question.</summary>
internal static class ReloadCommand
{
    public static Command Create()
    {
        var resource = new Argument<string?>("resource")
        {
            Description = "haproxy resource (default: all)", DefaultValueFactory = static _ => null,
        };
        var all = new Option<bool>("--all-nodes")
        {
            Description = "commit each other node's changes too, as crm resource reload does",
        };
        var root = new Command(
            "reload",
            "Commits what has changed in this node's haproxy.cfg and its files, on all nodes. It never asks. If the "
                + "files have errors or do harm, the previous ones stay in effect and the exit status is 1.")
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
            List<(string, string)> arguments = [("by", ApplyClient.User)];
            arguments.AddRange(resource is null ? [] : [("resource", resource)]);
            arguments.AddRange(all ? [] : [("local", "1")]);
            Console.Write(
                TerminalSecrets.ForOutput(connection.Call(ControlCommand.ReloadResource, null, [.. arguments])));
            return 0;
        }
        catch (CibException e)
        {
            Console.Error.WriteLine($"buoy reload: {ControlConnection.Explain(e)}");
            return e.Status;
        }
    }
}
