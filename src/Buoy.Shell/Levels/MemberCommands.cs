using System.Globalization;
using Buoy.Control;
using Buoy.Linux.Sockets;
using Buoy.Service;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Levels;

/// <summary>
/// crm cluster init, join and remove. crmsh logs into the other nodes, but here each command acts on its own node, and
/// a new node joins with a one-time code.
/// </summary>
internal sealed class MemberCommands(Crm crm)
{
    private const string Common = "-y, --yes\n-q, --quiet\n";

    private static readonly OptionText InitOptions = new(Common + """
        -n, --name=NAME
        -i, --interface=IF
        -A, --admin-ip=IP
        -t, --transport=TRANSPORT
        -N, --node=HOST
        -S, --enable-sbd
        -w, --watchdog=DEVICE
        -s, --sbd-device=DEVICE
        --qnetd-hostname=HOST
        """);

    private static readonly OptionText JoinOptions = new(Common + "-c, --cluster-node=HOST\n--code=CODE");
    private static readonly OptionText RemoveOptions = new(Common + "-c, --cluster-node=HOST\n-F, --force");

    /// <summary>Runs init, join or remove. Returns false after printing an error.</summary>
    public bool Run(string command, IReadOnlyList<string> a)
    {
        OptionText options = command switch
        {
            "init" => InitOptions,
            "join" => JoinOptions,
            _ => RemoveOptions,
        };
        string? problem = Execute(command, options.Read([.. a]));
        if (problem is not null)
        {
            crm.Messages.Error($"cluster.{command}: {problem}");
        }

        return problem is null;
    }

    /// <summary>Returns the error message, or null on success.</summary>
    private string? Execute(string command, GivenOptions o)
    {
        if (o.Problem is not null)
        {
            return $"{o.Problem}; crm help cluster {command} lists the options";
        }

        if (!crm.Source.IsLive)
        {
            return "it changes this machine, so it does not work on a file or a shadow copy";
        }

        if (command == "remove")
        {
            return Remove(o);
        }

        if (o.Rest.Count > 0)
        {
            return $"found '{o.Rest[0]}': single stages are not supported";
        }

        return command == "init" ? Init(o) : Join(o);
    }

    private string? Init(GivenOptions o)
    {
        List<string> words = ["--no-invite"];
        foreach ((string name, string? value) in o.All)
        {
            switch (name)
            {
                case "name":
                    words.AddRange("--cluster", value!);
                    break;
                case "admin-ip":
                    words.AddRange("--address", value!);
                    break;
                case "interface" when words.Contains("--node-address"):
                    return "a cluster begins with one link: crm corosync link add makes more once all nodes are in";
                case "interface" when AddressOf(value!) is { } address:
                    words.AddRange("--node-address", address);
                    break;
                case "interface":
                    return $"-i is '{value}', expected an interface with an address, or an address of this machine";
                case "transport" when value != "knet":
                    return $"-t is '{value}', expected knet; for another transport write corosync.conf first";
                case "node":
                    return "-N is not supported: run buoy invite here and crm cluster join on that node afterwards";
                case "enable-sbd" or "watchdog" or "sbd-device":
                    return $"--{name} is not supported: crm sbd configure sets a watchdog up afterwards";
                case "qnetd-hostname":
                    return $"--{name} is not supported: crm cluster witness add names a witness afterwards";
            }
        }

        if (crm.Services.SetUp("init", [.. words]) != 0)
        {
            return "the cluster is not set up";
        }

        if (!o.Has("quiet"))
        {
            crm.Messages.Info("for each further node run buoy invite here, and crm cluster join -c HOST there");
        }

        return null;
    }

    private static string? AddressOf(string given) => UdpInterfaces.List()
        .Where(i => i.Name == given || (UdpAddress.Parse(given) is { } address && i.Address.IsSame(address)))
        .OrderBy(i => i.Address.IsV6).Select(i => i.Address.ToString()).FirstOrDefault();

