using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>
/// Connection tracking sees a spliced connection's handshakes and never its end. Its two entries would stay for five
/// days, and a full table refuses every new connection of the node.
/// </summary>
internal sealed class Conntrack : IDisposable
{
    private const ushort Delete = 0x102, Acknowledge = 4, Nested = 0x8000;
    private const ushort Original = 1, Addresses = 1, Protocol = 2, Number = 1, FromPort = 2, ToPort = 3;
    private NetlinkSocket? _socket;

    /// <summary>Deletes both entries, but not that of a peer on this node: its packets still pass conntrack.</summary>
    public void Forget(in SpliceRecord record, Links links = default)
    {
        // A request would load the modules on a node that has no use for them.
        if (_socket is null && !File.Exists("/proc/sys/net/netfilter/nf_conntrack_count"))
        {
            return;
        }

        try
        {
            _socket ??= NetlinkSocket.OpenNetfilter();
            _ = links.Client == Links.Loopback ? 0 : Request(record.Client, record.Front).Ask(_socket);
            _ = links.Server == Links.Loopback ? 0 : Request(record.Source, record.Server).Ask(_socket);
        }
        catch (LinuxException)
        {
            // No netlink for netfilter: nothing can be deleted.
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _socket?.Dispose();

    private static NetlinkWriter Request(in Endpoint from, in Endpoint to)
    {
        bool v4 = from.Address.IsIPv4;
        var r = new NetlinkWriter(
            Delete, Acknowledge, 0, [(byte)(v4 ? DataSyscalls.AF_INET : DataSyscalls.AF_INET6), 0, 0, 0]);
        int tuple = r.Open(Original | Nested), part = r.Open(Addresses | Nested);
        r.Attribute((ushort)(v4 ? 1 : 3), from.Address.Address.GetAddressBytes())
            .Attribute((ushort)(v4 ? 2 : 4), to.Address.Address.GetAddressBytes()).Close(part);
        part = r.Open(Protocol | Nested);
        r.Attribute(Number, [DataSyscalls.IPPROTO_TCP]).Attribute(FromPort, BitConverter.GetBytes(from.PortWire))
            .Attribute(ToPort, BitConverter.GetBytes(to.PortWire)).Close(part);
        r.Close(tuple);
        return r;
    }
}
