using System.Text;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules;

/// <summary>HTTP reason phrases and HAProxy's built-in error pages.</summary>
internal static class StatusTexts
{
    private static readonly Dictionary<int, string> Known = new()
    {
        [100] = "Continue", [101] = "Switching Protocols", [102] = "Processing", [103] = "Early Hints", [200] = "OK",
        [201] = "Created", [202] = "Accepted", [203] = "Non-Authoritative Information", [204] = "No Content",
        [205] = "Reset Content", [206] = "Partial Content", [207] = "Multi-Status", [210] = "Content Different",
        [226] = "IM Used", [300] = "Multiple Choices", [301] = "Moved Permanently", [302] = "Moved Temporarily",
        [303] = "See Other", [304] = "Not Modified", [305] = "Use Proxy", [307] = "Temporary Redirect",
        [308] = "Permanent Redirect", [310] = "Too many Redirects", [400] = "Bad Request", [401] = "Unauthorized",
        [402] = "Payment Required", [403] = "Forbidden", [404] = "Not Found", [405] = "Method Not Allowed",
        [406] = "Not Acceptable", [407] = "Proxy Authentication Required", [408] = "Request Time-out",
        [409] = "Conflict",
        [410] = "Gone", [411] = "Length Required", [412] = "Precondition Failed", [413] = "Request Entity Too Large",
        [414] = "Request-URI Too Long", [415] = "Unsupported Media Type", [416] = "Requested range unsatisfiable",
        [417] = "Expectation failed", [418] = "I'm a teapot", [421] = "Misdirected Request",
        [422] = "Unprocessable Content", [423] = "Locked", [424] = "Method failure", [425] = "Too Early",
        [426] = "Upgrade Required", [428] = "Precondition Required", [429] = "Too Many Requests",
        [431] = "Request Header Fields Too Large", [449] = "Retry With", [450] = "Blocked by Windows Parental Controls",
        [451] = "Unavailable For Legal Reasons", [456] = "Unrecoverable Error", [499] = "client has closed connection",
        [500] = "Internal Server Error", [501] = "Not Implemented", [502] = "Bad Gateway or Proxy Error",
        [503] = "Service Unavailable", [504] = "Gateway Time-out", [505] = "HTTP Version not supported",
        [506] = "Variant also negociate", [507] = "Insufficient storage", [508] = "Loop detected",
        [509] = "Bandwidth Limit Exceeded", [510] = "Not extended", [511] = "Network authentication required",
        [520] = "Web server is returning an unknown error",
    };

    private static readonly Dictionary<int, Reply> BuiltIn = HaproxyTexts.Pages.ToDictionary(t => t.Status, Page);

    /// <summary>
    /// Returns true if the status has a built-in page, which errorfile and similar keywords can replace.
    /// </summary>
    public static bool HasPage(int status) => BuiltIn.ContainsKey(status);

    /// <summary>Returns the built-in page of a status, or that of 500 if it has none.</summary>
    public static Reply Page(int status) => BuiltIn.TryGetValue(status, out var page) ? page : BuiltIn[500];

    public static string Reason(int status)
    {
        if (Known.TryGetValue(status, out string? reason))
        {
            return reason;
        }

        return (status / 100) switch
        {
            1 => "Informational",
            2 => "Success",
            3 => "Redirection",
            4 => "Client Error",
            5 => "Server Error",
            _ => "Other",
        };
    }

    private static Reply Page((int Status, string Reason, string Text) page)
    {
        string body = $"<html><body><h1>{page.Status} {page.Reason}</h1>\n{page.Text}\n</body></html>\n";
        string text =
            $"HTTP/1.1 {page.Status} {page.Reason}\r\ncontent-length: {body.Length}\r\ncache-control: no-cache\r\n"
            + $"content-type: text/html\r\n{(page.Status is 400 or 408 ? "connection: close\r\n" : "")}\r\n{body}";
        return Reply.FromFile(Encoding.ASCII.GetBytes(text))!;
    }
}
