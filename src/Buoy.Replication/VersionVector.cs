using System.Globalization;

namespace Buoy.Replication;

/// <summary>
/// The entries that a snapshot contains, as a version vector. One process's entries arrive in the order of their
/// stamps, so the latest stamp of each origin stands for all before it.
/// </summary>
public sealed class VersionVector
{
    /// <summary>It tells a vector from a key in <see cref="Frame.Until"/>, and sorts after all keys.</summary>
    private const char Prefix = '~';

    private readonly SortedDictionary<int, long> _latest = [];
    private long _floor;

    public static bool IsSnapshot(Frame entry) => entry.Until.StartsWith(Prefix);

    public static VersionVector Of(Frame snapshot)
    {
        long[] stamps = [.. snapshot.Until[1..].Split(' ')
            .Select(static word => long.TryParse(word, CultureInfo.InvariantCulture, out long stamp) ? stamp : 0)];
        var horizon = new VersionVector { _floor = stamps[0] };
        Array.ForEach(stamps[1..], horizon.Add);
        return horizon;
    }

    public bool Covers(long stamp) => stamp <= Math.Max(_floor, _latest.GetValueOrDefault(Journal.OriginOf(stamp)));

    public void Add(long stamp)
    {
        if (!Covers(stamp))
        {
            _latest[Journal.OriginOf(stamp)] = stamp;
        }
    }

    /// <summary>
    /// Covers all stamps up to this one. Used for an entry that has replaced the earlier ones of all origins.
    /// </summary>
    public void AddAllUpTo(long stamp) => _floor = Math.Max(_floor, stamp);

    /// <summary>Returns the form in which <see cref="Frame.Until"/> carries the vector.</summary>
    public override string ToString() =>
        Prefix + string.Join(' ', _latest.Values.Where(s => s > _floor).Prepend(_floor));
}
