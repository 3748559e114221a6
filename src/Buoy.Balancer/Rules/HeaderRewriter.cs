using Buoy.Balancer.Expressions.Samples;
using Buoy.Http;

namespace Buoy.Balancer.Rules;

/// <summary>Writes a message that rules changed.</summary>
internal static unsafe class HeaderRewriter
{
    /// <summary>Bytes for what is added behind: start line's fixed parts, connection, x-forwarded-for.</summary>
    public const int Reserve = 512;

    /// <summary>The complete head with all its fields, to be read again.</summary>
    public static void WriteAsReceived(ref HeaderWriter w, HttpMessage m)
    {
        w.RequestLine(m.MethodBytes, m.UriBytes, VersionOf(m));
        Lines(ref w, m, hopByHop: true);
        w.End();
    }

    /// <summary>Status line and fields; the end of the head is the caller's.</summary>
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
                // Who is told to close is told nothing else.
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
