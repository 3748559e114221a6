using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.Messages;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Multiplexing;

/// <summary>
/// Bodies that came in HTTP/2 frames pass the engine as plain bytes. They get their framing when the receiver is known:
/// another stream is given their end and trailers, and HTTP/1.1 gets chunks where no field tells the length.
/// </summary>
internal sealed unsafe class FramedBodies(ChannelTable channels, Workspace work)
{
    /// <summary>
    /// Frames a part of such a message for its receiver. Returns the bytes, which must be sent at once.
    /// </summary>
    /// <param name="src">The stream that it came on.</param>
    /// <param name="dst">The receiver.</param>
    /// <param name="data">Headers, if this is the first part, and bytes of the body.</param>
    /// <param name="headLength">The length of the headers.</param>
    /// <param name="length">On entry, the length of headers and body. On return, the length of the result.</param>
    /// <param name="last">The message ends with it.</param>
    public byte* Frame(Link* src, Link* dst, byte* data, int headLength, ref int length, bool last)
    {
        if (dst->Has(LinkFlags.Stream))
        {
            var to = channels.StreamOf(dst);
            to.BeginPlainBody();
            if (last)
            {
                to.EndAfter(dst->OutLength + length, channels.StreamOf(src).Trailers);
            }

            return data;
        }

        if (!src->Has(LinkFlags.Unsized))
        {
            // HTTP/1.1 has no place for trailers here.
            return data;
        }

        var w = new HeaderWriter(work.HeadOut);
        w.Raw(data, headLength);
        WriteForHttp1(ref w, src, new(data + headLength, length - headLength), last);
        length = w.Length;
        return work.HeadOut;
    }

    /// <summary>Writes a part of such a body in the form that an HTTP/1.1 receiver takes.</summary>
    public void WriteForHttp1(ref HeaderWriter w, Link* src, ReadOnlySpan<byte> body, bool last)
    {
        if (!src->Has(LinkFlags.Unsized))
        {
            w.Raw(body);
            return;
        }

        w.Chunk(body);
        if (last)
        {
            w.LastChunk(new FieldReader(channels.StreamOf(src).Trailers, packed: true));
        }
    }
}
