using System.Buffers;

namespace Buoy.Http.Http2;

/// <summary>A field block that comes in more than one frame (RFC 9113, 4.3).</summary>
public sealed class FieldBlock
{
    private byte[] _bytes = [];
    private int _length;
    private int _frames;

    /// <summary>The stream whose block is being collected, or 0 if there is none.</summary>
    public int Stream { get; private set; }

    /// <summary>The HEADERS frame that began the block.</summary>
    public FrameHeader First { get; private set; }

    /// <summary>Whether that frame's priority makes the stream depend on itself.</summary>
    public bool DependsOnItself { get; private set; }

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, _length);

    /// <summary>Starts a block with a HEADERS frame that lacks END_HEADERS.</summary>
    public void Begin(FrameHeader first, bool dependsOnItself, ReadOnlySpan<byte> fragment, Http2Limits limits)
    {
        Stream = first.Stream;
        First = first;
        DependsOnItself = dependsOnItself;
        _frames = 0;
        _length = 0;
        _ = Add(fragment, limits);
    }

    /// <summary>Appends a fragment. Returns false if the block is too long, or comes in too many frames.</summary>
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

    /// <summary>Releases the block after it has been decoded.</summary>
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
