using System.Buffers;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Stats;

/// <summary>
/// Sends a <see cref="Listing"/> as a page, a part each time that the shard asks. It is framed as HAProxy frames it:
/// in chunks, or for HTTP/1.0 with its length if it is short, and otherwise up to the connection's end.
/// </summary>
/// <param name="post">Runs an action on the control thread.</param>
internal sealed class PageStream(LocalRequest request, Listing body, Action<Action> post, Action<LocalReply> reply)
{
    /// <summary>Each part costs two wake-ups, so it has several slices.</summary>
    private const int PartBytes = 40 << 10;

    private readonly ArrayBufferWriter<byte> _content = new(), _part = new();
    private bool _close;

    /// <param name="headers">Header lines, each with its line end.</param>
    public void Begin(string type, string headers, bool close)
    {
        _close = close;
        if (request.Method == "HEAD")
        {
            reply(new(PageReply.Head(request, type, headers), close));
            return;
        }

        bool hasMore = ReadContent();
        string framing = PageReply.Chunked;
        if (request.IsHttp10)
        {
            framing = hasMore ? "" : $"content-length: {_content.WrittenCount}\r\n";
            _close |= hasMore;
        }

        _part.Write(PageReply.Head(request, type, headers + framing));
        Send(hasMore);
    }

    private void Continue()
    {
        _part.ResetWrittenCount();
        Send(ReadContent());
    }

    private bool ReadContent()
    {
        _content.ResetWrittenCount();
        bool hasMore = true;
        while (hasMore && _content.WrittenCount < PartBytes)
        {
            hasMore = body.WriteSlice(_content);
        }

        return hasMore;
    }

    private void Send(bool hasMore)
    {
        if (request.IsHttp10)
        {
            _part.Write(_content.WrittenSpan);
        }
        else
        {
            WriteChunks(hasMore);
        }

        reply(new(_part.WrittenMemory, _close, hasMore ? () => post(Continue) : null));
    }

    private void WriteChunks(bool hasMore)
    {
        if (_content.WrittenCount > 0)
        {
            _part.Write(ByteText.Bytes($"{_content.WrittenCount:X}\r\n"));
            _part.Write(_content.WrittenSpan);
            _part.Write("\r\n"u8);
        }

        if (!hasMore)
        {
            _part.Write("0\r\n\r\n"u8);
        }
    }
}
