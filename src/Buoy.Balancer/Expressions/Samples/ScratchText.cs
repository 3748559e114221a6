namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// Space in a scope's memory for a text whose length is not known in advance. The text is kept whole, or the scope
/// fails.
/// </summary>
internal readonly unsafe ref struct ScratchText
{
    /// <summary>Rules see up to 64 kB of a body whatever the buffer is, and escaping multiplies that.</summary>
    private const int MinSpace = 512 << 10;
    private readonly SampleScope _scope;
    private readonly (int, long, long) _mark;
    private readonly byte* _start;

    public ScratchText(SampleScope scope)
    {
        int size = Math.Max(MinSpace, 4 * scope.BufferSize);
        _scope = scope;
        _mark = scope.Temporary.Mark;
        _start = scope.Temporary.Take(size);
        Space = new(_start, _start == null ? 0 : size);
    }

    public Span<byte> Space { get; }

    /// <summary>A format's text. It is null, with a length of 0, if the scope has failed.</summary>
    public static byte* Of(SampleScope scope, IFormatString format, out int length)
    {
        var draft = new ScratchText(scope);
        length = format.Write(scope, draft._start, draft.Space.Length);
        byte* text = draft.Keep(length);
        if (text == null)
        {
            length = 0;
        }

        return text;
    }

    /// <summary>
    /// Frees all memory taken since this object was created, except for the text, which it returns. Returns null after
    /// a failure.
    /// </summary>
    /// <param name="length">
    /// The number of bytes written. If it is negative or fills the whole space, the text did not fit.
    /// </param>
    public byte* Keep(int length)
    {
        _scope.Temporary.Mark = _mark;
        if ((uint)length >= Space.Length)
        {
            _ = _scope.Fail("a rule makes a text of more than 512 kB and 4 times tune.bufsize");
        }

        if (_scope.Failure is not null)
        {
            return null;
        }

        byte* text = _scope.Temporary.Take(length);
        Space[..length].CopyTo(new(text, length));
        return text;
    }

    /// <summary>Keeps the text as a converter's result. Returns false after a failure.</summary>
    public bool Keep(int length, ref Sample sample)
    {
        byte* text = Keep(length);
        sample.SetText(text, text == null ? 0 : length);
        return text != null;
    }
}
