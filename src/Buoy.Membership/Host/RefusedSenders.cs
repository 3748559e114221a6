using Buoy.Linux.Sockets;

namespace Buoy.Membership.Host;

/// <summary>Hosts whose datagrams do not fit this node's key or settings. Only the status reads this.</summary>
internal sealed class RefusedSenders
{
    private const int MaxSenders = 32, RecentMs = 10_000;
    private readonly Dictionary<UdpAddress, (bool IsKey, long At)> _senders = [];

    public void Note(UdpAddress from, string drop, long now)
    {
        if (drop is "drop.authentication" or "drop.other-cluster" or "drop.other-crypto")
        {
            // Any host can send such datagrams, so limit the table. A real node that is removed here soon sends again.
            if (_senders.Count > MaxSenders)
            {
                _senders.Clear();
            }

            _senders[from] = (drop == "drop.authentication", now);
        }
    }

    public void Forget(UdpAddress from) => _senders.Remove(from);

    public List<(string Address, bool IsKey)> Recent(long now) =>
        [.. _senders.Where(s => now - s.Value.At < RecentMs).Select(static s => (s.Key.ToString(), s.Value.IsKey))];
}
