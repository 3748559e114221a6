using System.Net;
using Buoy.Cib;
using Buoy.Metrics;

namespace Buoy.Features.Web;

/// <param name="FloatingIps">Null if the daemon does not respond.</param>
internal sealed record Scrape(string Text, IReadOnlyList<IPAddress>? FloatingIps);

/// <summary>Answers <c>GET /metrics</c>, but not on a floating IP, which all the site's clients reach.</summary>
/// <param name="scrape">Returns the current metrics.</param>
internal sealed class MetricsSite(Func<Scrape> scrape)
{
    /// <summary>How long a response is cached, in milliseconds. This limits how often the daemon is queried.</summary>
    private const int FreshMs = 1000;

    private string _last = "";
    private IReadOnlyList<IPAddress> _floatingIps = [];
    private long _lastAt = -FreshMs;

    public WebReply Respond(WebRequest request)
    {
        if (request.Method is not ("GET" or "HEAD"))
        {
            return new("405 Method Not Allowed", "expected GET\n");
        }

        if (request.Path == "/metrics")
        {
            return Metrics(request.Destination);
        }

        return new("404 Not Found", "expected /metrics\n");
    }

    private WebReply Metrics(IPAddress? destination)
    {
        try
        {
            if (Environment.TickCount64 - _lastAt >= FreshMs)
            {
                var current = scrape();
                _last = current.Text;
                _floatingIps = current.FloatingIps ?? _floatingIps;
                _lastAt = Environment.TickCount64;
            }

            if (_floatingIps.Contains(destination))
            {
                return new("403 Forbidden", "this is a floating IP; expected the node's own address\n");
            }

            return new("200 OK", _last, MetricText.MediaType);
        }
        catch (CibException e)
        {
            return new("503 Service Unavailable", e.Message + "\n");
        }
    }
}
