using Buoy.Balancer.Expressions.Samples;
using Buoy.Http;

namespace Buoy.Balancer.Rules;

/// <summary>Writes a message that rules changed.</summary>
internal static unsafe class HeaderRewriter
{
    /// <summary>
    /// The bytes reserved for later additions: the start line's fixed parts, connection and x-forwarded-for.
    /// </summary>
    public const int Reserve = 512;

    /// <summary>
    /// Writes the request line and all headers, including the hop-by-hop ones, so that they can be parsed again.
    /// </summary>
    public static void WriteAsReceived(ref HeaderWriter w, HttpMessage m)
    {
        w.RequestLine(m.MethodBytes, m.UriBytes, VersionOf(m));
        Lines(ref w, m, hopByHop: true);
        w.End();
    }

    /// <summary>Writes the status line and the headers. The caller writes the empty line that ends them.</summary>
    public static void WriteResponse(ref HeaderWriter w, HttpMessage m, bool hopByHop = false)
    {
        w.StatusLine(VersionOf(m), m.Status, m.ReasonBytes);
        Lines(ref w, m, hopByHop);
    }

    private static ReadOnlySpan<byte> VersionOf(HttpMessage m) => m.Minor == 0 ? "HTTP/1.0"u8 : "HTTP/1.1"u8;

    private static void Lines(ref HeaderWriter w, HttpMessage m, bool hopByHop)
    {
        for (int i = 0; i < m.Count; i++)
        {
            ref readonly var line = ref m.Lines[i];
            if (line.Known == KnownField.Connection && !hopByHop)
            {
                w.Connection(line.ValueBytes);
                continue;
            }

            if (line.Known == KnownField.Connection && HttpHead.Contains(line.ValueBytes, "close"u8))
            {
                // If the Connection header contains "close", its other tokens are dropped.
                w.Field("connection"u8, "close"u8);
                continue;
            }

            if (line.Known != KnownField.Dropped)
            {
                w.Field(line.NameBytes, line.ValueBytes);
            }
        }
    }
}
