using System.Net;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>A node's interfaces and routes. Asked on the splicer's thread.</summary>
public interface ISpliceNetwork
{
    /// <summary>The Ethernet interface to another host, or lo to this node; 0: there is none.</summary>
    /// <param name="source">The floating IP, which may be on another node now.</param>
    int LinkTo(IPAddress peer, IPAddress source);

    /// <summary>Whether no router is between this node and a host.</summary>
    bool IsNeighbour(IPAddress peer, IPAddress source) => false;

    /// <summary>Whether packets with a firewall mark take another route.</summary>
    bool RoutesByMark(IPAddress peer, IPAddress source, uint mark) => false;

    /// <summary>The Ethernet interfaces that have addresses.</summary>
    IReadOnlyList<SpliceLink> Links();
}

/// <summary>An interface.</summary>
public sealed record SpliceLink(int Index, string Name, IReadOnlyList<IPAddress> Addresses);

/// <summary>Keeps the programs attached where and while they are needed. On the splicer's thread only.</summary>
internal sealed class SpliceInterfaces(BpfAttachments attachments, ISpliceNetwork network, Action<string> log)
{
    private readonly Dictionary<int, string> _failed = [];
    private IReadOnlyList<SpliceLink> _links = [];

    /// <summary>Why an interface cannot have the programs; null: all can.</summary>
    public string? Impairment { get; private set; }

    /// <summary>The interfaces that have one of these addresses.</summary>
    public int[] With(IReadOnlyList<IPAddress> addresses) =>
        [.. _links.Where(l => l.Addresses.Any(addresses.Contains)).Select(static l => l.Index)];

    /// <summary>The interfaces to a connection's peers, with the programs at them; null: there are none.</summary>
    public Links? Of(in SpliceRecord record)
    {
        try
        {
            if (_links.Count == 0)
            {
                Keep(needed: true);
            }

            int client = network.LinkTo(record.Client.Address.Address, record.Front.Address.Address);
            int server = network.LinkTo(record.Server.Address.Address, record.Source.Address.Address);
            if (client > 0 && server > 0 && Attach(client) && Attach(server))
            {
                return new Links(client, server);
            }

            return null;
        }
        catch (LinuxException)
        {
            return null;
        }
    }

    /// <summary>
    /// Whether a client is a container or a guest of this node. Other nodes may have no route to it but the default
    /// one, or have the same addresses behind them.
    /// </summary>
    public bool IsBehindNode(in SpliceRecord record, Links links, int[] floating) =>
        links.Client != Links.Loopback && links.Client != links.Server && floating.Length > 0
        && !floating.Contains(links.Client)
        && network.IsNeighbour(record.Client.Address.Address, record.Front.Address.Address);

    /// <summary>Whether packets are known to take the same route without their mark.</summary>
    public bool IgnoresMark(WireAddress peer, WireAddress source, uint mark)
    {
        try
        {
            return !network.RoutesByMark(peer.Address, source.Address, mark);
        }
        catch (LinuxException)
        {
            return false;
        }
    }

    /// <summary>Attaches them at every interface at which packets for a floating IP may arrive, or at none.</summary>
    public void Keep(bool needed)
    {
        try
        {
            _links = needed ? network.Links() : [];
            _failed.Clear();
            if (!needed)
            {
                attachments.Detach();
            }

            // If only some fail, the connections that use those say so.
            Impairment = _links.Count(l => Attach(l.Index)) == 0 ? _failed.Values.FirstOrDefault() : null;
        }
        catch (LinuxException)
        {
            // The kernel was busy; it is asked again in a second.
        }
    }

    /// <summary>Attaches them again where somebody has removed or shadowed them. False: nobody has.</summary>
    public bool Repair()
    {
        try
        {
            var repaired = attachments.TakeLost().FindAll(Attach);
            repaired.ForEach(link =>
                log($"the BPF programs at {NameOf(link)} were removed or shadowed: they are attached again"));
            return repaired.Count > 0;
        }
        catch (LinuxException)
        {
            return false;
        }
    }

    private string NameOf(int link) => _links.FirstOrDefault(l => l.Index == link)?.Name ?? $"interface {link}";

    private bool Attach(int link)
    {
        if (!_failed.ContainsKey(link) && attachments.Attach(link) is { } why)
        {
            _failed[link] = $"no BPF program on {NameOf(link)}: {why}";
        }

        return !_failed.ContainsKey(link);
    }
}
