namespace Buoy.Http;

/// <summary>
/// Validates an <c>errorfile</c>. It must be empty, or hold one complete response whose Content-Length, if any, is
/// correct.
/// </summary>
public static unsafe class ErrorFile
{
    /// <summary>The error offset that HAProxy reports if the headers are incomplete.</summary>
    private const int Unfinished = -2;

    /// <summary>Returns what is wrong with the file, or null if it is valid.</summary>
    public static string? Problem(byte[] content, int longest)
    {
        if (content.Length == 0)
        {
            return null;
        }

        if (content.Length > longest)
        {
            return "the body does not fit into a buffer";
        }

        var head = new HttpHead();
        byte[] copy = [.. content];
        ParseResult result;
        fixed (byte* p = copy)
        {
            result = head.ParseResponse(p, copy.Length);
        }

        if (result != ParseResult.Complete)
        {
            int at = result == ParseResult.Incomplete ? Unfinished : head.ErrorAt;
            return Invariant($"the headers are not valid HTTP from byte {at} on");
        }

        int body = content.Length - head.Length;
        if (head.Status < 200)
        {
            return Invariant($"an error page needs a final status, but has {head.Status}");
        }

        if (body > 0 && head.Status is 204 or 304)
        {
            return "message payload not expected";
        }

        if (head.Chunked)
        {
            return "chunk-encoded payload not supported";
        }

        if (head.ContentLength >= 0 && head.ContentLength != body)
        {
            return "the body's length is not that of its content-length "
                + Invariant($"({body} != {head.ContentLength})");
        }

        return null;
    }

    private static string Invariant(FormattableString text) => FormattableString.Invariant(text);
}
