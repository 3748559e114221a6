using System.Net;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>A node's interfaces and routes. The methods are called on the splicer's thread.</summary>
public interface ISpliceNetwork
{
    /// <summary>
    /// Returns the index of the Ethernet interface to another host, that of lo for this node, or 0 if there is none.
    /// </summary>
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

/// <summary>
/// Keeps the BPF programs attached where and while they are needed. Use it on the splicer's thread only.
/// </summary>
internal sealed class SpliceInterfaces(BpfAttachments attachments, ISpliceNetwork network, Action<string> log)
{
    private readonly Dictionary<int, string> _failed = [];
    private IReadOnlyList<SpliceLink> _links = [];

    /// <summary>The error if the programs could not be attached to any interface, and otherwise null.</summary>
    public string? Impairment { get; private set; }

    /// <summary>The interfaces that have one of these addresses.</summary>
    public int[] With(IReadOnlyList<IPAddress> addresses) =>
        [.. _links.Where(l => l.Addresses.Any(addresses.Contains)).Select(static l => l.Index)];

    /// <summary>
    /// Returns the interfaces to a connection's peers, and attaches the programs to them. Returns null if an interface
    /// is missing or the programs cannot be attached.
    /// </summary>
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

    /// <summary>
    /// Attaches the programs to every interface at which packets for a floating IP may arrive, or detaches them from
    /// all if they are not needed.
    /// </summary>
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

            // If only some interfaces fail, the error is reported for the connections that use them.
            Impairment = _links.Count(l => Attach(l.Index)) == 0 ? _failed.Values.FirstOrDefault() : null;
        }
        catch (LinuxException)
        {
            // The kernel was busy. The call is repeated in a second.
        }
    }

    /// <summary>
    /// Attaches the programs again where they were removed or shadowed. Returns whether any interface was repaired.
    /// </summary>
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
