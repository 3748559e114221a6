using System.Collections;
using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// An ordered list of the servers of one backend, or of all. The runtime API adds and deletes servers (management
/// manual 9.3 <c>add server</c>). No change moves a server within an array, so a shard that iterates over one sees
/// a consistent state without a lock. Only the control thread changes it.
/// </summary>
[CollectionBuilder(typeof(ServerList), nameof(Create))]
public sealed class ServerList : IReadOnlyList<ServerConfig>
{
    /// <summary>The array of <see cref="_used"/>, which spares the indexer a step. It may have spare room.</summary>
    private volatile ServerConfig[] _items;
    private volatile Part _used;
    private int _version;

    public ServerList(IEnumerable<ServerConfig> servers)
    {
        _items = [.. servers];
        _used = new(_items);
    }

    /// <inheritdoc/>
    public int Count => _used.Servers.Count;

    /// <summary>A counter that is incremented by every change.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <inheritdoc/>
    public ServerConfig this[int index] => _items[index];

    /// <summary>A snapshot of the servers, for a loop that must not allocate.</summary>
    /// <remarks>The implicit conversion would make the native compiler emit a segment type for every span.</remarks>
    internal ReadOnlySpan<ServerConfig> Span => _used.Servers.AsSpan();

    /// <summary>For collection expressions.</summary>
    public static ServerList Create(ReadOnlySpan<ServerConfig> servers) => new(servers.ToArray());

    /// <summary>Creates a list with its own copy of the servers.</summary>
    public static implicit operator ServerList(List<ServerConfig> servers) => new(servers);

    /// <inheritdoc cref="op_Implicit(List{ServerConfig})"/>
    public static implicit operator ServerList(ServerConfig[] servers) => new(servers);

    /// <inheritdoc/>
    public IEnumerator<ServerConfig> GetEnumerator() => _used.Servers.GetEnumerator();

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    internal void Add(ServerConfig server) => Put(Count, server);

    internal void Remove(ServerConfig server) => Replace(_used.Servers.Where(s => s != server).ToArray());

    /// <summary>
    /// Appends a server if the index is the list's length, and otherwise replaces the deleted server at that index.
    /// </summary>
    internal void Put(int index, ServerConfig server)
    {
        var items = _items;
        if (index == items.Length)
        {
            Array.Resize(ref items, index + (index / 8) + 1);
        }

        Volatile.Write(ref items[index], server);
        Replace(new(items, 0, Math.Max(Count, index + 1)));
    }

    private void Replace(ArraySegment<ServerConfig> servers)
    {
        _items = servers.Array!;
        _used = new(servers);
        Volatile.Write(ref _version, _version + 1);
    }

    /// <summary>An object, so that the array and the count are read together.</summary>
    private sealed record Part(ArraySegment<ServerConfig> Servers);
}
