using System.Net;
using Buoy.Linux;
using Buoy.Membership;
using Buoy.Network;

namespace Buoy.Cluster.Addresses;

/// <summary>The IP addresses of the cluster's nodes, absent ones too. Floating IPs may be among them.</summary>
/// <param name="reported">Returns the addresses that the other nodes reported last.</param>
internal sealed class NodeAddresses(IClusterEngine engine, Func<IEnumerable<IPAddress>> reported)
{
    private const int HoldMs = 10_000;
    private IPAddress[] _known = [];
    private long? _readAt;

    /// <summary>This node's subnets, as of the last call of <see cref="All"/>.</summary>
    public IReadOnlyList<IPNetwork> Subnets { get; private set; } = [];

    public IEnumerable<IPAddress> All()
    {
        if (_readAt is not { } at || EventLoop.Now - at > HoldMs)
        {
            Read();
        }

        return _known.Concat(reported());
    }

    /// <summary>
    /// Drops the cache, so that the next call of <see cref="All"/> asks the ring and the kernel again.
    /// </summary>
    public void Forget() => _readAt = null;

    private void Read()
    {
        _readAt = EventLoop.Now;
        try
        {
            using var stack = new NetworkStack();
            // This is the filter that the other nodes use for their reports. It leaves out kube-proxy's dummy interface
            // with its thousands of addresses.
            var own = stack.View.Addresses(static l => Announcer.Applies(l) && l.IsUp)
                .ConvertAll(static e => e.Address);
            Subnets = [.. own.Select(static a => new IPNetwork(a.Address, a.PrefixLength)).Distinct()];
            _known =
            [
                .. own.Select(static a => a.Address),
                .. engine.Status.Nodes.SelectMany(static n => n.Addresses)
                    .Select(static a => IPAddress.TryParse(a, out var ip) ? ip : null).OfType<IPAddress>(),
            ];
        }
        catch (LinuxException)
        {
            // Keep the last known addresses until the next read.
        }
    }
}
