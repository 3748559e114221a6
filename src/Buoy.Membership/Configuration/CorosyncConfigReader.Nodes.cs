using System.Globalization;
using Buoy.Membership.Quorum;
using Buoy.Membership.Totem;

namespace Buoy.Membership.Configuration;

/// <content>nodelist {} and quorum {}.</content>
internal sealed partial class CorosyncConfigReader
{
    private List<NodeSettings> ReadNodes(ConfigSection? list)
    {
        var nodes = new List<NodeSettings>();
        if (list is null)
        {
            return nodes;
        }

        WarnOfUnknown(list, [], ["node"]);
        foreach (var s in list.Sections.Where(s => s.Name == "node"))
        {
            WarnOfUnknown(
                s, [.. Enumerable.Range(0, MaxLinks).Select(AddressKey), "nodeid", "name", "quorum_votes"], []);
            if (s.Entries.Find(e => e.Key is ['r', 'i', 'n', 'g', > '7', '_', 'a', 'd', 'd', 'r']) is { } beyond)
            {
                throw Error(beyond.Line, beyond.Key, "ring0_addr to ring7_addr");
            }

            string ring0 = s.Find("ring0_addr")?.Value ?? throw Error(s.Line, "a node without ring0_addr",
                "ring0_addr");
            int links = 1 + Enumerable.Range(0, MaxLinks).Last(i => s.Find(AddressKey(i)) is not null);
            var node = new NodeSettings
            {
                NodeId = s.Find("nodeid") is null ? 0 : ReadId(s),
                Name = s.Find("name")?.Value ?? HostNames.InAddress(ring0),
                Addresses = [.. Enumerable.Range(0, links).Select(i => s.Find(AddressKey(i))?.Value ?? "")],
                Votes = Number(s, "quorum_votes", 1, 0, 1000),
                Line = s.Line,
            };
            if (node.NodeId != 0 && nodes.Exists(n => n.NodeId == node.NodeId))
            {
                throw Error(s.Find("nodeid")!.Line, $"nodeid {node.NodeId} a second time", "an id per node");
            }

            if (node.Name.Length > 0 && nodes.Exists(n => n.Name == node.Name))
            {
                Warn(s.Line, $"node '{node.Name}' a second time: a lookup by name finds only the first");
            }

            nodes.Add(node);
        }

        if (nodes.Count > TotemLimits.Members)
        {
            throw Error(list.Line, $"{nodes.Count} nodes", $"at most {TotemLimits.Members}");
        }

        return nodes;
    }

    private static string AddressKey(int link) => $"ring{link}_addr";

    private uint ReadId(ConfigSection node)
    {
        if (node.Find("nodeid") is not { } entry)
        {
            return 0;
        }

        if (uint.TryParse(entry.Value, NumberStyles.None, CultureInfo.InvariantCulture, out uint id))
        {
            return id;
        }

        throw Error(entry.Line, $"nodeid: {entry.Value}", $"a number of 1 to {uint.MaxValue}");
    }

    private const string WithoutProvider =
        "this node never has quorum, and resources run only where no-quorum-policy allows that; expected quorum { "
            + "provider: corosync_votequorum }";

    private QuorumSettings ReadQuorum(ConfigSection? s, List<NodeSettings> nodes)
    {
        int listed = nodes.Sum(n => n.Votes);
        if (s is null)
        {
            Warn(1, $"no section 'quorum': {WithoutProvider}");
            return new QuorumSettings { ExpectedVotes = listed, Enabled = false };
        }

        WarnOfUnknown(s, ["provider", "expected_votes", "votes", "two_node", "wait_for_all", "last_man_standing",
            "last_man_standing_window", "auto_tie_breaker", "auto_tie_breaker_node", "allow_downscale",
            "expected_votes_tracking"], ["device"]);
        if (s.Find("provider") is not { } provider)
        {
            Warn(s.Line, $"no provider in quorum: {WithoutProvider}");
            return new QuorumSettings { ExpectedVotes = listed, Enabled = false };
        }

        _ = OneOf(provider, "corosync_votequorum");
        bool downscale = Switch(s, "allow_downscale", false);
        if (downscale)
        {
            Warn(s.Find("allow_downscale")!.Line,
                "allow_downscale is, as votequorum(5) says, incomplete and unsupported");
        }

        bool twoNode = Switch(s, "two_node", false);
        int expected = Number(s, "expected_votes", 0, 0);
        bool given = expected > 0;
        int deviceVotes = 0;
        if (s.Sections.Find(static inner => inner.Name == "device") is { } section)
        {
            if (twoNode)
            {
                throw Error(s.Find("two_node")!.Line, "two_node beside a quorum device", "one of them");
            }

            (_device, deviceVotes) = ReadDevice(section, nodes);
            listed += deviceVotes;
        }

        int line = s.Find("expected_votes")?.Line ?? s.Line;
        if (!given && nodes.Count == 0)
        {
            throw Error(line, "neither expected_votes nor a node list", "quorum.expected_votes");
        }

        if (given && nodes.Count > 0 && expected < listed)
        {
            Warn(line, $"expected_votes: {expected} is less than the node list's {listed} votes: "
                + "it rises when they are seen, before that fewer nodes may have quorum");
        }

        if (!given)
        {
            expected = listed;
        }

        var tie = ReadTieBreaker(s);
        if (twoNode && tie is not null)
        {
            Warn(s.Find("two_node")!.Line, "two_node has no effect beside auto_tie_breaker");
            twoNode = false;
        }

        if (twoNode && Math.Max(expected, listed) != 2)
        {
            throw Error(s.Find("two_node")!.Line, $"two_node with {expected} expected votes",
                "two_node only with 2 expected votes");
        }

        bool waitForAll = Switch(s, "wait_for_all", twoNode);
        bool lastMan = Switch(s, "last_man_standing", false);
        if (lastMan && (nodes.Exists(n => n.Votes != 1) || twoNode))
        {
            Warn(s.Find("last_man_standing")!.Line,
                "last_man_standing is off: it needs one vote per node and no two_node");
            lastMan = false;
        }

        if (tie is not null && expected % 2 == 1 && !waitForAll)
        {
            if (lastMan)
            {
                throw Error(s.Find("auto_tie_breaker")!.Line,
                    "auto_tie_breaker and last_man_standing with odd expected votes",
                    "wait_for_all: 1 with them");
            }

            Warn(s.Find("auto_tie_breaker")!.Line,
                "auto_tie_breaker is off: expected votes are odd and wait_for_all is off");
            tie = null;
        }

        return new QuorumSettings
        {
            ExpectedVotes = expected,
            DefaultVotes = Number(s, "votes", 1, 0),
            DeviceVotes = deviceVotes,
            TwoNode = twoNode,
            WaitForAll = waitForAll,
            LastManStanding = lastMan,
            LastManStandingWindow = NumberOrDefault(s, "last_man_standing_window", 10_000, 1),
            AutoTieBreaker = tie,
            AllowDownscale = downscale,
            ExpectedVotesTracking = downscale || Switch(s, "expected_votes_tracking", false),
        };
    }

