using System.Globalization;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>corosync-quorumtool.</summary>
internal sealed class CorosyncQuorumTool(ShellServices services)
{
    private const string Usage = """
        Usage: corosync-quorumtool [OPTION …]
        Says whether the cluster has quorum, and who votes.

          -s          the quorum and the members; the default
          -m          the same, again at each change
          -l          only the members
          -a          all addresses of each member
          -i          addresses in place of names
          -H          node ids as hexadecimal numbers
          -o a|n|i    sorts by address (the default), name or id
          -p          a form for scripts
          -e VOTES    sets the expected votes
          -v VOTES    refused: set quorum_votes in corosync.conf, and reload
          -n NODEID   the node that -v means
          -f          accepted; there is no quorum device to remove
          -V          the version
          -h          this text

        Example:
          corosync-quorumtool -s

        """;

    private static readonly Dictionary<char, string> s_options = new()
    {
        ['s'] = "s", ['m'] = "m", ['l'] = "l", ['a'] = "a", ['p'] = "p", ['v'] = "v", ['n'] = "n", ['e'] = "e",
        ['H'] = "H",
        ['i'] = "i", ['o'] = "o", ['f'] = "f", ['h'] = "h", ['V'] = "V",
    };

    /// <summary>
    /// Runs corosync-quorumtool(8). With -s it returns 0 if the cluster is quorate and 2 if not. It returns 1 on an
    /// error.
    /// </summary>
    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        var options = new OptionReader(args, s_options, "vneo", []);
        if (options.Problem is { } problem)
        {
            error.Write($"corosync-quorumtool: {problem}\n");
            output.Write(Usage);
            return 1;
        }

        if (options.Has("h"))
        {
            output.Write(Usage);
            return 0;
        }

        if (options.Has("V"))
        {
            output.Write(
                "corosync-quorumtool version: "
                    + $"{typeof(CorosyncQuorumTool).Assembly.GetName().Version?.ToString(3)}-buoy\n");
            return 0;
        }

        if (UsageError(options) is { } wrong)
        {
            error.Write(wrong);
            return 1;
        }

