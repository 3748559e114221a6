using System.Runtime.CompilerServices;
using Buoy.Linux;
using Buoy.Linux.Processes;

namespace Buoy.Splice;

/// <summary>
/// The BPF programs and the memory that they share with this process: one slot for each connection, and a flow table
/// that maps a packet's addresses and ports to its slot. The programs keep running without this process, and the next
/// process finds them on the interfaces.
/// </summary>
public sealed unsafe class SpliceKernel : IDisposable
{
    private const int Block = KernelSlots.Block;
    private const int EventBytes = 1 << 18, MaxDatagrams = 4096, MaxAddresses = 1024;
    private const string ConnectionsName = "buoy_conns_2";
    private readonly int[] _maps;
    private readonly int _flows, _floating;
    private readonly HashSet<WireAddress> _addresses = [];
    private readonly byte* _eventRead;
    private readonly byte* _eventWritten;
    private readonly KernelSlots _places;
    private bool _disposed;

    private SpliceKernel(int[] maps, BpfAttachments attachments)
    {
        _maps = maps;
        _flows = maps[0];
        EventsFd = maps[2];
        _floating = maps[4];
        Attachments = attachments;
        _places = new KernelSlots(maps[1], maps[5], maps[6], maps[7]);
        _eventRead = Bpf.Map(EventsFd, Environment.SystemPageSize);
        // The kernel maps the ring buffer twice in a row, so that an entry never wraps around its end.
        _eventWritten = Bpf.Map(EventsFd, Environment.SystemPageSize + (2 * EventBytes), Environment.SystemPageSize,
            write: false);
    }

    /// <summary>The current number of slots. Each takes 312 bytes, and two entries of a flow table.</summary>
    public int Capacity => _places.Count;

    /// <summary>A descriptor that is readable when there are events.</summary>
    public int EventsFd { get; }

    /// <summary>Where the programs are attached.</summary>
    internal BpfAttachments Attachments { get; }

    /// <summary>The connection in a slot.</summary>
    public ref KernelConnection this[int index] => ref _places[index];

    /// <summary>Returns whether a previous process left the programs attached to one of these interfaces.</summary>
    public static bool IsLeft(IEnumerable<int> links) => links.Any(static l => BpfAttachments.Left(l) is not null);

    /// <summary>
    /// Loads the programs, and takes over the connections that a previous process left on one of these interfaces.
    /// Throws <see cref="LinuxException"/> if the kernel or the process's privileges do not allow it.
    /// </summary>
    /// <param name="classic">Attach as tc filters even where the kernel has tcx.</param>
    public static SpliceKernel Open(IReadOnlyCollection<int> links, bool classic = false)
    {
        ProcessControl.RaiseMemlockLimit();
        int[] former = [.. links.Where(static l => BpfAttachments.Left(l) is not null)];
        List<int> opened = former.Length > 0 && BpfAttachments.Left(former[0]) is { } id ? [.. Bpf.MapsOf(id)] : [];
        try
        {
            // The number in a map's name is the version of its layout.
            int[] maps =
            [
                Map("buoy_flows_2", Bpf.Hash, sizeof(Flow), sizeof(uint), 2 * Block, Bpf.WithoutReserve),
                Map(ConnectionsName, Bpf.Array, sizeof(uint), sizeof(KernelConnection), KernelSlots.Few, Bpf.Mappable),
                Map("buoy_events_1", Bpf.RingBuffer, 0, 0, EventBytes, 0),
                Map("buoy_frags_1", Bpf.RecentHash, 3 * sizeof(uint), sizeof(uint), MaxDatagrams, 0),
                Map("buoy_addrs_1", Bpf.Hash, sizeof(WireAddress), sizeof(uint), MaxAddresses, Bpf.WithoutReserve),
                Map("buoy_terms_2", Bpf.Array, sizeof(uint), sizeof(SpliceSettings), KernelSlots.Few, Bpf.Mappable),
                Map("buoy_blocks_2", Bpf.ArrayOfMaps, sizeof(uint), sizeof(uint), KernelSlots.MaxBlocks + 1, 0,
                    KernelSlots.CreateBlock),
                Map("buoy_tables_2", Bpf.ArrayOfMaps, sizeof(uint), sizeof(uint), 1, 0, KernelSlots.CreateFlows),
            ];
            string[] symbols =
                ["flows", "connections", "events", "datagrams", "floating", "", "more_connections", "more_flows"];
            using var file = typeof(SpliceKernel).Assembly.GetManifestResourceStream("splice.bpf.o")!;
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            var programs = new BpfObject(bytes);
            int arriving = Load(BpfAttachments.ArrivingName, "tc/arriving");
            int leaving = Load(BpfAttachments.LeavingName, "tc/leaving");
            Bpf.BindMap(arriving, maps[5]);
            var kernel = new SpliceKernel(maps, new BpfAttachments(arriving, leaving, classic));
            _ = opened.RemoveAll(fd => maps.Contains(fd) || fd == arriving || fd == leaving);
            foreach (int link in former)
            {
                _ = kernel.Attachments.Attach(link);
            }

            return kernel;

            int Load(string name, string section) => Opened(Bpf.LoadClassifier(name, programs.Program(section,
                map => maps[Array.IndexOf(symbols, map)]), programs.License));
        }
        finally
        {
            opened.ForEach(static fd => DataSyscalls.close(fd));
        }

        int Map(string name, int kind, int key, int value, int entries, uint flags, Func<int, int>? inner = null)
        {
            int left = opened.Find(m => Bpf.NameOf(m) == name);
            if (left > 0)
            {
                return left;
            }

            return Opened(Bpf.CreateMap(name, kind, key, value, entries, flags, inner is null ? 0 : Opened(inner(1))));
        }

        int Opened(int fd)
        {
            opened.Add(fd);
            return fd;
        }
    }

