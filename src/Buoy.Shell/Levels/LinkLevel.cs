using System.Globalization;
using System.Net;
using Buoy.Shell.Cluster;
using Section = Buoy.Shell.Cluster.CorosyncText.Section;

namespace Buoy.Shell.Levels;

/// <summary>crm corosync link: the networks that the ring runs over, in this node's corosync.conf.</summary>
internal sealed class LinkLevel(Crm crm) : Level(crm)
{
    private const int MaxLinks = 8;

    private static readonly string[] Options =
    [
        "mcastport", "knet_link_priority", "knet_ping_interval", "knet_ping_timeout", "knet_ping_precision",
        "knet_pong_count", "knet_transport",
    ];

    public override string Name => "link";

    public override IReadOnlyList<string> Commands { get; } = ["show", "add", "update", "remove"];

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        var file = new CorosyncFile(Crm);
        CorosyncText text = file.Read();
        int[] links = [.. Enumerable.Range(0, MaxLinks).Where(l => text.Nodes.Any(n => n[Address(l)] is not null))];
        if (links.Length == 0 || text.Sections("totem").Count == 0)
        {
            return Refuse(command, $"{file.Path} names no links: expected totem, and a nodelist with addresses");
        }

        if (command == "show")
        {
            if (a.Count == 0)
            {
                return Show(text, links);
            }

            return Refuse(command, $"expected no arguments, found '{a[0]}'");
        }

        int link = 0;
        if (command != "add" && !(a.Count > 0 && int.TryParse(a[0], CultureInfo.InvariantCulture, out link)
            && links.Contains(link)))
        {
            return Refuse(command, $"expected the number of a link first: {string.Join(", ", links)}");
        }

        string? problem = command switch
        {
            "add" => Add(text, links, a),
            "update" => a.Count > 1
                ? Change(text, link, [.. a.Skip(1)]) : "expected NODE=ADDRESS or options NAME=VALUE",
            _ when a.Count > 1 => $"expected one link, found '{a[1]}' too",
            _ => links.Length > 1 ? Remove(text, link) : "the last link cannot be removed",
        };
        if (problem is not null)
        {
            return Refuse(command, problem);
        }

        file.Write(text);
        Crm.Messages.Info(command == "update" && a[1] != "options"
            ? $"copy {file.Path} to the other nodes, then restart the cluster on all: a link in use keeps its addresses"
            : file.HowToSpread);
        return true;
    }

    private bool Show(CorosyncText text, int[] links)
    {
        foreach (int link in links)
        {
            Crm.Output.Write($"Link {link}:\n  Node addresses:\n"
                + string.Concat(text.Nodes.Select(
                    n => $"    Node {n["nodeid"]}: {CorosyncText.NameOf(n)}\t{n[Address(link)]}\n"))
                + "\n  Options:\n"
                + string.Concat(Interfaces(text, link).SelectMany(i => i.Values).Where(v => Options.Contains(v.Key))
                    .Select(v => $"    {v.Key}:\t{v.Value}\n"))
                + "\n");
        }

        return true;
    }

    private static string? Add(CorosyncText text, int[] links, IReadOnlyList<string> words)
    {
        if (links.Length == MaxLinks)
        {
            return $"there are {MaxLinks} links already, which is the limit";
        }

        int link = Enumerable.Range(0, MaxLinks).Except(links).First();
        return Change(text, link, words) ?? text.Nodes.Where(n => n[Address(link)] is null)
            .Select(n => $"every node needs an address: expected {CorosyncText.NameOf(n)}=ADDRESS").FirstOrDefault();
    }

    private static string? Change(CorosyncText text, int link, IReadOnlyList<string> words) =>
        words.TakeWhile(w => w != "options").Select(w => SetAddress(text, link, w))
            .Concat(words.SkipWhile(w => w != "options").Skip(1).Select(w => SetOption(text, link, w)))
            .FirstOrDefault(problem => problem is not null);

    private static string? SetAddress(CorosyncText text, int link, string word)
    {
        // IPAddress.TryParse also accepts short forms such as 10.1 for 10.0.0.1, so an IPv4 address must be written in
        // full.
        if (word.Split('=') is not [var name, var address] || !IPAddress.TryParse(address, out IPAddress? ip)
            || !(address.Contains(':') || ip.ToString() == address))
        {
            return $"found '{word}', expected NODE=ADDRESS with an IP address";
        }

        if (text.Nodes.FirstOrDefault(n => CorosyncText.NameOf(n) == name) is not { } node)
        {
            return $"'{name}' is no node: expected {string.Join(", ", text.Nodes.Select(CorosyncText.NameOf))}";
        }

        text.Set(node, Address(link), address);
        if (text.Nodes.SelectMany(n => n.Values).Count(v => v.Key != "name" && v.Value == address) > 1)
        {
            return $"{address} is in use already";
        }

        return null;
    }

    private static string? SetOption(CorosyncText text, int link, string word)
    {
        if (word.Split('=') is not [var name, var value] || !Options.Contains(name)
            || !value.All(char.IsAsciiLetterOrDigit))
        {
            return $"found '{word}', expected NAME=VALUE with one of {string.Join(", ", Options)}";
        }

        if (Interfaces(text, link).LastOrDefault() is not { } section)
        {
            section = text.Add(text.Sections("totem")[0], "interface");
            text.Set(section, "linknumber", $"{link}");
        }

        text.Set(section, name, value.Length > 0 ? value : null);
        return null;
    }

    private static string? Remove(CorosyncText text, int link)
    {
        foreach (Section node in text.Nodes)
        {
            text.Set(node, Address(link), null);
        }

        Interfaces(text, link).ForEach(text.Remove);
        return null;
    }

    private static string Address(int link) => $"ring{link}_addr";

    private static List<Section> Interfaces(CorosyncText text, int link) =>
        text.Sections("totem.interface").FindAll(i => (i["linknumber"] ?? i["ringnumber"] ?? "0") == $"{link}");
}
