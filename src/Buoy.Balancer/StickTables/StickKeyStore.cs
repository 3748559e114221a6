namespace Buoy.Balancer.StickTables;

/// <summary>
/// Holds the keys that a stream's stick rules produced until a server has responded. It is reused from stream to
/// stream.
/// </summary>
internal sealed class StickKeyStore
{
    private byte[] _bytes = [];
    private (int Offset, int Length)[] _keys = [];
    private int _rules;
    private int _used;

    /// <summary>Drops all keys, and makes room for the given number of rules.</summary>
    public void Reset(int rules)
    {
        if (_keys.Length < rules)
        {
            _keys = new (int, int)[rules];
        }

        _keys.AsSpan(0, rules).Fill((-1, 0));
        _rules = rules;
        _used = 0;
    }

    public void Set(int rule, ReadOnlySpan<byte> key)
    {
        if (_used + key.Length > _bytes.Length)
        {
            Array.Resize(ref _bytes, Math.Max(_used + key.Length, _bytes.Length * 2));
        }

        key.CopyTo(_bytes.AsSpan(_used));
        _keys[rule] = (_used, key.Length);
        _used += key.Length;
    }

    /// <summary>Gets a rule's key. Returns false if the rule produced none.</summary>
    public bool TryGet(int rule, out ReadOnlySpan<byte> key)
    {
        var (offset, length) = rule < _rules ? _keys[rule] : (-1, 0);
        key = offset < 0 ? default : _bytes.AsSpan(offset, length);
        return offset >= 0;
    }
}
