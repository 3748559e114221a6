using System.CommandLine;
using System.Globalization;
using Buoy.Agents;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Cluster;
using Buoy.Shell.Status;

namespace Buoy.Features.Draining;

/// <summary>
/// <c>buoy drain</c>: lists or closes the connections that remain on a floating IP's previous owner after a move.
/// </summary>
internal static class DrainCommand
{
    /// <summary>The subcommand with which an exiting daemon starts the <see cref="DrainKeeper"/> process.</summary>
    public const string KeeperSubcommand = "drain-keeper";

    public static Command Create()
    {
        var resource = new Argument<string?>("resource")
        {
            Description = "IPaddr2 resource (default: all)", DefaultValueFactory = _ => null,
        };
        var now = new Option<bool>("--now") { Description = "close this node's draining connections at once" };
        var idle = new Option<bool>(
            "--idle") { Description =
                "close each of them as soon as it is idle for one second" };
        var limit = new Option<int?>("--limit") { Description = "close them after this many seconds at the latest",
            HelpName = "SECONDS" };
        var json = new Option<bool>("--json") { Description = "print the list as JSON" };
        var root = new Command(
            "drain",
            "Lists draining connections, or closes those of this node. After a planned move, a floating IP's open "
                + "connections drain on its previous owner.")
        {
            resource, now, idle, limit, json,
        };
        root.SetAction(p =>
            Run(p.GetValue(resource), p.GetValue(now) ? 0 : p.GetValue(limit), p.GetValue(idle), p.GetValue(json)));
        return root;
    }

    private static int Run(string? resource, int? seconds, bool idle, bool json)
    {
        using var connection = new ControlConnection(null);
        try
        {
            if (seconds < 0)
            {
                throw new CibException(ControlStatus.Usage, $"--limit is {seconds}, expected 0 or more seconds");
            }

            var detached = DetachedDrain.All(ControlPaths.RunDirectory).Where(k => IsSelected(k.Resource)).ToList();
            if (detached.Count == 0 && !connection.IsUp)
            {
                throw new CibException(ControlStatus.NotConnected,
                    $"no draining connections were found on this node. {ControlClient.Absence()}");
            }

            string node = connection.IsUp ? connection.Membership().NodeName : Linux.HostName.Full;
            var known = connection.IsUp ? DrainingSection.Read(connection.Call(ControlCommand.Drain)) : [];
            if (seconds is not null || idle)
            {
                // The daemon returns an error if it has no drain to shorten.
                if (detached.Count == 0 || known.Exists(d => d.Node == node && IsSelected(d.Resource)))
                {
                    known = Shorten(connection, resource, seconds, idle);
                }

                detached.ForEach(k => Shorten(k, seconds, idle));
            }

            var drains = InheritedDrains.AddTo(known, node).FindAll(d => IsSelected(d.Resource));
            if (json)
            {
                Console.WriteLine(
                    System.Text.Json.JsonSerializer.Serialize(drains, ControlJson.Default.ListDrainReport));
                return 0;
            }

            foreach (var d in drains)
            {
                Console.WriteLine(DrainingSection.Line(d));
                if (d.Clients is { Count: > 0 } clients)
                {
                    bool more = clients.Count >= Network.SocketTable.MaxClients;
                    Console.WriteLine($"    from {string.Join(", ", clients)}{(more ? " and perhaps others" : "")}");
                }
            }

            if (drains.Count == 0)
            {
                Console.WriteLine("no address has old connections elsewhere");
            }

            return 0;
        }
        catch (CibException e)
        {
            Console.Error.WriteLine($"buoy drain: {e.Message}");
            return e.Status;
        }

        bool IsSelected(string id) => resource is null || id == resource;
    }

    private static List<DrainReport> Shorten(ControlConnection daemon, string? resource, int? seconds, bool idle)
    {
        var arguments = new List<(string, string)>();
        if (resource is not null)
        {
            arguments.Add(("resource", resource));
        }

        if (seconds is { } s)
        {
            arguments.Add(("limit", (s * 1000L).ToString(CultureInfo.InvariantCulture)));
        }

        if (idle)
        {
            arguments.Add(("idle", "1"));
        }

        return DrainingSection.Read(daemon.Call(ControlCommand.Drain, null, [.. arguments]));
    }

    private static void Shorten(DetachedDrain detached, int? seconds, bool idle)
    {
        if (!Environment.IsPrivilegedProcess)
        {
            throw new CibException(ControlStatus.NoPermission, "cannot close connections: run this as root");
        }

        if (seconds == 0)
        {
            if (!detached.End())
            {
                throw new CibException(ControlStatus.Error,
                    $"connections of {detached.Resource} are still open; "
                    + $"ss -tnp src {detached.Address} names their process");
            }
        }
        else
        {
            detached.Shorten(seconds * 1000L, idle);
        }
    }
}
