using System.Runtime.CompilerServices;
using Buoy.Linux.Memory;

namespace Buoy.Balancer.Engine.Io;

/// <summary>
/// Allocates connections in unmanaged blocks that never move. Freed ones are reused first. A slab stores only as much
/// of each <see cref="Stream"/> as its connections need, because most memory goes to idle connections.
/// </summary>
/// <param name="size">
/// The size of each connection: that of a <see cref="Stream"/> or a <see cref="Link"/>, or
/// <see cref="Link.PlainSize"/>.
/// </param>
internal sealed unsafe class LinkSlab(int size) : IDisposable
{
    private const int BlockShift = 8;
    private const int PerBlock = 1 << BlockShift;
    private readonly List<nint> _blocks = [];
    private readonly int _size = size;

    /// <summary>
    /// The distance between two connections. With guard pages it includes the fields that these connections must not
    /// touch, which are then checked.
    /// </summary>
    private readonly int _stride = GuardPages.IsOn ? sizeof(Stream) : size;
    private Link* _free;

    /// <summary>Fills the fields that a connection must not touch. Read as a pointer, it is invalid.</summary>
    private const byte Forbidden = 0xA5;

    /// <summary>Connections in use.</summary>
    public int Used { get; private set; }

    /// <summary>Highest index ever made, plus one.</summary>
    public int Capacity => _blocks.Count << BlockShift;

    public Link* this[int index] => At(_blocks[index >> BlockShift], index & (PerBlock - 1));

    /// <summary>A zeroed connection with its index and a new generation.</summary>
    public Link* Take(LinkKind kind)
    {
        if (_free == null)
        {
            Grow();
        }

        var c = _free;
        _free = c->ListNext;
        int index = c->Index;
        int generation = c->Generation + 1;
        Unsafe.InitBlockUnaligned(c, 0, (uint)_size);
        if (GuardPages.IsOn)
        {
            new Span<byte>((byte*)c + _size, _stride - _size).Fill(Forbidden);
        }

        c->Index = index;
        c->Generation = generation;
        c->Kind = kind;
        c->TimerSlot = -1;
        c->Pipe = -1;
        c->Server = -1;
        if (_size == sizeof(Stream))
        {
            c->Owner = -1;
        }
        else if (_size == Link.PlainSize)
        {
            c->Flags = LinkFlags.Plain;
        }

        Used++;
        return c;
    }

    public void Return(Link* c)
    {
        if (GuardPages.IsOn && new ReadOnlySpan<byte>((byte*)c + _size, _stride - _size).ContainsAnyExcept(Forbidden))
        {
            throw new InvalidOperationException(
                "a server connection was used as a client's, or one that is never kept as one that is");
        }

        if (_size == sizeof(Stream))
        {
            ((Stream*)c)->DropExtras();
        }

        if (GuardPages.IsOn)
        {
            int index = c->Index;
            int generation = c->Generation;
            Unsafe.InitBlockUnaligned(c, GuardPages.Freed, (uint)_size);
            c->Index = index;
            c->Generation = generation;
        }

        c->Kind = LinkKind.Free;
        c->ListNext = _free;
        _free = c;
        Used--;
    }

    public void Dispose()
    {
        foreach (nint b in _blocks)
        {
            NativeMemory.Free((void*)b);
        }

        _blocks.Clear();
        _free = null;
    }

    private void Grow()
    {
        nint block = (nint)NativeMemory.AllocZeroed(PerBlock, (nuint)_stride);
        int first = Capacity;
        _blocks.Add(block);
        for (int i = PerBlock - 1; i >= 0; i--)
        {
            var c = At(block, i);
            c->Index = first + i;
            c->ListNext = _free;
            _free = c;
        }
    }

    private Link* At(nint block, int i) => (Link*)(block + ((nint)i * _stride));
}