        return services.WithCluster(error, CorosyncTexts.NoQuorum, connection =>
        {
            if (options.Value("e") is { } to)
            {
                try
                {
                    connection.Call(ControlCommand.SetExpectedVotes, null, ("votes", to));
                    return 0;
                }
                catch (CibException x)
                {
                    error.Write($"Unable to set expected votes: CS_ERR_INVALID_PARAM\n{x.Message}\n");
                    return 1;
                }
            }

            MembershipReport m = connection.Membership();
            if (options.Value("v") is { } ours)
            {
                error.Write($"Unable to set votes {ours} for nodeid: {options.Value("n") ?? $"{m.NodeId}"}: "
                    + "CS_ERR_NOT_SUPPORTED\nchange quorum_votes in corosync.conf and reload it (corosync-cfgtool "
                    + "-R)\n");
                return 1;
            }

            if (options.Has("f"))
            {
                // Buoy registers no quorum device, so there is nothing to unregister. Corosync prints nothing in that
                // case either.
                return 0;
            }

            if (options.Has("m"))
            {
                return Monitor(connection, options, output, error);
            }

            bool list = options.Has("l") && !options.Has("s");
            Print(m, options, output, !list);
            return list || m.Quorate ? 0 : 2;
        });
    }

    private static string? UsageError(OptionReader options)
    {
        if (options.Value("e") is { } e
            && !(int.TryParse(e, CultureInfo.InvariantCulture, out int expected) && expected > 0))
        {
            return $"corosync-quorumtool: -e: expected a number from 1 on, found '{e}'\n";
        }

        if (options.Value("v") is { } v
            && !(int.TryParse(v, CultureInfo.InvariantCulture, out int votes) && votes >= 0))
        {
            return $"corosync-quorumtool: -v: expected a number from 0 on, found '{v}'\n";
        }

        if (options.Value("n") is { } n && !(uint.TryParse(n, CultureInfo.InvariantCulture, out uint id) && id > 0))
        {
            return $"corosync-quorumtool: -n: expected a node id from 1 on, found '{n}'\n";
        }

        if (options.Value("o") is { } o && o is not ("a" or "i" or "n"))
        {
            return $"corosync-quorumtool: -o: expected a, n or i, found '{o}'\n";
        }

        return null;
    }

    /// <summary>
    /// Implements -m: prints the status now and at every change, until the tool is stopped or the daemon exits.
    /// </summary>
    private int Monitor(Cluster.ControlConnection connection, OptionReader options, TextWriter output, TextWriter error)
    {
        using var client = ServiceClient.TryConnect(services.ControlSocket is { } s
            ? Path.Combine(Path.GetDirectoryName(s)!, ServiceProtocol.SocketName) : null);
        if (client is null)
        {
            error.Write("Cannot initialize QUORUM service\n");
            return 1;
        }

        client.TrackQuorum();
        while (client.Read(out var e))
        {
            if (e.Kind == ServiceProtocol.Quorum)
            {
                Print(connection.Membership(), options, output, status: true);
                output.Write("\n");
                output.Flush();
            }
        }

        return 1;
    }

    private void Print(MembershipReport m, OptionReader options, TextWriter output, bool status) => PrintQuorum(
        m, output, services.Now(), status, options.Has("H"), options.Has("i"), options.Has("a"), options.Has("p"),
        options.Value("o") ?? "a");

    /// <summary>Prints the output of -s, or that of -l if <paramref name="status"/> is false.</summary>
    public static void PrintQuorum(MembershipReport m, TextWriter o, DateTimeOffset now, bool status, bool hex = false,
        bool addresses = false, bool all = false, bool parsable = false, string order = "a")
    {
        var present = m.Members.Where(x => x.Present).OrderBy(x => order == "n" ? x.Name : "", StringComparer.Ordinal)
            .ThenBy(x => x.NodeId).ToList();
        if (status)
        {
            o.Write("Quorum information\n------------------\n");
            o.Write($"Date:             {CibDocument.CTime(now)}\n");
            o.Write($"Quorum provider:  {m.QuorumProvider}\nNodes:            {present.Count}\nNode ID:          "
                + $"{Id(m.NodeId, hex).Trim()}\n");
            o.Write($"Ring ID:          {m.RingRep}.{m.RingSeq:x}\nQuorate:          {(m.Quorate ? "Yes" : "No")}\n");
            o.Write("\nVotequorum information\n----------------------\n");
            o.Write($"Expected votes:   {m.ExpectedVotes}\nHighest expected: {m.HighestExpected}\nTotal votes:      "
                + $"{m.TotalVotes}\n");
            o.Write($"Quorum:           {m.Quorum} {(m.Quorate ? " " : "Activity blocked")}\n");
            o.Write($"Flags:            {string.Concat(m.Flags.Select(f => f + " "))}\n");
        }

        o.Write("\nMembership information\n----------------------\n    Nodeid      Votes "
            + $"{(parsable ? "   Qdevice " : "")}Name\n");
        foreach (MemberReport x in present)
        {
            string name = x.Name;
            if (addresses && x.Addresses.Count > 0)
            {
                name = string.Join(", ", all ? x.Addresses : x.Addresses.Take(1));
            }

            string qdevice = parsable ? "        NR " : "";
            string local = x.Local ? " (local)" : "";
            o.Write($"{Id(x.NodeId, hex)} {x.Votes,10} {qdevice}{name}{local}\n");
        }
    }

    private static string Id(uint id, bool hex)
    {
        if (hex)
        {
            return "0x" + id.ToString("x8", CultureInfo.InvariantCulture);
        }

        return id.ToString(CultureInfo.InvariantCulture).PadLeft(10);
    }
}
