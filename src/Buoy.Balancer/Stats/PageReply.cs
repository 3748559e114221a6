using Buoy.Balancer.Language;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Stats;

/// <summary>Responses of the built-in pages (statistics, metrics), framed as HAProxy frames them.</summary>
internal static class PageReply
{
    public const string Chunked = "transfer-encoding: chunked\r\n";

    /// <summary>Returns whether the client asked to close the connection after the response.</summary>
    public static bool Closes(LocalRequest request) => request.Headers.Any(h =>
        h.Key.Equals("connection", StringComparison.OrdinalIgnoreCase)
            && h.Value.Contains("close", StringComparison.OrdinalIgnoreCase));

    /// <summary>Frames a page whose length is known. The response to HEAD has no length.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> Page(
        LocalRequest request, string type, IEnumerable<ReadOnlyMemory<byte>> body, long length)
    {
        if (request.Method == "HEAD")
        {
            return [Head(request, type, "")];
        }

        if (request.IsHttp10)
        {
            return body.Prepend(Head(request, type, $"content-length: {length}\r\n"));
        }

        byte[] before = [.. Head(request, type, Chunked), .. ByteText.Bytes($"{length:X}\r\n")];
        return body.Prepend(before).Append(ByteText.Bytes(length == 0 ? "\r\n" : "\r\n0\r\n\r\n"));
    }

    /// <param name="more">Additional header lines, each with its line end.</param>
    public static byte[] Head(LocalRequest request, string type, string more) => ByteText.Bytes(
        $"HTTP/1.1 200 OK\r\ncache-control: no-cache\r\ncontent-type: {type}\r\n{more}"
        + $"{(Closes(request) ? "connection: close\r\n" : "")}\r\n");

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
