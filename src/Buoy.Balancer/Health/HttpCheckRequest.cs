using System.Globalization;
using System.Text;
using Buoy.Balancer.Language;
using Buoy.Http;

namespace Buoy.Balancer.Health;

/// <summary>The request of a health check.</summary>
internal static class HttpCheckRequest
{
    /// <summary>
    /// Builds the request of a send rule, with the header of <c>send-state</c> if a state is given. A header or body
    /// that evaluates to an empty string is left out.
    /// </summary>
    public static byte[] Build(
        CheckHttpSend send, string? state, CheckSamples? samples, IReadOnlyDictionary<string, string>? cases = null)
    {
        string Name(string lower) => cases?.GetValueOrDefault(lower) ?? lower;
        string version = VersionOf(send.Version ?? "HTTP/1.0");
        string uri = send.Uri?.Evaluate(samples) is { Length: > 0 } given ? given : "/";
        var headers = send.Headers.Select(h => (h.Name, Value: h.Value.Evaluate(samples)))
            .Where(h => h.Value.Length > 0).ToList();
        string? host = headers.FirstOrDefault(h => h.Name.Equals("host", StringComparison.OrdinalIgnoreCase)).Value;
        if (host is not null && new TargetParts(ByteText.Bytes(uri)) is { IsAbsolute: true } parts)
        {
            uri = uri[..parts.AuthorityAt] + host + uri[parts.AuthorityEnd..];
        }

        var s = new StringBuilder().Append(send.Method ?? "OPTIONS").Append(' ').Append(uri).Append(' ').Append(version)
            .Append("\r\n");
        bool connection = false;
        foreach (var (name, value) in headers)
        {
            connection |= name.Equals("connection", StringComparison.OrdinalIgnoreCase);
            s.Append(Name(name.ToLowerInvariant())).Append(": ").Append(value).Append("\r\n");
        }

        if (state is not null)
        {
            s.Append("x-haproxy-server-state: ").Append(state).Append("\r\n");
        }

        string? body = send.Body?.Evaluate(samples);
        if (body is { Length: > 0 } || send.Method is "POST" or "PUT" or "PATCH")
        {
            s.Append(CultureInfo.InvariantCulture, $"{Name("content-length")}: {body?.Length ?? 0}\r\n");
        }

        if (!connection && version == "HTTP/1.1")
        {
            s.Append(Name("connection")).Append(": close\r\n");
        }

        return ByteText.Bytes(s.Append("\r\n").Append(body).ToString());
    }

    /// <summary>
    /// Lowers any version above HTTP/1.1 to that. Whether HTTP/2 is used depends on the connection, and an HTTP/1
    /// server refuses a version above its own. As in HAProxy, a text that is not a version is left unchanged.
    /// </summary>
    private static string VersionOf(string named)
    {
        bool isAboveHttp10 = named.StartsWith("HTTP/", StringComparison.OrdinalIgnoreCase)
            && named["HTTP/".Length..] is [>= '2' and <= '9'] or [>= '2' and <= '9', '.', _]
                or ['1', '.', >= '1' and <= '9'];
        return isAboveHttp10 ? "HTTP/1.1" : named;
    }
}
