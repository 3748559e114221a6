using Buoy.Balancer.Configuration;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>
/// The buffers in which a shard reads and writes messages, one at a time. Received bytes are in <see cref="Scratch"/>.
/// The rewritten headers are built in <see cref="HeadOut"/>, and then copied in front of the body.
/// </summary>
internal sealed unsafe class Workspace : IDisposable
{
    /// <summary>
    /// The space before the scratch buffer, so that headers that became longer fit in front of their body.
    /// </summary>
    public const int HeadRoom = 16384;
    private const int MinScratch = 65536;

    /// <summary>
    /// An upper bound, in bytes, on what headers with the usual number of fields need beyond their length on the wire.
    /// </summary>
    private const int FarFromLimit = 1024;
    private readonly byte* _base;

    /// <summary>The maximum size of a message's headers, as <see cref="HttpHead.StoredSize"/> counts it.</summary>
    private readonly int _storedLimit;

    /// <summary>The buffer for chunks that are rewritten. It is null until first needed.</summary>
    private byte* _rewritten;

    public Workspace(GlobalConfig global)
    {
        ScratchSize = Math.Max(MinScratch, ((2 * global.BufferSize) + 2048 + 4095) & ~4095);
        HeadLimit = global.BufferSize;
        _storedLimit = HeadLimit - Math.Min(global.Tuning.Rewrite, HeadLimit / 2);
        Head = new HttpHead(Math.Max(1, global.Tuning.HeadLines - 1)) { AnyPayload = global.Tuning.AnyPayload };
        _base = (byte*)NativeMemory.AlignedAlloc((nuint)(HeadRoom + ScratchCapacity + 64), 4096);
        Scratch = _base + HeadRoom;
        HeadOut = (byte*)NativeMemory.AlignedAlloc((nuint)(ScratchCapacity + HeadRoom), 4096);
    }

    /// <summary>The headers that were parsed last.</summary>
    public HttpHead Head { get; }

    public byte* Scratch { get; }

    public byte* HeadOut { get; }

    /// <summary>
    /// The most bytes read at once: 64 KB, or more if needed to hold a full buffer (tune.bufsize) and headers that
    /// rules have rewritten.
    /// </summary>
    public int ScratchSize { get; }

    /// <summary>The real size of the scratch buffer. It is larger because rewritten chunks may become longer.</summary>
    public int ScratchCapacity => BodyTracker.SpaceFor(ScratchSize);

    /// <summary>The maximum length of a message's headers, in bytes.</summary>
    public int HeadLimit { get; }

    /// <summary>
    /// Whether the headers leave no space for what rules may add (tune.maxrewrite). Most are far below the limit.
    /// </summary>
    public bool IsTooLong() => Head.Length > _storedLimit - FarFromLimit && Head.StoredSize > _storedLimit;

    /// <summary>
    /// Returns the status for a request in the scratch buffer that is too long. It is 414 if the request line alone is
    /// too long.
    /// </summary>
    public int TooLongStatus(int have)
    {
        if (Head.IsPacked)
        {
            return 400;
        }

        if (new ReadOnlySpan<byte>(Scratch, have).Contains((byte)'\n'))
        {
            return 431;
        }

        return 414;
    }

    /// <summary>
    /// Returns how many bytes in the scratch buffer from <paramref name="at"/> on belong to the body, or -1 if the
    /// framing is broken. Chunks that another parser could read differently are rewritten in place.
    /// </summary>
    public int TakeBody(ref BodyTracker body, int at, ref int have)
    {
        int used = ReadBody(ref body, at, have, out byte* data, out int length);
        if (used <= 0 || data == Scratch + at)
        {
            return used;
        }

        int behind = have - at - used;
        Buffer.MemoryCopy(Scratch + at + used, Scratch + at + length, ScratchCapacity - at - length, behind);
        Buffer.MemoryCopy(data, Scratch + at, ScratchCapacity - at, length);
        have = at + length + behind;
        return length;
    }

    /// <summary>
    /// Parses more of a body without changing the scratch buffer. The resulting bytes, which may have been rewritten,
    /// are at <paramref name="data"/>.
    /// </summary>
    public int ReadBody(ref BodyTracker body, int at, int have, out byte* data, out int length)
    {
        data = Scratch + at;
        length = body.Advance(data, have - at);
        if (length != BodyTracker.Unusual)
        {
            return length;
        }

        if (_rewritten == null)
        {
            _rewritten = (byte*)NativeMemory.Alloc((nuint)ScratchCapacity);
        }

        int used = body.Rewrite(data, have - at, _rewritten, out length, HeadLimit);
        data = _rewritten;
        return used;
    }

    public bool BodyIsHere(int have)
    {
        if (Head.Framing != Framing.Fields)
        {
            return Head.Framing != Framing.Open;
        }

        if (!Head.Chunked)
        {
            return have - Head.Length >= Head.ContentLength;
        }

        var body = BodyTracker.Chunks;
        return ReadBody(ref body, Head.Length, have, out _, out _) < 0 || body.Done;
    }

    /// <summary>Returns the host that the request in the scratch buffer asks for, with any port.</summary>
    public ReadOnlySpan<byte> HostOf(TargetParts target)
    {
        var host = target.HostAndPort;
        for (int i = 0; i < Head.Count && host.IsEmpty; i++)
        {
            if (Head.Fields[i].Known == KnownField.Host)
            {
                host = HttpHead.Value(Scratch, Head.Fields[i]);
            }
        }

        return host;
    }

    public void Dispose()
    {
        NativeMemory.AlignedFree(_base);
        NativeMemory.AlignedFree(HeadOut);
        NativeMemory.Free(_rewritten);
    }
}
