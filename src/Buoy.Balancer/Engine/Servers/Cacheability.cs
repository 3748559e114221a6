using System.Text;
using Buoy.Http;

namespace Buoy.Balancer.Engine.Servers;

/// <summary>What a shared cache behind the balancer may store (configuration manual, "option checkcache").</summary>
/// <param name="Response">Whether the response may be stored at all.</param>
/// <param name="Cookies">Whether its Set-Cookie headers may be stored too.</param>
internal readonly unsafe record struct Cacheability(bool Response, bool Cookies)
{
    public static bool OfMethod(ReadOnlySpan<byte> method) =>
        method.SequenceEqual("GET"u8) || method.SequenceEqual("HEAD"u8) || method.SequenceEqual("OPTIONS"u8)
        || method.SequenceEqual("TRACE"u8);

    /// <param name="method">The result of <see cref="OfMethod"/> for the request.</param>
    /// <param name="serverStatus">
    /// The status before rules changed it, or 0 if none ran. HAProxy decides by that status.
    /// </param>
    public static Cacheability Of(HttpHead response, byte* data, bool method, int serverStatus)
    {
        bool allowed = method && (OfStatus(response.Status) || OfStatus(serverStatus));
        bool cookies = true, described = false;
        bool? stale = null;
        for (int i = 0; i < response.Count; i++)
        {
            var name = HttpHead.Name(data, response.Fields[i]);
            var value = HttpHead.Value(data, response.Fields[i]);
            described |= name.SequenceEqual("etag"u8) || name.SequenceEqual("last-modified"u8)
                || name.SequenceEqual("expires"u8);
            if (name.SequenceEqual("pragma"u8) && HttpHead.Contains(value, "no-cache"u8))
            {
                return default;
            }

            if (!name.SequenceEqual("cache-control"u8))
            {
                continue;
            }

            string directives = Encoding.Latin1.GetString(value).ToLowerInvariant();
            foreach (string directive in directives.Split(',', StringSplitOptions.TrimEntries))
            {
                switch (directive.Split('=', 2))
                {
                    case ["public"]:
                        allowed = true;
                        cookies = true;
                        break;
                    case ["no-cache", var fields] when fields.StartsWith("\"set-cookie", StringComparison.Ordinal):
                        cookies = false;
                        break;
                    case ["private" or "no-cache" or "no-store", ..]:
                        allowed = false;
                        break;
                    case ["s-maxage", var seconds]:
                        stale = seconds == "0";
                        break;
                    case ["max-age", var seconds]:
                        stale ??= seconds == "0";
                        break;
                }
            }
        }

        allowed &= stale is { } known ? !known : described;
        return new(allowed, allowed && cookies);
    }

    private static bool OfStatus(int status) =>
        status is 200 or 203 or 204 or 206 or 300 or 301 or 404 or 405 or 410 or 414 or 501;
}
