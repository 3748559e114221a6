using Buoy.Linux;
using Buoy.Network.Floating;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>
/// One <see cref="NeighbourProbe"/> for all floating IPs of an interface. Each probe receives every response, so one
/// for each address would cost the square of their number, just when a takeover needs the time.
/// </summary>
public sealed class SharedNeighbours(EventLoop loop, NetworkStack stack, Func<MacAddress, bool> isMember)
{
    private readonly Dictionary<int, (NeighbourProbe Probe, HashSet<AddressHost> Hosts, long AskAt)> _links = [];

    public void Ask(LinkInfo link, AddressHost host)
    {
        if (!_links.TryGetValue(link.Index, out var shared))
        {
            HashSet<AddressHost> hosts = [];
            shared = (new(loop, stack, isMember, (_, _) => hosts.ToList().ForEach(static h => h.OnNeighbour()))
            {
                Hints = () => hosts.SelectMany(static h => h.PeersNeighbours),
            }, hosts, 0);
        }

        shared.Hosts.Add(host);
        if (EventLoop.Now >= shared.AskAt)
        {
            _links[link.Index] = shared with { AskAt = EventLoop.Now + (AddressTimes.HeartbeatMs / 2) };
            shared.Probe.Ask(link);
        }
    }

    public void Leave(LinkInfo link, AddressHost host)
    {
        if (_links.TryGetValue(link.Index, out var shared) && shared.Hosts.Remove(host) && shared.Hosts.Count == 0)
        {
            _links.Remove(link.Index);
            shared.Probe.Dispose();
        }
    }
}
