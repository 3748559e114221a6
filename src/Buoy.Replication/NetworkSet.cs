namespace Buoy.Replication;

/// <summary>Says whether an address lies in any of many networks. It is immutable, and a lookup allocates nothing.
/// </summary>
public sealed class NetworkSet
{
    private const int HighShift = 16;

    private readonly uint[] _firsts4, _lasts4;
    private readonly UInt128[] _firsts6, _lasts6;

    /// <summary>
    /// For each /16 of IPv4, how many networks begin before it. A search of all would miss the cache at most steps.
    /// </summary>
    private readonly int[] _before = new int[(1 << HighShift) + 1];

    public NetworkSet(IEnumerable<ClientNetwork> networks)
    {
        var all = ClientNetwork.Outermost(networks);
        var ipv4 = all.FindAll(static network => network.IsIPv4);
        var ipv6 = all[ipv4.Count..];
        _firsts4 = [.. ipv4.Select(static network => (uint)network.First)];
        _lasts4 = [.. ipv4.Select(static network => (uint)network.Last)];
        _firsts6 = [.. ipv6.Select(static network => network.First)];
        _lasts6 = [.. ipv6.Select(static network => network.Last)];
        foreach (uint first in _firsts4)
        {
            _before[(first >> HighShift) + 1]++;
        }

        for (int high = 1; high < _before.Length; high++)
        {
            _before[high] += _before[high - 1];
        }
    }

    /// <param name="address">In the form of <see cref="ClientNetwork.First"/>.</param>
    public bool Contains(UInt128 address)
    {
        if (ClientNetwork.IsMapped(address))
        {
            return Contains((uint)address);
        }

        int found = _firsts6.AsSpan().BinarySearch(address);
        return found >= 0 || (~found > 0 && address <= _lasts6[~found - 1]);
    }

    public bool Contains(uint ipv4)
    {
        uint high = ipv4 >> HighShift;
        int from = _before[high];
        int found = _firsts4.AsSpan(from.._before[high + 1]).BinarySearch(ipv4);
        int previous = from + ~found - 1;
        return found >= 0 || (previous >= 0 && ipv4 <= _lasts4[previous]);
    }
}
