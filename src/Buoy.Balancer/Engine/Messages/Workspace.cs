using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Http;

namespace Buoy.Balancer.Engine;

/// <summary>
/// Where a shard reads and writes messages, one at a time: what was received stands in <see cref="Scratch"/>, what is
/// made of its head in <see cref="HeadOut"/>, and goes before the body from there.
/// </summary>
internal sealed unsafe class Workspace : IDisposable
{
    /// <summary>Room before the scratch buffer, so that a head that became longer fits before its body.</summary>
    public const int HeadRoom = 16384;
    private const int MinScratch = 65536;

    /// <summary>More than a head of the usual number of fields can need beside its length on the wire, bytes.</summary>
    private const int FarFromLimit = 1024;
    private readonly byte* _base;

    /// <summary>What a head may need at most, as <see cref="HttpHead.StoredSize"/> counts it.</summary>
    private readonly int _storedLimit;

    /// <summary>Room for chunks that are written anew; null until some are.</summary>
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

    /// <summary>The head that was parsed last.</summary>
    public HttpHead Head { get; }

    public byte* Scratch { get; }

    public byte* HeadOut { get; }

    /// <summary>
    /// Bytes read at once at most: 64 KB, or more to hold a full buffer (tune.bufsize) and a head that rules made.
    /// </summary>
    public int ScratchSize { get; }

    /// <summary>What the scratch buffer holds: chunks that are written anew may become longer.</summary>
    public int ScratchCapacity => BodyTracker.SpaceFor(ScratchSize);

    /// <summary>Longest head, bytes.</summary>
    public int HeadLimit { get; }

    /// <summary>Does the head leave no room for what rules may add (tune.maxrewrite)? Most are far from it.</summary>
    public bool IsTooLong() => Head.Length > _storedLimit - FarFromLimit && Head.StoredSize > _storedLimit;

    /// <summary>For a request in the scratch buffer that is too long: 414 if its first line alone is.</summary>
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
    /// How many bytes in the scratch buffer from <paramref name="at"/> on belong to the body; -1 = broken framing.
    /// Chunks that others could read in another way stand there written anew afterwards.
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
    /// Reads on in a body that stays in the scratch buffer as it is; what it comes to is at <paramref name="data"/>.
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

    public void Dispose()
    {
        NativeMemory.AlignedFree(_base);
        NativeMemory.AlignedFree(HeadOut);
        NativeMemory.Free(_rewritten);
    }
}
