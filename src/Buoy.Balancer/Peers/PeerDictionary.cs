using Buoy.Balancer.Language;

namespace Buoy.Balancer.Peers;

/// <summary>
/// The dictionary of server names on a connection between peers. A name is sent in full once, and afterwards by its
/// number. An entry consists of the total length, the number and, for a new name, its length and text.
/// </summary>
internal sealed class PeerDictionary
{
    private readonly Dictionary<string, int> _sent = new(StringComparer.Ordinal);
    private readonly string?[] _received = new string?[PeerTable.DictionarySize + 1];
    private int _next;

    public void Write(List<byte> into, string? name)
    {
        if (name is null)
        {
            into.Add(0);
            return;
        }

        var content = new List<byte>();
        if (_sent.TryGetValue(name, out int id))
        {
            PeerNumbers.Write(content, id);
        }
        else
        {
            id = (_next++ % PeerTable.DictionarySize) + 1;
            foreach (string old in _sent.Where(s => s.Value == id).Select(s => s.Key).ToList())
            {
                _sent.Remove(old);
            }

            _sent.Add(name, id);
            PeerNumbers.Write(content, id);
            PeerNumbers.Write(content, name.Length);
            content.AddRange(ByteText.Bytes(name));
        }

        PeerNumbers.Write(into, content.Count);
        into.AddRange(content);
    }

    public bool Read(ref ReadOnlySpan<byte> from, out string? name)
    {
        name = null;
        if (!PeerNumbers.Read(ref from, out long length) || (ulong)length > (ulong)from.Length)
        {
            return false;
        }

        var content = from[..(int)length];
        from = from[(int)length..];
        if (content.IsEmpty)
        {
            return true;
        }

        if (!PeerNumbers.Read(ref content, out long id) || id is < 1 or > PeerTable.DictionarySize)
        {
            return false;
        }

        if (PeerNumbers.Read(ref content, out long size))
        {
            if ((ulong)size > (ulong)content.Length)
            {
                return false;
            }

            _received[id] = ByteText.Of(content[..(int)size]);
        }

        name = _received[id];
        return true;
    }
}
