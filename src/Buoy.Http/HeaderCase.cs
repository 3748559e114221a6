using System.Collections.Frozen;
using System.Text;

namespace Buoy.Http;

/// <summary>
/// Changes the case of header names for bogus peers (configuration manual 3.2 "h1-case-adjust"). A name keeps its
/// length, so headers that have been written are changed in place.
/// </summary>
public sealed class HeaderCase
{
    private readonly FrozenDictionary<string, byte[]>.AlternateLookup<ReadOnlySpan<char>> _names;
    private readonly int _longest;

    public HeaderCase(IReadOnlyDictionary<string, string> names)
    {
        _longest = names.Keys.Max(n => n.Length);
        _names = names.ToFrozenDictionary(n => n.Key, n => Encoding.Latin1.GetBytes(n.Value), StringComparer.Ordinal)
            .GetAlternateLookup<ReadOnlySpan<char>>();
    }

    /// <summary>
    /// Changes the names in headers that Buoy has written itself, which have uniform line endings and no folded lines.
    /// </summary>
    public unsafe void Apply(byte* head, int length)
    {
        var rest = new Span<byte>(head, length);
        Span<char> name = _longest <= 256 ? stackalloc char[_longest] : new char[_longest];
        for (int line = rest.IndexOf((byte)'\n'); line >= 0; line = rest.IndexOf((byte)'\n'))
        {
            rest = rest[(line + 1)..];
            int colon = rest.IndexOf((byte)':');
            if (colon > 0 && colon <= _longest && Encoding.Latin1.GetChars(rest[..colon], name) == colon
                && _names.TryGetValue(name[..colon], out var adjusted))
            {
                adjusted.CopyTo(rest);
            }
        }
    }
}
