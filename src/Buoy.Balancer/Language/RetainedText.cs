namespace Buoy.Balancer.Language;

/// <summary>Bytes that outlive their message. The next request reuses the memory.</summary>
public sealed class RetainedText
{
    private byte[] _bytes = [];
    private int _length = -1;

    /// <summary>This object, or null if it is not set. An empty text counts as set.</summary>
    public RetainedText? IfSet => _length < 0 ? null : this;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Math.Max(0, _length));

    public RetainedText Set(ReadOnlySpan<byte> text)
    {
        _length = 0;
        return Append(text);
    }

    /// <summary>Needs an earlier <see cref="Set"/>.</summary>
    public RetainedText Append(ReadOnlySpan<byte> text)
    {
        if (_length + text.Length > _bytes.Length)
        {
            Array.Resize(ref _bytes, (int)System.Numerics.BitOperations.RoundUpToPowerOf2(
                (uint)Math.Max(64, _length + text.Length)));
        }

        text.CopyTo(_bytes.AsSpan(_length));
        _length += text.Length;
        return this;
    }

    public void Clear() => _length = -1;

    public override string ToString() => ByteText.Of(Bytes);
}
