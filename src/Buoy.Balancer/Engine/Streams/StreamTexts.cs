using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Engine.Streams;

/// <summary>
/// Stores an optional text for each stream. The texts are pooled, so that an idle connection holds none.
/// </summary>
internal sealed unsafe class StreamTexts(LinkSlab clients)
{
    private readonly Stack<RetainedText> _free = new();
    private RetainedText?[] _texts = [];

    public RetainedText? Of(Stream* c) => c->Client.Index < _texts.Length ? _texts[c->Client.Index] : null;

    public RetainedText Set(Stream* c, ReadOnlySpan<byte> text)
    {
        if (_texts.Length <= c->Client.Index)
        {
            Array.Resize(ref _texts, Math.Max((2 * c->Client.Index) + 1, clients.Capacity));
        }

        return (_texts[c->Client.Index] ??= _free.TryPop(out var free) ? free : new()).Set(text);
    }

    public void Remove(Stream* c)
    {
        if (Of(c) is { } text)
        {
            _free.Push(text);
            _texts[c->Client.Index] = null;
        }
    }
}
