using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Stats;

/// <summary>Responses of the built-in pages (statistics, metrics), framed as HAProxy frames them.</summary>
internal static class PageReply
{
    /// <summary>Returns whether the client asked to close the connection after the response.</summary>
    public static bool Closes(LocalRequest request) => request.Headers.Any(h =>
        h.Key.Equals("connection", StringComparison.OrdinalIgnoreCase)
            && h.Value.Contains("close", StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Frames a page as one that is generated while it is sent: chunked, if the client supports that. The response to
    /// HEAD has no length.
    /// </summary>
    /// <param name="more">Additional header lines, each with its line end.</param>
    public static byte[] Page(LocalRequest request, string type, string body, string more = "")
    {
        byte[] content = ByteText.Bytes(body);
        var (before, after) = Frame(request, type, content.Length, more);
        return request.Method == "HEAD" ? before : [.. before, .. content, .. after];
    }

    /// <summary>Frames a page in the same way, for a body that comes in parts.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Page(
        LocalRequest request, string type, IEnumerable<ReadOnlyMemory<byte>> body, long length)
    {
        var (before, after) = Frame(request, type, length, more: "");
        return request.Method == "HEAD" ? [before] : body.Prepend(before).Append(after);
    }

    private static (byte[] Before, byte[] After) Frame(LocalRequest request, string type, long length, string more)
    {
        var (header, before, after) = request switch
        {
            { Method: "HEAD" } => ("", "", ""),
            { IsHttp10: true } => ($"content-length: {length}\r\n", "", ""),
            _ => ("transfer-encoding: chunked\r\n", $"{length:X}\r\n", length == 0 ? "\r\n" : "\r\n0\r\n\r\n"),
        };
        string headers = $"HTTP/1.1 200 OK\r\ncache-control: no-cache\r\ncontent-type: {type}\r\n{more}{header}"
            + $"{(Closes(request) ? "connection: close\r\n" : "")}\r\n";
        return (ByteText.Bytes(headers + before), ByteText.Bytes(after));
    }

    /// <summary>Returns a response with an error page.</summary>
    public static byte[] Error(LocalRequest request, string status, string text, string more = "")
    {
        string body = $"<html><body><h1>{status}</h1>\n{text}\n</body></html>\n";
        string head = FormattableString.Invariant($"HTTP/1.1 {status}\r\ncontent-length: {body.Length}\r\n")
            + $"cache-control: no-cache\r\ncontent-type: text/html\r\n{more}"
            + $"{(Closes(request) ? "connection: close\r\n" : "")}\r\n";
        return ByteText.Bytes(request.Method == "HEAD" ? head : head + body);
    }
}
