using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>corosync-cfgtool.</summary>
internal sealed class CorosyncCfgTool(ShellServices services)
{
    private const string Usage = """
        Usage: corosync-cfgtool OPTION
        Shows the ring's links, or gives the daemon an order.

          -s          each link of this node, and which nodes it reaches
          -b          with -s: one character for each node
          -i LINK     accepted; -s shows all links
          -n          each node that is reached, with its links
          -a NODEID   that node's addresses
          -R          all nodes read corosync.conf again
          -L          the log files are opened again
          -k NODEID   that node's daemon ends
          -H          this node's daemon stops in order; --force is accepted
          -h          this text

        Example:
          corosync-cfgtool -s

        """;

    private static readonly Dictionary<char, string> s_options = new()
    {
        ['i'] = "i", ['s'] = "s", ['n'] = "n", ['b'] = "b", ['R'] = "R", ['L'] = "L", ['k'] = "k", ['a'] = "a",
        ['h'] = "h",
        ['H'] = "H",
    };

    /// <summary>Runs corosync-cfgtool(8). As in Corosync, -i has no effect where every link is shown.</summary>
    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var options = new OptionReader(args, s_options, "ika", [], ["force"]);
        if (options.Problem is { } problem)
        {
            error.Write($"corosync-cfgtool: {problem}\n");
            return 1;
        }

        string? what = new[] { "H", "a", "k", "L", "R", "n", "s" }.FirstOrDefault(options.Has);
        if (what is null || options.Has("h"))
        {
            output.Write(Usage);
            return 0;
        }

        string? node = options.Value("k") ?? options.Value("a");
        if (node is not null && !(uint.TryParse(node, CultureInfo.InvariantCulture, out uint id) && id > 0))
        {
            error.Write($"corosync-cfgtool: expected a node id from 1 on, found '{node}'\n");
            return 1;
        }

        output.Write(what switch
        {
            "R" => "Reloading corosync.conf...\n",
            "k" => $"Killing node {node}\n",
            _ => "",
        });
        string absent = what is "R" or "L" ? "CS_ERR_LIBRARY" : "2";
        return services.WithCluster(error, CorosyncTexts.NoConfiguration(absent), connection =>
        {
            switch (what)
            {
                case "R":
                    try
                    {
                        connection.Call(ControlCommand.Reload);
                    }
                    catch (CibException e)
                    {
                        error.Write($"Could not reload configuration. Error CS_ERR_INVALID_PARAM\n{e.Message}\n");
                        return 1;
                    }

                    output.Write("Done\n");
                    return 0;
                case "L":
                    connection.Call(ControlCommand.ReopenLogs);
                    return 0;
                case "H":
                    output.Write("Shutting down corosync\n");
                    connection.Call(ControlCommand.Shutdown);
                    return 0;
                case "k":
                    try
                    {
                        connection.Call(ControlCommand.KillNode, null, ("node", node!));
                    }
                    catch (CibException e) when (e.Status == ControlStatus.NoSuchObject)
                    {
                        error.Write($"Could not kill node (error = {e.Message})\n");
                        return 1;
                    }

                    return 0;
                case "a":
                    var found = connection.Membership().Members.FirstOrDefault(m => $"{m.NodeId}" == node);
                    if (found is null)
                    {
                        error.Write($"corosync-cfgtool: no node has the id {node}\n");
                        return 1;
                    }

                    output.Write(string.Join(' ', found.Addresses) + "\n");
                    return 0;
                case "s":
                    PrintLinks(connection.Membership(), output, options.Has("b"));
                    return 0;
                default:
                    PrintNodes(connection.Membership(), output);
                    return 0;
            }
        });
    }

    /// <summary>Prints the link status, as <c>corosync-cfgtool -s</c> does.</summary>
    public static void PrintLinks(MembershipReport m, TextWriter o, bool brief = false)
    {
        o.Write($"Local node ID {m.NodeId}, transport {m.Transport}\n");
        foreach (LinkReport l in m.Links)
        {
            o.Write($"LINK ID {l.LinkId} {l.Transport}\n\taddr\t= {l.Address}\n");
            if (brief)
            {
                // The digit is a sum of 1 (enabled) and 2 (connected); n marks this node.
                o.Write("\tstatus\t= " + string.Concat(l.Peers.OrderBy(p => p.NodeId).Select(p =>
                    p.State switch { "localhost" => "n", "connected" => "3", _ => "1" })) + "\n");
                continue;
            }

            o.Write("\tstatus:\n");
            foreach (LinkPeerReport p in l.Peers.OrderBy(p => p.NodeId))
            {
                o.Write($"\t\tnodeid: {p.NodeId,10}:\t{p.State}\n");
            }
        }
    }

    private static void PrintNodes(MembershipReport m, TextWriter o)
    {
        o.Write($"Local node ID {m.NodeId}, transport {m.Transport}\n");
        foreach (MemberReport x in m.Members.Where(x => !x.Local).OrderBy(x => x.NodeId))
        {
            var links = m.Links.Select(l => (Link: l, Peer: l.Peers.FirstOrDefault(p => p.NodeId == x.NodeId)))
                .Where(p => p.Peer is not null).ToList();
            if (!links.Exists(p => p.Peer!.State == "connected"))
            {
                continue;
            }

            o.Write($"nodeid: {x.NodeId} reachable\n");
            foreach ((LinkReport l, LinkPeerReport? peer) in links)
            {
                string to = l.LinkId < x.Addresses.Count ? x.Addresses[l.LinkId] : "";
                long mtu = peer!.Mtu > 0 ? peer.Mtu : m.Counters.GetValueOrDefault("mtu");
                string connected = peer.State == "connected" ? " connected" : "";
                string mtuText = mtu > 0 ? $" mtu: {mtu}" : "";
                o.Write($"   LINK: {l.LinkId} {l.Transport} ({l.Address}->{to}) enabled{connected}{mtuText}\n");
            }

            o.Write("\n");
        }
    }
}
