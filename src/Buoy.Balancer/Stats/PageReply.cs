using System.Text;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Stats;

/// <summary>Responses of the built-in pages (statistics, metrics), framed as the original frames them.</summary>
internal static class PageReply
{
    /// <summary>Does the client end the connection behind the answer?</summary>
    public static bool Closes(LocalRequest request) => request.Headers.Any(h =>
        h.Key.Equals("connection", StringComparison.OrdinalIgnoreCase)
            && h.Value.Contains("close", StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// A page that was made while it was sent: in chunks, where the client knows them. To HEAD its length is not told.
    /// </summary>
    /// <param name="more">Further field lines, each with its line end.</param>
    public static byte[] Page(LocalRequest request, string type, string body, string more = "")
    {
        byte[] content = ByteText.Bytes(body);
        bool head = request.Method == "HEAD";
        string framing = head ? "" : request.Old
            ? FormattableString.Invariant($"content-length: {content.Length}\r\n") : "transfer-encoding: chunked\r\n";
        byte[] top = ByteText.Bytes(
            $"HTTP/1.1 200 OK\r\ncache-control: no-cache\r\ncontent-type: {type}\r\n{more}{framing}"
            + $"{(Closes(request) ? "connection: close\r\n" : "")}\r\n");
        return head ? top : request.Old ? [.. top, .. content] : content.Length == 0 ? [.. top, .. "0\r\n\r\n"u8]
            : [.. top, .. Encoding.ASCII.GetBytes(FormattableString.Invariant($"{content.Length:X}\r\n")), .. content,
                .. "\r\n0\r\n\r\n"u8];
    }

    /// <summary>An error's page.</summary>
    public static byte[] Error(LocalRequest request, string status, string text, string more = "")
    {
        string body = $"<html><body><h1>{status}</h1>\n{text}\n</body></html>\n";
        string head = FormattableString.Invariant($"HTTP/1.1 {status}\r\ncontent-length: {body.Length}\r\n")
            + $"cache-control: no-cache\r\ncontent-type: text/html\r\n{more}"
            + $"{(Closes(request) ? "connection: close\r\n" : "")}\r\n";
        return ByteText.Bytes(request.Method == "HEAD" ? head : head + body);
    }
}
