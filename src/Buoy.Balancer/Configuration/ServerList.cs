using System.Collections;
using System.Runtime.CompilerServices;

namespace Buoy.Balancer.Configuration;

/// <summary>
/// An ordered list of the servers of one backend, or of all. The runtime API adds and deletes servers (management
/// manual 9.3 <c>add server</c>). Every change replaces the whole array, so a shard that iterates over it sees a
/// consistent state without a lock. Only the control thread changes it.
/// </summary>
[CollectionBuilder(typeof(ServerList), nameof(Create))]
public sealed class ServerList(IEnumerable<ServerConfig> servers) : IReadOnlyList<ServerConfig>
{
    private volatile ServerConfig[] _items = [.. servers];
    private int _version;

    /// <inheritdoc/>
    public int Count => _items.Length;

    /// <summary>A counter that is incremented by every change.</summary>
    public int Version => Volatile.Read(ref _version);

    /// <inheritdoc/>
    public ServerConfig this[int index] => _items[index];

    /// <summary>A snapshot of the servers, for a loop that must not allocate.</summary>
    internal ReadOnlySpan<ServerConfig> Span => _items;

    /// <summary>For collection expressions.</summary>
    public static ServerList Create(ReadOnlySpan<ServerConfig> servers) => new(servers.ToArray());

    /// <summary>Creates a list with its own copy of the servers.</summary>
    public static implicit operator ServerList(List<ServerConfig> servers) => new(servers);

    /// <inheritdoc cref="op_Implicit(List{ServerConfig})"/>
    public static implicit operator ServerList(ServerConfig[] servers) => new(servers);

    /// <inheritdoc/>
    public IEnumerator<ServerConfig> GetEnumerator() => ((IEnumerable<ServerConfig>)_items).GetEnumerator();

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => _items.GetEnumerator();

    internal void Add(ServerConfig server) => Replace([.. _items, server]);

    internal void Remove(ServerConfig server) => Replace([.. _items.Where(s => s != server)]);

    /// <summary>
    /// Appends a server if the index is the list's length, and otherwise replaces the deleted server at that index.
    /// </summary>
    internal void Put(int index, ServerConfig server) =>
        Replace(index == _items.Length ? [.. _items, server] : [.. _items[..index], server, .. _items[(index + 1)..]]);

    private void Replace(ServerConfig[] items)
    {
        _items = items;
        Volatile.Write(ref _version, _version + 1);
    }
}
