using System.Net;

namespace Buoy.Splice;

/// <summary>A node's interfaces and routes. Asked on the splicer's thread.</summary>
public interface ISpliceNetwork
{
    /// <summary>The Ethernet interface through which another host is reached; 0: there is none.</summary>
    int LinkTo(IPAddress peer);

    /// <summary>The Ethernet interfaces that have addresses.</summary>
    IReadOnlyList<SpliceLink> Links();
}

/// <summary>An interface.</summary>
public sealed record SpliceLink(int Index, string Name, IReadOnlyList<IPAddress> Addresses);

/// <summary>Keeps the programs attached where and while they are needed. On the splicer's thread only.</summary>
internal sealed class SpliceInterfaces(Attachments attachments, ISpliceNetwork network, Action<string> log)
{
    private readonly Dictionary<int, string> _failed = [];
    private IReadOnlyList<SpliceLink> _links = [];

    /// <summary>Why an interface cannot have the programs; null: all can.</summary>
    public string? Lack { get; private set; }

    /// <summary>The interfaces that have one of these addresses.</summary>
    public int[] With(IReadOnlyList<IPAddress> addresses) =>
        [.. _links.Where(l => l.Addresses.Any(addresses.Contains)).Select(static l => l.Index)];

    /// <summary>The interfaces to a connection's peers, with the programs at them; null: there are none.</summary>
    public Links? Of(in SpliceRecord record)
    {
        if (_links.Count == 0)
        {
            _ = Keep();
        }

        int client = network.LinkTo(record.Client.Address.Address);
        int server = network.LinkTo(record.Server.Address.Address);
        return client > 0 && server > 0 && Attach(client) && Attach(server) ? new Links(client, server) : null;
    }

    /// <summary>Attaches them at every interface at which packets for a floating IP may arrive.</summary>
    /// <returns>Whether they had been missing at one.</returns>
    public bool Keep()
    {
        var lost = attachments.TakeLost();
        lost.ForEach(link => attachments.Attach(link));
        _links = network.Links();
        _failed.Clear();
        foreach (var link in _links)
        {
            if (Attach(link.Index) && lost.Contains(link.Index))
            {
                log($"the BPF programs at {link.Name} were removed or shadowed: they are attached again");
            }
        }

        // Connections whose packets use another interface say so themselves.
        Lack = _links.Count > 0 && _failed.Count >= _links.Count ? _failed.Values.First() : null;
        return lost.Count > 0;
    }

    /// <summary>Nothing needs them.</summary>
    public void Detach()
    {
        attachments.Detach();
        _links = [];
    }

    private bool Attach(int link)
    {
        if (!_failed.ContainsKey(link) && attachments.Attach(link) is { } why)
        {
            _failed[link] = $"no BPF program on {_links.FirstOrDefault(l => l.Index == link)?.Name}: {why}";
        }

        return !_failed.ContainsKey(link);
    }
}
