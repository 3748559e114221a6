using System.Runtime.CompilerServices;

namespace Buoy.Splice;

/// <summary>The fields of a <see cref="SplicedConnection"/>.</summary>
internal struct ConnectionState
{
    public SpliceRecord Record;
    public KeepAlive ClientAlive, ServerAlive;
    public long Since, ToldAt, AskedAt;
    public long? OverSince, OrphanUntil;
    public uint Generation;
    public bool IsOurs, IsInherited, IsClosing, AwaitsOwner, HasStandbyRoutes;
}

/// <summary>
/// The connection states by slot, in pinned arrays that hold no references. A garbage collection pauses the loop that
/// renews the leases, so it must not have to mark or move an object for each connection.
/// </summary>
internal sealed unsafe class ConnectionStates
{
    private const int Chunk = 1024;
    private readonly List<ConnectionState[]> _chunks = [];

    /// <summary>Initializes a slot's state for a new connection, with the next generation number.</summary>
    public SplicedConnection Create(int place, in SpliceRecord record, long now)
    {
        while (_chunks.Count <= place / Chunk)
        {
            _chunks.Add(GC.AllocateArray<ConnectionState>(Chunk, pinned: true));
        }

        ref var state = ref _chunks[place / Chunk][place % Chunk];
        state = new ConnectionState
        {
            Record = record, Since = now, ToldAt = now, AskedAt = now, Generation = state.Generation + 1,
        };
        return new SplicedConnection((nint)Unsafe.AsPointer(ref state), place, state.Generation);
    }
}
