using System.Net;
using Buoy.Linux;
using Buoy.Linux.Sockets;

namespace Buoy.Splice;

/// <summary>
/// Maintains the conntrack entries of spliced connections. Conntrack sees such a connection's handshakes and nothing
/// after them. The firewall's connection limits count its entries, so they are renewed while the connection lives. Left
/// alone they could stay for five days after it has closed, and a full table refuses every new connection of the node.
/// </summary>
internal sealed class Conntrack : IDisposable
{
    /// <summary>
    /// The timeout of a renewed entry. One pass over the largest table takes 256 s. Without a daemon the entries
    /// expire.
    /// </summary>
    private const ushort LifeSeconds = 600;
    private const int RoundMs = 60_000, RenewedAtOnce = 1024;
    private readonly HashSet<(Endpoint From, Endpoint To)> _kept = [];
    private Queue<(Endpoint From, Endpoint To)> _round = [];
    private ConntrackTable? _table;
    private long _nextRound;

    /// <summary>
    /// Starts renewing the client's and the server's entry. The entry of a peer on this node is skipped, because its
    /// packets still pass conntrack.
    /// </summary>
    public void Keep(in SpliceRecord record, Links links)
    {
        if (_table is not null || ConntrackTable.IsLoaded)
        {
            Keep((record.Client, record.Front), links.Client);
            Keep((record.Source, record.Server), links.Server);
        }
    }

    /// <summary>Deletes a connection's entries, if they were being renewed.</summary>
    public void Forget(in SpliceRecord record)
    {
        Forget((record.Client, record.Front));
        Forget((record.Source, record.Server));
    }

    /// <summary>Renews the next few entries. It is called four times a second.</summary>
    public void Turn(long now)
    {
        if (_round.Count == 0 && now >= _nextRound)
        {
            _round = new(_kept);
            _nextRound = now + RoundMs;
        }

        for (int i = 0; i < RenewedAtOnce && _round.TryDequeue(out var entry); i++)
        {
            if (_kept.Contains(entry))
            {
                _ = Renew(entry);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _table?.Dispose();

    private static IPEndPoint Of(Endpoint end) => new(end.Address.Address, end.Port);

    private void Keep((Endpoint From, Endpoint To) entry, int link)
    {
        if (link != Links.Loopback && Renew(entry))
        {
            _ = _kept.Add(entry);
        }
    }

    private bool Renew((Endpoint From, Endpoint To) entry)
    {
        try
        {
            return (_table ??= new()).Renew(Of(entry.From), Of(entry.To), LifeSeconds);
        }
        catch (LinuxException)
        {
            // Netfilter's netlink interface is not available.
            return false;
        }
    }

    private void Forget((Endpoint From, Endpoint To) entry)
    {
        try
        {
            if (_kept.Remove(entry))
            {
                _table!.Delete(Of(entry.From), Of(entry.To));
            }
        }
        catch (LinuxException)
        {
            // The entry will expire by itself.
        }
    }
}
