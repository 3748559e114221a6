using System.Globalization;
using System.Text;
using Buoy.Membership.Qnetd;

namespace Buoy.Features.Witness;

/// <summary>
/// The output of corosync-qnetd-tool and corosync-qdevice-tool. It is identical to theirs wherever Buoy has the same
/// information.
/// </summary>
internal static class QnetdText
{
    /// <summary>Returns the output of <c>corosync-qnetd-tool -l</c>.</summary>
    /// <param name="name">The cluster to list, or an empty string for all clusters.</param>
    public static string List(IEnumerable<QnetdClient> clients, string name, bool verbose)
    {
        var text = new StringBuilder();
        foreach (var cluster in clients.Where(c => c.IsReady && (name.Length == 0 || c.Cluster == name))
            .GroupBy(static c => c.Cluster).OrderBy(static g => g.Key, StringComparer.Ordinal))
        {
            var first = cluster.First();
            text.Append(CultureInfo.InvariantCulture, $"Cluster \"{cluster.Key}\":\n");
            Line(text, 4, "Algorithm", 2, Algorithm(first.Algorithm, first.KeepsPartition));
            Line(text, 4, "Tie-breaker", 1, TieBreaker(first.TieBreaker));
            foreach (var c in cluster.OrderBy(static c => c.NodeId))
            {
                Client(text, c, verbose);
            }
        }

        return text.ToString();
    }

    /// <summary>Returns the output of <c>corosync-qnetd-tool -s</c>.</summary>
    public static string Status(IReadOnlyCollection<QnetdClient> clients, string address, string tls, bool verbose)
    {
        var text = new StringBuilder();
        Line(text, 0, "QNetd address", 3, address);
        Line(text, 0, "TLS", 4, tls);
        Line(text, 0, "Connected clients", 2, $"{clients.Count}");
        Line(text, 0, "Connected clusters", 2, $"{clients.Select(static c => c.Cluster).Distinct().Count()}");
        if (verbose)
        {
            Line(text, 0, "Maximum send/receive size", 1, $"{QnetdMessage.MaxBytes}/{QnetdMessage.MaxBytes} bytes");
        }

        return text.ToString();
    }

    /// <summary>Returns the output of <c>corosync-qdevice-tool -s</c>.</summary>
    public static string Device(QdeviceCore core, QdeviceSettings settings, string cluster, uint node, bool verbose)
    {
        var (ring, members, configured) = core.Cluster;
        var text = new StringBuilder("Qdevice information\n-------------------\n");
        Line(text, 0, "Model", 3, "Net");
        Line(text, 0, "Node ID", 2, $"{node}");
        if (verbose)
        {
            Line(text, 0, "HB interval", 2, $"{settings.TimeoutMs}ms");
            Line(text, 0, "Sync HB interval", 1, $"{settings.SyncTimeoutMs}ms");
        }

        text.Append("Configured node list:\n");
        foreach (var (id, i) in configured.Select(static (id, i) => (id, i)))
        {
            text.Append(CultureInfo.InvariantCulture, $"    {i}\tNode ID = {id}\n");
        }

        if (verbose)
        {
            Line(text, 0, "Heuristics", 2, "Disabled");
            Line(text, 0, "Ring ID", 2, $"{ring}");
        }

        Line(text, 0, "Membership node list", 1, string.Join(", ", members));
        text.Append("\nQdevice-net information\n----------------------\n");
        Line(text, 0, "Cluster name", 2, cluster);
        Line(text, 0, "QNetd host", 2, $"{settings.Host}:{settings.Port}");
        if (verbose)
        {
            Line(text, 0, "Connect timeout", 1, $"{settings.ConnectTimeoutMs}ms");
            Line(text, 0, "HB interval", 2, $"{settings.HeartbeatMs}ms");
            Line(text, 0, "TLS", 3, settings.Tls switch
            {
                QdeviceTls.Required => "Required",
                QdeviceTls.On => "Supported",
                _ => "Unsupported",
            });
        }

        Line(text, 0, "Algorithm", 2, Algorithm(settings.Algorithm, keeps: false));
        Line(text, 0, "Tie-breaker", 2, TieBreaker(settings.TieBreaker));
        if (verbose)
        {
            Line(text, 0, "KAP Tie-breaker", 1, settings.KeepsPartition ? "Enabled" : "Disabled");
            Line(text, 0, "Poll timer running", 1, core.Vote switch
            {
                QnetdVote.Ack => "Yes (cast vote)",
                QnetdVote.Nack => "Yes (do not cast vote)",
                _ => "No",
            });
        }

        Line(text, 0, "State", 3, core.State == QdeviceState.Ready ? "Connected" : "Connect failed");
        return text.ToString();
    }

    private static void Client(StringBuilder text, QnetdClient c, bool verbose)
    {
        text.Append(CultureInfo.InvariantCulture, $"    Node ID {c.NodeId}:\n");
        Line(text, 8, "Client address", 2, c.Address);
        if (verbose)
        {
            Line(text, 8, "HB interval", 2, $"{c.HeartbeatMs}ms");
        }

        Line(text, 8, "Configured node list", 1, string.Join(", ", c.Configured));
        if (verbose)
        {
            Line(text, 8, "Ring ID", 2, $"{c.Ring}");
        }

        Line(text, 8, "Membership node list", 1, string.Join(", ", c.Members));
        if (verbose)
        {
            string heuristics = c.Heuristics switch { 1 => "Pass", 2 => "Fail", _ => "Undefined" };
            Line(text, 8, "Heuristics", 2, $"{heuristics} (membership: {heuristics}, regular: Undefined)");
            Line(text, 8, "TLS active", 2, c.IsSecured ? "Yes (client certificate verified)" : "No");
        }

        Line(text, 8, "Vote", 3,
            c.Algorithm == QnetdAlgorithm.FiftyFifty ? $"No change ({Vote(c.Vote)})" : Vote(c.Vote));
    }

    private static void Line(StringBuilder text, int indent, string name, int tabs, string value) =>
        text.Append(' ', indent).Append(name).Append(':').Append('\t', tabs).Append(value).Append('\n');

    private static string Algorithm(QnetdAlgorithm algorithm, bool keeps) => algorithm switch
    {
        QnetdAlgorithm.FiftyFifty => "Fifty-Fifty split" + (keeps ? " (KAP Tie-breaker)" : ""),
        QnetdAlgorithm.LastManStanding => "LMS",
        QnetdAlgorithm.TwoNodes => "2 Node LMS",
        _ => "Test",
    };

    private static string TieBreaker((byte Kind, uint Node) t) => t.Kind switch
    {
        3 => $"Node with node ID {t.Node}",
        2 => "Node with highest node ID",
        _ => "Node with lowest node ID",
    };

    private static string Vote(QnetdVote vote) => vote switch
    {
        QnetdVote.Ack => "ACK",
        QnetdVote.Nack => "NACK",
        QnetdVote.AskLater => "Ask later",
        QnetdVote.WaitForReply => "Wait for reply",
        _ => "No change",
    };
}
