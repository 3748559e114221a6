using System.Globalization;

namespace Buoy.Membership.Services;

/// <summary>The result of a change to cmap.</summary>
public enum MapStatus
{
    Ok,

    /// <summary>There is no such key.</summary>
    NotExist,

    /// <summary>The key is read only.</summary>
    Access,

    /// <summary>
    /// The key's name is invalid. It must have 3 to 255 characters from a-z A-Z 0-9 . _ - / : (Corosync returns
    /// CS_ERR_NAME_TOO_LONG for every invalid name).
    /// </summary>
    Name,

    /// <summary>The value is not valid for its type.</summary>
    Value,
}

/// <summary>What happened to a key.</summary>
public enum MapEvent
{
    Create,

    /// <summary>The key's value or type has changed.</summary>
    Modify,

    Delete,
}

/// <summary>
/// A cmap value: its type (i8 … u64, flt, dbl, str or bin) and its text. A bin value is written in hexadecimal digits.
/// </summary>
public readonly record struct MapValue(string Type, string Text);

/// <summary>A subscription to the changes of one key, or of all keys with a prefix.</summary>
public sealed record MapTracker(string Key, bool Prefix, Action<MapEvent, string, MapValue> Notify);

/// <summary>
/// cmap, the key-value map of a node (cmap_overview(3)), with typed values, read-only keys, and tracking by key or
/// prefix. Setting a key to its current type and value does not count as a change.
/// </summary>
public sealed class ConfigurationMap
{
    private const int MinName = 3;
    private const int MaxName = 255;

    /// <summary>
    /// The limit on the total number of keys, beyond which users cannot set any. cmap is not meant for bulk data.
    /// </summary>
    private const int MaxKeys = 65536;

    private readonly SortedDictionary<string, MapValue> _values = new(StringComparer.Ordinal);
    private readonly HashSet<string> _readOnly = new(StringComparer.Ordinal);
    private readonly List<MapTracker> _trackers = [];

    /// <summary>All keys, in their order.</summary>
    public IReadOnlyDictionary<string, MapValue> Values => _values;

    /// <summary>The number of trackers. While there are none, the values need not be kept up to date.</summary>
    public int Trackers => _trackers.Count;

    /// <summary>A user sets a key.</summary>
    public MapStatus Set(string key, MapValue value)
    {
        if (key.Length is < MinName or > MaxName || !key.All(IsNameChar))
        {
            return MapStatus.Name;
        }

        if (_readOnly.Contains(key) || _values.Count >= MaxKeys)
        {
            return MapStatus.Access;
        }

        if (!IsOfItsType(value))
        {
            return MapStatus.Value;
        }

        Put(key, value);
        return MapStatus.Ok;
    }

    /// <summary>A user deletes a key.</summary>
    public MapStatus Delete(string key)
    {
        if (!_values.ContainsKey(key))
        {
            return MapStatus.NotExist;
        }

        if (_readOnly.Contains(key))
        {
            return MapStatus.Access;
        }

        Remove(key);
        return MapStatus.Ok;
    }

    /// <summary>
    /// Replaces the daemon's own read-only keys with exactly these, by adding, changing and removing keys. If a key is
    /// given twice, the last value wins.
    /// </summary>
    public void Refresh(IEnumerable<KeyValuePair<string, MapValue>> own)
    {
        var now = new Dictionary<string, MapValue>(StringComparer.Ordinal);
        foreach (var (key, value) in own)
        {
            now[key] = value;
        }

        foreach (string gone in _readOnly.Where(k => !now.ContainsKey(k)).ToList())
        {
            _readOnly.Remove(gone);
            Remove(gone);
        }

        foreach (var (key, value) in now)
        {
            _readOnly.Add(key);
            Put(key, value);
        }
    }

    /// <summary>Starts notifying a tracker.</summary>
    public void Add(MapTracker tracker) => _trackers.Add(tracker);

    /// <summary>Stops notifying a tracker.</summary>
    public void Remove(MapTracker tracker) => _trackers.Remove(tracker);

    private static bool IsNameChar(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-' or '/' or ':';

    private static bool IsOfItsType(MapValue v)
    {
        var c = CultureInfo.InvariantCulture;
        const NumberStyles Whole = NumberStyles.AllowLeadingSign;
        return v.Type switch
        {
            "i8" => sbyte.TryParse(v.Text, Whole, c, out _),
            "u8" => byte.TryParse(v.Text, Whole, c, out _),
            "i16" => short.TryParse(v.Text, Whole, c, out _),
            "u16" => ushort.TryParse(v.Text, Whole, c, out _),
            "i32" => int.TryParse(v.Text, Whole, c, out _),
            "u32" => uint.TryParse(v.Text, Whole, c, out _),
            "i64" => long.TryParse(v.Text, Whole, c, out _),
            "u64" => ulong.TryParse(v.Text, Whole, c, out _),
            "flt" or "dbl" => double.TryParse(v.Text, NumberStyles.Float, c, out _),
            "str" => true,
            "bin" => v.Text.Length % 2 == 0 && v.Text.All(char.IsAsciiHexDigit),
            _ => false,
        };
    }

    private void Put(string key, MapValue value)
    {
        bool had = _values.TryGetValue(key, out var old);
        if (!had || old != value)
        {
            _values[key] = value;
            Notify(had ? MapEvent.Modify : MapEvent.Create, key, value);
        }
    }

    private void Remove(string key)
    {
        if (_values.Remove(key, out var old))
        {
            Notify(MapEvent.Delete, key, old);
        }
    }

    private void Notify(MapEvent what, string key, MapValue value)
    {
        foreach (var t in _trackers.ToList())
        {
            if (t.Prefix ? key.StartsWith(t.Key, StringComparison.Ordinal) : key == t.Key)
            {
                t.Notify(what, key, value);
            }
        }
    }
}
