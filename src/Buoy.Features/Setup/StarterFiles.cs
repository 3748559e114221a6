using System.Globalization;
using System.Text;
using Buoy.Features.Machine;

namespace Buoy.Features.Setup;

/// <summary>The first configuration of a machine that has none, and what a further node changes in it.</summary>
internal static class StarterFiles
{
    /// <summary>corosync.conf of a cluster of one node.</summary>
    public static string CorosyncConf(string cluster, string node, string address) => $$"""
        # See corosync.conf(5). buoy invite adds nodes; after a change by hand: buoy corosync-cfgtool -R
        totem {
          version: 2
          cluster_name: {{cluster}}
          transport: knet
          crypto_cipher: aes256
          crypto_hash: sha256
        }

        nodelist {
          node {
            ring0_addr: {{address}}
            name: {{node}}
            nodeid: 1
          }
        }

        quorum {
          provider: corosync_votequorum
        }

        logging {
          to_stderr: no
          to_syslog: yes
          to_logfile: yes
          logfile: /var/log/corosync/corosync.log
          timestamp: on
        }

        """;

    /// <summary>Whether <c>init</c> has written a corosync.conf, and only joins have changed its quorum.</summary>
    public static bool HasOwnQuorum(string conf) =>
        conf.Split('\n')[0] == CorosyncConf("", "", "").Split('\n')[0]
        && conf.Replace("  two_node: 1\n", "").Contains("quorum {\n  provider: corosync_votequorum\n}");

    /// <summary>haproxy.cfg that answers on port 8404 until there is more to balance.</summary>
    public const string HaproxyCfg = """
        # The load balancer's configuration, the same on every node.
        # To check it: haproxy -c -f /etc/haproxy/haproxy.cfg
        # After a change: buoy apply
        global
          log /dev/log local0
          stats socket /run/haproxy/admin.sock mode 660 level admin
          user haproxy
          group haproxy

        defaults
          log global
          mode tcp
          option tcplog
          timeout connect 5s
          timeout client 1m
          timeout server 1m

        # For each service: the port that clients use, and the servers behind it.
        #listen web
        #  bind :443
        #  balance roundrobin
        #  option redispatch 1
        #  timeout tunnel 1h
        #  default-server on-marked-down shutdown-sessions
        #  server web1 192.0.2.11:443 check
        #  server web2 192.0.2.12:443 check

        # http://ADDRESS:8404/health answers 200; the statistics page is for the node itself.
        listen status
          bind :8404
          mode http
          option httplog
          monitor-uri /health
          http-request deny unless { src 127.0.0.0/8 ::1 }
          stats enable
          stats uri /

        """;

    /// <summary>The same haproxy.cfg for a cluster with several active nodes.</summary>
    public static string AllActiveCfg => HaproxyCfg.Replace("\nglobal\n",
        $"\nglobal\n  # Stick tables add up what all nodes count.\n  {Check.NodeLimits.SumLine}\n");

    /// <summary>The global and defaults sections of <see cref="HaproxyCfg"/>.</summary>
    public static string HaproxyDefaults =>
        HaproxyCfg[..HaproxyCfg.IndexOf("# For each service", StringComparison.Ordinal)];

    /// <summary>Resources for a floating address with the balancer beside it.</summary>
    /// <param name="address">IPv4 or IPv6, with <c>/LENGTH</c> where its network is not the interface's.</param>
    /// <param name="servesAlone">
    /// Whether a node may serve without quorum. The address guard still detects another owner of the address.
    /// </param>
    /// <param name="isRouted">Whether the address is announced by BGP.</param>
    /// <param name="more">Further parameters of the address, each with a leading space.</param>
    /// <param name="files">The balancer's parameters, where it has other files than the usual one.</param>
    /// <param name="services">The units of the user's own services, which take the place of the balancer.</param>
    public static string ClusterCrm(string address, bool servesAlone, bool isRouted = false, string? more = null,
        string files = "", string[]? services = null)
    {
        string[] parts = address.Split('/');
        if (parts.Length > 1)
        {
            more += $" cidr_netmask={parts[1]}";
        }

        if (isRouted)
        {
            more += " announce=route";
        }

        if (services is [_, ..])
        {
            more += $"{ExternalService.Drain} meta resource-stickiness=10";
        }

        string addressLines = $"""
            property stonith-enabled=no{(servesAlone ? " serve-alone=true" : "")}
            primitive address ocf:heartbeat:IPaddr2 params ip={parts[0]}{more} op monitor interval=20s timeout=20s

            """;
        if (services is [_, ..])
        {
            return addressLines + ExternalService.Resources(services);
        }

        return addressLines + $"""
            primitive haproxy ocf:heartbeat:haproxy{files} op monitor interval=20s timeout=60s
            colocation address-with-haproxy inf: address haproxy
            order address-then-haproxy inf: address haproxy

            """;
    }

    /// <summary>A floating IP on the servers' segment, through which they reach that of <see cref="ClusterCrm"/>.
    /// </summary>
    public static string ServerGateway(string address) => $"""
        primitive server-gateway IPaddr2 params ip={address.Replace("/", " cidr_netmask=")} protection=auto \
          op monitor interval=20s
        colocation server-gateway-follows inf: server-gateway address

        """;

    /// <summary>
    /// Adds a node to a corosync.conf. Returns the text unchanged if it already has the node, or has no node list
    /// because members find each other by multicast.
    /// </summary>
    public static string WithNode(string text, string node, string address)
    {
        var lines = text.Split('\n').ToList();
        var nodes = new List<uint>();
        int end = -1, depth = 0, ids = 0;
        bool inList = false;
        for (int i = 0; i < lines.Count; i++)
        {
            string line = lines[i].Split('#')[0].Trim();
            if (line.EndsWith('{'))
            {
                inList |= depth == 0 && line.StartsWith("nodelist", StringComparison.Ordinal);
                if (inList && depth == 1)
                {
                    ids++;
                }

                depth++;
            }
            else if (line == "}")
            {
                depth--;
                if (inList && depth == 0)
                {
                    end = i;
                    inList = false;
                }
            }
            else if (inList && line.Split(':', 2) is [var key, var value])
            {
                if ((key.Trim() == "name" && value.Trim() == node)
                    || (key.Trim().EndsWith("_addr", StringComparison.Ordinal) && value.Trim() == address))
                {
                    return text;
                }

                if (key.Trim() == "nodeid" && uint.TryParse(value, CultureInfo.InvariantCulture, out uint id))
                {
                    nodes.Add(id);
                }
            }
        }

        if (end < 0)
        {
            return text;
        }

        lines.InsertRange(end,
        [
            "  node {", $"    ring0_addr: {address}", $"    name: {node}",
            string.Create(CultureInfo.InvariantCulture, $"    nodeid: {nodes.DefaultIfEmpty((uint)ids).Max() + 1}"),
            "  }",
        ]);
        return WithVotes(lines, ids + 1);
    }

    /// <summary>
    /// Sets two_node only if there are exactly two nodes, and removes expected_votes, so that the votes are counted
    /// from the node list.
    /// </summary>
    private static string WithVotes(List<string> lines, int nodes)
    {
        var text = new StringBuilder();
        foreach (string line in lines)
        {
            string word = line.Trim().Split(':')[0];
            if (word == "two_node" || (word == "expected_votes" && nodes > 0))
            {
                continue;
            }

            text.Append(line).Append('\n');
            if (nodes == 2 && word == "provider")
            {
                text.Append(line[..^line.TrimStart().Length]).Append("two_node: 1\n");
            }
        }

        return text.ToString(0, text.Length - 1);
    }
}