    private Qnetd.QdeviceSettings? _device;

    /// <summary>Reads quorum.device, as described in corosync-qdevice(8).</summary>
    private (Qnetd.QdeviceSettings Settings, int Votes) ReadDevice(ConfigSection s, List<NodeSettings> nodes)
    {
        WarnOfUnknown(s, ["model", "votes", "timeout", "sync_timeout"], ["net", "heuristics"]);
        if (s.Find("model") is not { Value: "net" } model)
        {
            throw Error(s.Find("model")?.Line ?? s.Line, $"model: {s.Find("model")?.Value}", "model: net");
        }

        if (s.Sections.Find(static inner => inner.Name == "heuristics") is { } heuristics
            && heuristics.Find("mode") is { Value: not "off" } mode)
        {
            throw Error(mode.Line, $"heuristics.mode: {mode.Value}", "off: heuristics are not supported");
        }

        var net = s.Sections.Find(static inner => inner.Name == "net")
            ?? throw Error(model.Line, "a device without net", "net { host: NAME }");
        WarnOfUnknown(net, ["host", "port", "tls", "algorithm", "tie_breaker", "connect_timeout", "force_ip_version",
            "keep_active_partition_tie_breaker"], []);
        string algorithm = net.Find("algorithm")?.Value ?? "ffsplit";
        bool halves = algorithm == "ffsplit";
        if (!halves && algorithm != "lms")
        {
            throw Error(net.Find("algorithm")!.Line, $"algorithm: {algorithm}", "ffsplit or lms");
        }

        int nodeVotes = nodes.Sum(static n => n.Votes), votes = Number(s, "votes", halves ? 1 : nodeVotes - 1, 1);
        if (halves && (votes != 1 || nodes.Count % 2 == 1 || nodes.Exists(static n => n.Votes != 1)))
        {
            throw Error(net.Line, $"ffsplit with {nodes.Count} nodes and votes: {votes}",
                "an even number of nodes with one vote each, and votes: 1");
        }

        int timeout = NumberOrDefault(s, "timeout", 10_000, 1250);
        string breaker = net.Find("tie_breaker")?.Value ?? "lowest";
        return (new Qnetd.QdeviceSettings
        {
            Host = net.Find("host")?.Value ?? throw Error(net.Line, "net without host", "host: NAME"),
            Port = (ushort)Number(net, "port", 5403, 1, ushort.MaxValue),
            Tls = net.Find("tls")?.Value switch
            {
                null or "on" => Qnetd.QdeviceTls.On,
                "off" => Qnetd.QdeviceTls.Off,
                "required" => Qnetd.QdeviceTls.Required,
                var other => throw Error(net.Find("tls")!.Line, $"tls: {other}", "on, off or required"),
            },
            Algorithm = halves ? Qnetd.QnetdAlgorithm.FiftyFifty : Qnetd.QnetdAlgorithm.LastManStanding,
            TieBreaker = breaker switch
            {
                "lowest" => (1, 0),
                "highest" => (2, 0),
                _ when uint.TryParse(breaker, out uint id) && id > 0 => ((byte)3, id),
                _ => throw Error(
                    net.Find("tie_breaker")!.Line, $"tie_breaker: {breaker}", "lowest, highest or a node id"),
            },
            KeepsPartition = net.Find("keep_active_partition_tie_breaker")?.Value is not ("off" or "no" or "0"),
            TimeoutMs = timeout,
            SyncTimeoutMs = NumberOrDefault(s, "sync_timeout", 30_000, 1250),
            ConnectTimeoutMs = NumberOrDefault(net, "connect_timeout", timeout * 8 / 10, 1000),
        }, votes);
    }

    private TieBreaker? ReadTieBreaker(ConfigSection s)
    {
        string node = s.Find("auto_tie_breaker_node")?.Value ?? "lowest";
        if (!Switch(s, "auto_tie_breaker", false))
        {
            return null;
        }

        if (node is "lowest" or "highest")
        {
            return new TieBreaker(node == "highest", []);
        }

        var ids = node.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(t => uint.TryParse(t, out uint id)
            ? id : 0).ToList();
        if (ids.Count > 0 && !ids.Contains(0))
        {
            return new TieBreaker(false, ids);
        }

        throw Error(
            s.Find("auto_tie_breaker_node")!.Line, $"auto_tie_breaker_node: {node}",
                "lowest, highest or a list of node ids");
    }
}
