using Buoy.Cib;
using Buoy.Metrics;

namespace Buoy.Web;

/// <summary>Answers <c>GET /metrics</c>.</summary>
/// <param name="text">Returns the current metrics as text.</param>
internal sealed class MetricsSite(Func<string> text)
{
    /// <summary>How long a response is cached, in milliseconds. This limits how often the daemon is queried.</summary>
    private const int FreshMs = 1000;

    private string _last = "";
    private long _lastAt = -FreshMs;

    public WebReply Respond(WebRequest request)
    {
        if (request.Method is not ("GET" or "HEAD"))
        {
            return new("405 Method Not Allowed", "expected GET\n");
        }

        if (request.Path == "/metrics")
        {
            return Metrics();
        }

        return new("404 Not Found", "expected /metrics\n");
    }

    private WebReply Metrics()
    {
        try
        {
            if (Environment.TickCount64 - _lastAt >= FreshMs)
            {
                _last = text();
                _lastAt = Environment.TickCount64;
            }

            return new("200 OK", _last, MetricText.MediaType);
        }
        catch (CibException e)
        {
            return new("503 Service Unavailable", e.Message + "\n");
        }
    }
}
