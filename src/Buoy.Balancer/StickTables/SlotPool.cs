namespace Buoy.Balancer.StickTables;

/// <summary>
/// Slots of one size in native memory, which the garbage collector does not scan. A slot never moves and stays readable
/// until <see cref="FreeAll"/>, so an iteration can pause anywhere. A free slot is all zeros, except for the free-list
/// pointer at its start.
/// </summary>
internal sealed unsafe class SlotPool(int slotBytes)
{
    private const int ChunkBytes = 4096;
    private readonly int _perChunk = Math.Max(1, ChunkBytes / slotBytes);
    private readonly List<nint> _chunks = [];
    private void** _free;

    /// <summary>The number of slots that are or were in use.</summary>
    public int Count { get; private set; }

    public void* this[int index] => (byte*)_chunks[index / _perChunk] + (index % _perChunk * slotBytes);

    /// <summary>Returns a zeroed slot.</summary>
    public void* Take()
    {
        if (_free != null)
        {
            void** slot = _free;
            _free = (void**)*slot;
            *slot = null;
            return slot;
        }

        if (Count == _chunks.Count * _perChunk)
        {
            _chunks.Add((nint)NativeMemory.AllocZeroed((nuint)_perChunk, (nuint)slotBytes));
        }

        return this[Count++];
    }

    public void Return(void* slot)
    {
        NativeMemory.Clear(slot, (nuint)slotBytes);
        *(void**)slot = _free;
        _free = (void**)slot;
    }

    public void FreeAll() => _chunks.ForEach(static chunk => NativeMemory.Free((void*)chunk));
}
