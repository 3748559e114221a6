using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>A backend's persistence cookie, ready for use: names and values as bytes.</summary>
internal sealed class CookiePlan
{
    private readonly Dictionary<string, int[]> _servers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int[]>.AlternateLookup<ReadOnlySpan<char>> _lookup;
    private readonly Dictionary<int, byte[]> _values = [];
    private readonly ProxyConfig _backend;
    private readonly DynamicCookies? _dynamic;
    private long _made = -1;

    public CookiePlan(ProxyConfig backend, DynamicCookies? dynamic)
    {
        _backend = backend;
        _dynamic = dynamic;
        Config = backend.Cookie!;
        Name = Encoding.Latin1.GetBytes(Config.Name);
        Attributes = Encoding.Latin1.GetBytes(Config.Attributes);
        Persist = backend.Persist;
        _lookup = _servers.GetAlternateLookup<ReadOnlySpan<char>>();
        Fill(null);
    }

    /// <summary>Recomputes the dynamic cookie values if the secret, a server or its address has changed.</summary>
    public void Refresh(ServerTable table)
    {
        if (_dynamic is null || (_made < 0 && !_dynamic.Now.Enabled))
        {
            return;
        }

        long version = _dynamic.Now.Version + ((long)_backend.Servers.Version << 16);
        foreach (var s in _backend.Servers)
        {
            version += (long)Volatile.Read(ref table[s.Index].Generation) << 32;
        }

        if (version != _made)
        {
            _made = version;
            Fill(table);
        }
    }

    private void Fill(ServerTable? table)
    {
        _servers.Clear();
        _values.Clear();
        var dynamic = _dynamic?.Now;
        foreach (var s in _backend.Servers)
        {
            string? value = s.Cookie;
            if (value is null && dynamic is { Enabled: true, Key: { } key } && table?.AddressOf(s.Index) is { } address)
            {
                value = DynamicCookies.Value(key, address, table[s.Index].Port);
            }

            if (value is not null)
            {
                _servers[value] = [.. _servers.GetValueOrDefault(value, []), s.Index];
                _values[s.Index] = Encoding.Latin1.GetBytes(value);
            }
        }
    }

    public CookieConfig Config { get; }
    public byte[] Name { get; }

    /// <summary>The cookie's attributes as they are sent, starting with the path.</summary>
    public byte[] Attributes { get; }

    /// <summary>option persist: servers that are down are tried too.</summary>
    public bool Persist { get; }

    public bool HasDates => Config.MaxIdle > 0 || Config.MaxLife > 0;

    /// <summary>The servers with that value, in the order of the file.</summary>
    public int[] Find(ReadOnlySpan<byte> value)
    {
        Span<char> text = stackalloc char[256];
        if (value.Length > text.Length)
        {
            return [];
        }

        Encoding.Latin1.GetChars(value, text);
        if (!_lookup.TryGetValue(text[..value.Length], out int[]? servers))
        {
            return [];
        }

        return servers;
    }

    /// <summary>Returns a server's cookie value, or null if it has none.</summary>
    public byte[]? Of(int server) => _values.GetValueOrDefault(server);
}
