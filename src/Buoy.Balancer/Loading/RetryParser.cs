using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Loading;

/// <summary><c>retry-on WORD …</c> and <c>fullconn</c>.</summary>
internal static class RetryParser
{
    public static void Parse(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
    {
        if (proxy is { HasBackend: false })
        {
            context.Alert("'retry-on' applies only to backends");
            return;
        }

        if (context[1].Length == 0)
        {
            context.Alert("'retry-on' expects the failures to retry, such as conn-failure or 503");
            return;
        }

        var on = RetryOn.None;
        for (int i = 1; i < context.Words.Count; i++)
        {
            if (context[i] == "none")
            {
                if (context.Words.Count > 2)
                {
                    context.Alert("'retry-on' 'none' keyworld only usable alone");
                    return;
                }

                continue;
            }

            if (Word(context[i]) is not { } word)
            {
                context.Alert($"'retry-on': unknown keyword '{context[i]}'");
                return;
            }

            on |= word;
        }

        settings.RetryOn = on;
    }

    public static void FullConn(LoadingContext context, ProxyBuilder? proxy, ProxySettings settings)
    {
        if (proxy is { HasBackend: false })
        {
            context.Warning($"'fullconn' is ignored in {proxy.TypeName} '{proxy.Name}', because it applies only to "
                + "backends. A frontend's limit is maxconn.");
        }
        else if (context[1].Length == 0)
        {
            context.Alert("'fullconn' expects an integer argument.");
        }
        else
        {
            settings.FullConn = Math.Max(0, context.Number(context[1]));
        }
    }

    /// <summary>Returns the flag for an HTTP status, or None if that status is never retried.</summary>
    public static RetryOn OfStatus(int status) => status switch
    {
        401 => RetryOn.Status401, 403 => RetryOn.Status403, 404 => RetryOn.Status404, 408 => RetryOn.Status408,
        421 => RetryOn.Status421, 429 => RetryOn.Status429,
        425 => RetryOn.Status425, 500 => RetryOn.Status500, 501 => RetryOn.Status501, 502 => RetryOn.Status502,
        503 => RetryOn.Status503, 504 => RetryOn.Status504, _ => RetryOn.None,
    };

    private static RetryOn? Word(string word) => word switch
    {
        "conn-failure" => RetryOn.ConnectFailure, "empty-response" => RetryOn.EmptyResponse,
        "junk-response" => RetryOn.JunkResponse, "response-timeout" => RetryOn.ResponseTimeout,
        "0rtt-rejected" => RetryOn.EarlyDataRejected, "all-retryable-errors" => RetryOn.AllRetryable,
        _ when int.TryParse(word, out int status) && OfStatus(status) != RetryOn.None => OfStatus(status),
        _ => null,
    };
}