    /// <summary>
    /// Returns the settings of a slot. Only the daemon reads them; the kernel keeps them for the next daemon.
    /// </summary>
    public ref SpliceSettings SettingsOf(int index) => ref _places.SettingsOf(index);

    /// <inheritdoc cref="KernelSlots.Grow"/>
    public bool Grow() => _places.Grow();

    /// <summary>
    /// Registers a floating IP, so that SYNs from it may ask for fewer TCP options (<see cref="ClientOptions"/>).
    /// </summary>
    public void AddFloating(WireAddress address)
    {
        uint one = 1;
        if (_addresses.Add(address))
        {
            _ = Bpf.Update(_floating, &address, &one);
        }
    }

    /// <summary>Maps a flow to a slot and to one side of it. Returns false if the flow table is full.</summary>
    public bool Add(in Flow flow, int index, int side)
    {
        uint value = ((uint)index << 1) | (uint)side;
        fixed (Flow* f = &flow)
        {
            // An older connection with the same flow may be in the other table.
            if (_places.MoreFlows is { } more)
            {
                _ = Bpf.Delete(KernelSlots.HasMoreFlows(index) ? _flows : more, f);
            }

            return Bpf.Update(FlowsOf(index), f, &value) == 0;
        }
    }

    /// <summary>
    /// Removes a flow, so that its packets go to the sockets again, unless a newer connection has the same flow
    /// already.
    /// </summary>
    public void Remove(in Flow flow, int index)
    {
        if (Find(flow) == index)
        {
            fixed (Flow* f = &flow)
            {
                _ = Bpf.Delete(FlowsOf(index), f);
            }
        }
    }

    /// <summary>Removes the flows that point to free slots.</summary>
    public void Sweep()
    {
        Sweep(_flows);
        if (_places.MoreFlows is { } more)
        {
            Sweep(more);
        }
    }

    private int FlowsOf(int index) => KernelSlots.HasMoreFlows(index) ? _places.MoreFlows!.Value : _flows;

    private void Sweep(int flows)
    {
        var stale = new List<Flow>();
        Flow key, next;
        uint value;
        for (bool first = true; Bpf.Next(flows, first ? null : &key, &next) == 0; first = false)
        {
            key = next;
            if (Bpf.Lookup(flows, &key, &value) == 0 && _places[(int)(value >> 1)].State == KernelState.Free)
            {
                stale.Add(key);
            }
        }

        foreach (var flow in stale)
        {
            key = flow;
            _ = Bpf.Delete(flows, &key);
        }
    }

    /// <summary>
    /// Returns the slot of a flow. Returns null if it has none; then only the kernel's TCP stack can be using its port.
    /// </summary>
    public int? Find(in Flow flow)
    {
        uint value;
        fixed (Flow* f = &flow)
        {
            if (Bpf.Lookup(_flows, f, &value) == 0
                || (_places.MoreFlows is { } more && Bpf.Lookup(more, f, &value) == 0))
            {
                return (int)(value >> 1);
            }

            return null;
        }
    }

    /// <summary>Changes a slot's state atomically, for both directions at once.</summary>
    public void Switch(int index, KernelState state)
    {
        Thread.MemoryBarrier();
        Volatile.Write(ref Unsafe.As<KernelState, uint>(ref _places[index].State), (uint)state);
        Thread.MemoryBarrier();
    }

    /// <summary>Reads the next event. Returns false if there is none.</summary>
    public bool Next(out KernelEvent what)
    {
        const uint busy = 1u << 31, discarded = 1u << 30, lengthBits = discarded - 1;
        ref ulong read = ref *(ulong*)_eventRead;
        ulong at = Volatile.Read(ref read);
        while (at < Volatile.Read(ref *(ulong*)_eventWritten))
        {
            byte* entry = _eventWritten + Environment.SystemPageSize + (at & (EventBytes - 1));
            uint head = Volatile.Read(ref *(uint*)entry);
            if ((head & busy) != 0)
            {
                break;
            }

            what = *(KernelEvent*)(entry + 8);
            at += ((head & lengthBits) + 8 + 7) & ~7ul;
            Volatile.Write(ref read, at);
            if ((head & discarded) == 0)
            {
                return true;
            }
        }

        what = default;
        return false;
    }

    /// <summary>Unmaps and closes the maps and programs. Attached programs keep running.</summary>
    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _places.Dispose();
        Bpf.Unmap(_eventRead, Environment.SystemPageSize);
        Bpf.Unmap(_eventWritten, Environment.SystemPageSize + (2 * EventBytes));
        _disposed = true;
        Attachments.Dispose();
        foreach (int fd in _maps)
        {
            _ = DataSyscalls.close(fd);
        }
    }
}
