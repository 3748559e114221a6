using System.Buffers;
using System.Text;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Stats;

/// <summary>What a <see cref="Listing"/>'s writer has just done.</summary>
internal enum ListingStep
{
    /// <summary>It has appended a short text, and may go on at once.</summary>
    Row,

    /// <summary>It has worked for long, so the control thread's other tasks get their turn.</summary>
    Pause,
}

/// <summary>
/// A long reply of the runtime API or a page. It is written slice by slice while its reader takes it, so its memory
/// does not grow with its size. Servers and entries may change between two slices. Use it only on the control thread.
/// </summary>
internal sealed class Listing
{
    /// <summary>The builder then stays below the size of the large object heap, which is rarely collected.</summary>
    private const int SliceChars = 24 << 10, FirstChars = 2 << 10;

    private readonly StringBuilder _text = new(FirstChars);
    private readonly IEnumerator<ListingStep> _steps;

    /// <param name="write">Appends to the builder, whose text may be taken away at each step.</param>
    public Listing(Func<StringBuilder, IEnumerable<ListingStep>> write) => _steps = write(_text).GetEnumerator();

    public static Listing Of(string text) => Of("", [text], static (to, whole) => to.Append(whole));

    public static Listing Of<T>(string head, IEnumerable<T> items, Action<StringBuilder, T> row, string tail = "")
    {
        return new(Write);

        IEnumerable<ListingStep> Write(StringBuilder text)
        {
            text.Append(head);
            foreach (var item in items)
            {
                row(text, item);
                yield return ListingStep.Row;
            }

            text.Append(tail);
        }
    }

    /// <summary>Converts text to bytes without another copy of it.</summary>
    public static void Copy(StringBuilder text, IBufferWriter<byte> to)
    {
        foreach (var part in text.GetChunks())
        {
            to.Advance(ByteText.Bytes(part.Span, to.GetSpan(part.Length)));
        }
    }

    /// <summary>Writes the next slice, which may be empty. Returns false if it was the last.</summary>
    public bool WriteSlice(IBufferWriter<byte> to)
    {
        bool hasMore;
        do
        {
            hasMore = _steps.MoveNext();
        }
        while (hasMore && _steps.Current == ListingStep.Row && _text.Length < SliceChars);

        Copy(_text, to);
        if (hasMore)
        {
            _text.Clear();
        }

        return hasMore;
    }
}
