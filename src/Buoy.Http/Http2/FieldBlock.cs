using System.Buffers;

namespace Buoy.Http.Http2;

/// <summary>A field block that comes in more than one frame (RFC 9113, 4.3).</summary>
public sealed class FieldBlock
{
    private byte[] _bytes = [];
    private int _length;
    private int _frames;

    /// <summary>The stream whose block is awaited, 0 = none is.</summary>
    public int Stream { get; private set; }

    /// <summary>The frame that began it.</summary>
    public FrameHeader First { get; private set; }

    /// <summary>It says that the stream depends on itself.</summary>
    public bool DependsOnItself { get; private set; }

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, _length);

    /// <summary>HEADERS without its end.</summary>
    public void Begin(FrameHeader first, bool dependsOnItself, ReadOnlySpan<byte> fragment, Http2Limits limits)
    {
        Stream = first.Stream;
        First = first;
        DependsOnItself = dependsOnItself;
        _frames = 0;
        _length = 0;
        _ = Add(fragment, limits);
    }

    /// <summary>False where the block is longer than any head can be, or comes in crumbs.</summary>
    public bool Add(ReadOnlySpan<byte> fragment, Http2Limits limits)
    {
        if (++_frames > limits.Continuations || fragment.Length > limits.Block - _length)
        {
            return false;
        }

        if (_length + fragment.Length > _bytes.Length)
        {
            byte[] larger = ArrayPool<byte>.Shared.Rent(_length + fragment.Length);
            Bytes.CopyTo(larger);
            Return();
            _bytes = larger;
        }

        fragment.CopyTo(_bytes.AsSpan(_length));
        _length += fragment.Length;
        return true;
    }

    /// <summary>It was read.</summary>
    public void End()
    {
        Return();
        _bytes = [];
        _length = 0;
        Stream = 0;
    }

    private void Return()
    {
        if (_bytes.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_bytes);
        }
    }
}
