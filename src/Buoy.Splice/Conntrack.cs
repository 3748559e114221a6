using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>
/// Connection tracking sees a spliced connection's handshakes and never its end. Its two entries would stay for five
/// days, and a full table refuses every new connection of the node.
/// </summary>
internal sealed class Conntrack : IDisposable
{
    private ConntrackTable? _table;

    /// <summary>Deletes both entries, but not that of a peer on this node: its packets still pass conntrack.</summary>
    public void Forget(in SpliceRecord record, Links links = default)
    {
        if (_table is null && !ConntrackTable.IsLoaded)
        {
            return;
        }

        try
        {
            Delete(record.Client, record.Front, links.Client);
            Delete(record.Source, record.Server, links.Server);
        }
        catch (LinuxException)
        {
            // No netlink for netfilter: nothing can be deleted.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _table?.Dispose();

    private void Delete(in Endpoint from, in Endpoint to, int link)
    {
        if (link != Links.Loopback)
        {
            (_table ??= new()).Delete(new(from.Address.Address, from.Port), new(to.Address.Address, to.Port));
        }
    }
}
