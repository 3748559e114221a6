using System.Collections.Concurrent;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Messages;

/// <summary>Responses of the balancer itself: errorfile's, else the texts HAProxy has built in.</summary>
internal static class ErrorReplies
{
    private static readonly Dictionary<int, ErrorPage> BuiltIn = new()
    {
        [400] = Make("400 Bad request", "400 Bad request", HaproxyTexts.PageText(400)),
        [403] = Make("403 Forbidden", "403 Forbidden", HaproxyTexts.PageText(403)),
        [408] = Make("408 Request Time-out", "408 Request Time-out", HaproxyTexts.PageText(408)),
        [413] = Make("413 Payload Too Large", "413 Payload Too Large", HaproxyTexts.PageText(413)),
        [500] = Make("500 Internal Server Error", "500 Internal Server Error", HaproxyTexts.PageText(500)),
        [502] = Make("502 Bad Gateway", "502 Bad Gateway", HaproxyTexts.PageText(502)),
        [503] = Make("503 Service Unavailable", "503 Service Unavailable", HaproxyTexts.PageText(503)),
        [504] = Make("504 Gateway Time-out", "504 Gateway Time-out", HaproxyTexts.PageText(504)),
    };

    /// <summary>Pages of errorfiles by their content.</summary>
    private static readonly ConcurrentDictionary<byte[], ErrorPage> Files = new();

    /// <summary>The backend's page, else the frontend's, else the built-in one.</summary>
    public static ErrorPage Get(ProxyConfig proxy, ProxyConfig frontend, int status)
    {
        if (proxy.ErrorFiles.TryGetValue(status, out var file) || frontend.ErrorFiles.TryGetValue(status, out file))
        {
            return Files.GetOrAdd(file, ErrorPage.Read);
        }

        return BuiltIn[status];
    }

    /// <summary>
    /// Returns the response to a request that could not be parsed at all. HAProxy sends these bytes as they are,
    /// without parsing them as a message.
    /// </summary>
    public static byte[] Unread(ProxyConfig proxy, int status)
    {
        if (proxy.ErrorFiles.TryGetValue(status, out var file))
        {
            return file;
        }

        if (proxy.Rules?.Errors.GetValueOrDefault(status) is { Complete: true } page)
        {
            return Encoding.Latin1.GetBytes(
                $"HTTP/1.{page.Minor} {page.Status} {page.Reason}\r\n"
                + string.Concat(page.FixedHeaders.Select(static h => $"{h.Name.Text}: {h.Value.Text}\r\n"))
                + $"connection: close\r\n\r\n{page.Body?.Text}");
        }

        return UnreadPages[status];
    }

    private static readonly Dictionary<int, byte[]> UnreadPages = new()
    {
        [400] = MakeUnread("400 Bad request", HaproxyTexts.PageText(400)),
        [408] = MakeUnread("408 Request Time-out", HaproxyTexts.PageText(408)),
        [413] = MakeUnread("413 Payload Too Large", HaproxyTexts.PageText(413)),
        [414] = MakeUnread("414 URI Too Long", HaproxyTexts.PageText(414)),
        [431] = MakeUnread("431 Request Header Fields Too Large", HaproxyTexts.PageText(431)),
        [422] = MakeUnread("422 Unprocessable Content", HaproxyTexts.PageText(422)),
    };

    private static byte[] MakeUnread(string status, string text)
    {
        string close = status[..3] is "400" or "408" ? "Connection: close\r\n" : "";
        string body = $"<html><body><h1>{status}</h1>\n{text}\n</body></html>\n";
        return Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-length: {body.Length}\r\nCache-Control: "
            + $"no-cache\r\n"
            + $"{close}Content-Type: text/html\r\n\r\n{body}");
    }

    private static ErrorPage Make(string status, string title, string text)
    {
        string body = $"<html><body><h1>{title}</h1>\n{text}\n</body></html>\n";
        bool closes = status[..3] is "400" or "408";
        return ErrorPage.Read(Encoding.ASCII.GetBytes(
            $"HTTP/1.1 {status}\r\ncontent-length: {body.Length}\r\ncache-control: no-cache\r\n"
            + $"content-type: text/html\r\n{(closes ? "connection: close\r\n" : "")}\r\n{body}"));
    }
}

/// <summary>An error response as it is sent, with lower-case field names and no Connection header.</summary>
/// <param name="Head">The status line and headers, without the final empty line.</param>
/// <param name="Closes">
/// Whether the connection closes after it, because the page asks for that or only the close delimits its body.
/// </param>
internal sealed record ErrorPage(byte[] Head, byte[] Body, bool Closes)
{
    /// <summary>Whether the page is HTTP/1.0, which closes without a Connection header.</summary>
    public bool Old { get; private init; }

    /// <summary>
    /// Parses a complete response. Content that is not a valid response (which the configuration refuses) is sent as it
    /// is.
    /// </summary>
    public static unsafe ErrorPage Read(byte[] content)
    {
        var head = new HttpHead();
        byte[] copy = [.. content];
        fixed (byte* p = copy)
        {
            if (head.ParseResponse(p, copy.Length) != ParseResult.Complete)
            {
                return new ErrorPage(content, [], true);
            }

            var text = new StringBuilder();
            text.Append($"HTTP/1.{head.Minor} {head.Status} ").Append(Latin(new(p + head.Target, head.TargetLength)))
                .Append("\r\n");
            for (int i = 0; i < head.Count; i++)
            {
                var f = head.Fields[i];
                if (f.Known is not (KnownField.Connection or KnownField.Dropped))
                {
                    text.Append($"{Latin(HttpHead.Name(p, f))}: {Latin(HttpHead.Value(p, f))}\r\n");
                }
            }

            bool open = head.ContentLength < 0 && !head.Chunked && head.Status is not (204 or 304);
            return new ErrorPage(
                Encoding.Latin1.GetBytes(text.ToString()), copy[head.Length..], head.Close || open || head.Minor == 0)
            {
                Old = head.Minor == 0,
            };
        }
    }

    private static string Latin(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);
}