    private string? Join(GivenOptions o)
    {
        if (o.Value("cluster-node") is not { } host)
        {
            return "expected -c HOST, a node on which buoy invite runs";
        }

        if (o.Has("yes") && !o.Has("code"))
        {
            return $"with -y nothing is asked: expected --code CODE, which buoy invite prints on {host}";
        }

        string?[] words = [host.Split('@')[^1], o.Value("code"), crm.Force ? "--force" : null];
        if (crm.Services.SetUp("join", [.. words.OfType<string>()]) == 0)
        {
            return null;
        }

        return "this node has not joined";
    }

    private string? Remove(GivenOptions o)
    {
        if (o.Rest.Append(o.Value("cluster-node")).OfType<string>().ToArray() is not [var name])
        {
            return "expected the name of one node";
        }

        var file = new CorosyncFile(crm);
        CorosyncText text = file.Read();
        IReadOnlyList<NodeView> nodes = crm.Services.Status(crm.Source.Query(), crm.Services.Now()).Nodes;
        NodeView? node = nodes.FirstOrDefault(n => n.Name == name);
        CorosyncText.Section? listed = text.Nodes.FirstOrDefault(
            n => CorosyncText.NameOf(n) == name || n["ring0_addr"] == name
                || (node is not null && n["nodeid"] == node.Id));
        node ??= nodes.FirstOrDefault(n => listed is not null
            && (n.Id == listed["nodeid"] || n.Name == listed["name"]));
        if (node is null && listed is null)
        {
            return $"'{name}' is no node: expected one of {string.Join(", ", nodes.Select(n => n.Name))}";
        }

        if (node is { Online: true } or { Pending: true })
        {
            return $"{name} is online: run crm cluster disable and crm cluster stop there, "
                + "then remove it on another node";
        }

        if (node is { Unclean: true } or { ExpectedUp: true } && !crm.Force && !o.Has("force"))
        {
            return $"{name} did not leave in order and may still run resources: make sure that it is off, then use -F";
        }

        if (listed is not null)
        {
            Unlist(file, text, listed);
        }
        else if (text.Nodes.Count == 0)
        {
            crm.Messages.Warning($"{file.Path} has no nodelist: lower quorum.expected_votes on every node yourself");
        }

        if (node is not null)
        {
            NodeLevel.Forget(crm, node);
        }

        crm.Messages.Info($"{name} still has the cluster's configuration: do not start the cluster there again");
        RenewKey(name);
        return null;
    }

    private void RenewKey(string removed)
    {
        try
        {
            crm.Connection.Call(ControlCommand.RenewKey);
            crm.Messages.Info("the ring gets a new key as soon as all nodes can take it. Then make a new backup, and "
                + "update any copy of authkey that you deploy");
        }
        catch (Cib.CibException e)
        {
            crm.Messages.Warning($"nothing keeps {removed} out of the ring until you change the key: {e.Message}");
        }
    }

    private void Unlist(CorosyncFile file, CorosyncText text, CorosyncText.Section node)
    {
        string? id = node["nodeid"];
        text.Remove(node);
        foreach (CorosyncText.Section quorum in text.Sections("quorum"))
        {
            bool pair = text.Nodes.Count == 2 && text.Sections("quorum.device").Count == 0;
            text.Set(quorum, "two_node", pair ? "1" : null);
            if (int.TryParse(quorum["expected_votes"], CultureInfo.InvariantCulture, out int expected)
                && int.TryParse(node["quorum_votes"] ?? "1", CultureInfo.InvariantCulture, out int votes))
            {
                text.Set(quorum, "expected_votes", $"{Math.Max(1, expected - votes)}");
            }
        }

        if (text.Nodes.Count == 1)
        {
            file.Write(text);
            crm.Connection.Call(ControlCommand.Reload);
        }
        else if (!new SharedFiles(crm.Connection, crm.Output).ChangeRingFile(file.Path, () => file.Write(text), id))
        {
            crm.Messages.Info(file.HowToSpread);
        }
    }
}
