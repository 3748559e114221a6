using System.Runtime.InteropServices;
using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>
/// The memory of the kernel's connection table. The kernel allocates a map in full, so the table grows by blocks as
/// connections arrive. The first block has only <see cref="Few"/> slots. Numbering continues in the second block at the
/// offset where the first one ends, and both share a flow table.
/// </summary>
internal sealed unsafe class KernelSlots : IDisposable
{
    /// <summary>
    /// The slots per block (as in Kernel/layout.h), the maximum number of blocks, and the slots in the first block.
    /// </summary>
    public const int Block = 32768, MaxBlocks = 16, Few = 2048;

    private readonly KernelConnection* _connections;
    private readonly SpliceSettings* _settings;
    private readonly int _blockMaps, _flowMaps;
    private readonly List<nint> _blocks = [];

    /// <summary>Maps the first block, and the blocks that a previous process has added.</summary>
    public KernelSlots(int connections, int settings, int blockMaps, int flowMaps)
    {
        _blockMaps = blockMaps;
        _flowMaps = flowMaps;
        _connections = (KernelConnection*)Bpf.Map(connections, Few * sizeof(KernelConnection));
        _settings = (SpliceSettings*)Bpf.Map(settings, Few * sizeof(SpliceSettings));
        MoreFlows = Find(flowMaps, 0);
        while (Find(blockMaps, _blocks.Count + 1) is { } block)
        {
            Add(block);
        }
    }

    public int Count => Math.Max(Few, _blocks.Count * Block);

    /// <summary>
    /// The descriptor of the second flow table, for the slots that the first does not cover, or null if it does not
    /// exist yet.
    /// </summary>
    public int? MoreFlows { get; private set; }

    public ref KernelConnection this[int index] =>
        ref index < Block ? ref _connections[index] : ref Further(index)->Connection;

    public static int CreateBlock(int places) =>
        Bpf.CreateMap(
            "buoy_block_1", Bpf.Array, sizeof(uint), sizeof(KernelSlot), places, Bpf.Mappable | Bpf.AnyLength);

    public static int CreateFlows(int places) =>
        Bpf.CreateMap("buoy_flows_1", Bpf.Hash, sizeof(Flow), sizeof(uint), 2 * places, Bpf.WithoutReserve);

    /// <summary>Returns the index of the nth slot.</summary>
    public static int PlaceAt(int n) => n < Few ? n : n + Block;

    public static bool HasMoreFlows(int index) => index >= 2 * Block;

    public ref SpliceSettings SettingsOf(int index) =>
        ref index < Block ? ref _settings[index] : ref Further(index)->Settings;

    /// <summary>
    /// Adds a block. Returns false if the table has its maximum size, or if the kernel has no memory.
    /// </summary>
    public bool Grow()
    {
        if (Count == MaxBlocks * Block)
        {
            return false;
        }

        try
        {
            if (MoreFlows is null && Count >= Block)
            {
                MoreFlows = Put(_flowMaps, 0, CreateFlows(MaxBlocks * Block));
            }

            Add(Put(_blockMaps, _blocks.Count + 1, CreateBlock(Block)));
            return true;
        }
        catch (LinuxException)
        {
            return false;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Bpf.Unmap((byte*)_connections, Few * sizeof(KernelConnection));
        Bpf.Unmap((byte*)_settings, Few * sizeof(SpliceSettings));
        _blocks.ForEach(static block => Bpf.Unmap((byte*)block, Block * sizeof(KernelSlot)));
        if (MoreFlows is { } flows)
        {
            _ = DataSyscalls.close(flows);
        }
    }

    private static int? Find(int maps, int index)
    {
        uint id;
        return Bpf.Lookup(maps, &index, &id) == 0 ? Bpf.OpenMap(id) : null;
    }

    private static int Put(int maps, int index, int map)
    {
        int errno = Bpf.Update(maps, &index, &map);
        if (errno != 0)
        {
            _ = DataSyscalls.close(map);
            throw new LinuxException("bpf(BPF_MAP_UPDATE_ELEM)", errno);
        }

        return map;
    }

    private void Add(int block)
    {
        try
        {
            _blocks.Add((nint)Bpf.Map(block, Block * sizeof(KernelSlot)));
        }
        finally
        {
            _ = DataSyscalls.close(block);
        }
    }

    private KernelSlot* Further(int index) => (KernelSlot*)_blocks[(index / Block) - 1] + (index % Block);

    /// <summary>Its size is a multiple of 8, to which the kernel rounds an array's elements.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct KernelSlot
    {
        public KernelConnection Connection;
        public SpliceSettings Settings;
    }
}
