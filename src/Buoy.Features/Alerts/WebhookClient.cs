using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using Buoy.Features.Alerts.Planning;
using Buoy.Features.Probes;

namespace Buoy.Features.Alerts;

/// <summary>Calls a recipient's URL, through the proxy that the environment names. The caller's thread waits.</summary>
internal static class WebhookClient
{
    private const int MaxBodyBytes = 64 << 10;

    /// <param name="post">The message, or null for the GET of a heartbeat.</param>
    public static Receipt Call(Uri url, WebhookRequest? post, int seconds)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
        using var tls = new ProbeTls();
        bool isConnected = false;
        using var client = new HttpClient(new SocketsHttpHandler
        {
            AllowAutoRedirect = false, UseCookies = false, UseProxy = !url.IsLoopback,
            SslOptions = tls.Options(url.IdnHost),
            ConnectCallback = async (context, _) =>
            {
                var stream = await Connect(context.DnsEndPoint, limit.Token);
                isConnected = true;
                return stream;
            },
        });
        try
        {
            using var request = Request(post?.Url ?? url, post);
            using var response = client.Send(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
            var service = post?.Service ?? ChatService.General;
            var receipt = Receipt.Of(service, (int)response.StatusCode, ReadBody(response, limit.Token));
            var pause = response.Headers.RetryAfter;
            return receipt with { RetryAfter = pause?.Delta ?? (pause?.Date - DateTimeOffset.UtcNow) ?? default };
        }
        catch (Exception) when (limit.IsCancellationRequested)
        {
            return Receipt.Failure($"no {(isConnected ? "response" : "connection")} within {seconds} s");
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return Receipt.Failure(tls.Refusal is { } refusal ? ProbeClient.Printable(refusal) : Describe(e));
        }
    }

    /// <summary>An exception's own text could hold the URL.</summary>
    private static string Describe(Exception e) => e switch
    {
        HttpRequestException { HttpRequestError: HttpRequestError.NameResolutionError } =>
            "its host name has no address",
        HttpRequestException { HttpRequestError: HttpRequestError.ProxyTunnelError } => "the proxy refuses it",
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } => "no TLS handshake",
        { InnerException: SocketException refusal } =>
            $"no connection ({new SocketException((int)refusal.SocketErrorCode).Message})",
        _ => "no response",
    };

    private static string ReadBody(HttpResponseMessage response, CancellationToken limit)
    {
        using var stream = response.Content.ReadAsStream(limit);
        byte[] body = new byte[MaxBodyBytes];
        var reading = stream.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, limit).AsTask();
        return Encoding.UTF8.GetString(body, 0, reading.GetAwaiter().GetResult());
    }

    /// <summary>
    /// Tries IPv4 and IPv6 at once, or a broken route would use up the time. <see cref="ConnectAlgorithm.Parallel"/>
    /// does so too, but reports whichever failure came last, even that of a family in which the host has no address.
    /// </summary>
    private static async Task<Stream> Connect(DnsEndPoint server, CancellationToken limit)
    {
        var addresses = await Dns.GetHostAddressesAsync(server.Host, limit);
        using var race = CancellationTokenSource.CreateLinkedTokenSource(limit);
        var attempts = addresses.GroupBy(static address => address.AddressFamily)
            .Select(family => Connect([.. family], server.Port, race)).ToList();
        await Task.WhenAll((IEnumerable<Task>)attempts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var connected = attempts.FindAll(static attempt => attempt.IsCompletedSuccessfully);
        foreach (var slower in connected.Skip(1))
        {
            await slower.Result.DisposeAsync();
        }

        return await (connected.FirstOrDefault() ?? attempts[0]);
    }

    private static async Task<Stream> Connect(IPAddress[] addresses, int port, CancellationTokenSource race)
    {
        var socket = new Socket(addresses[0].AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(addresses, port, race.Token);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        await race.CancelAsync();
        return new NetworkStream(socket, ownsSocket: true);
    }

    private static HttpRequestMessage Request(Uri url, WebhookRequest? post)
    {
        var request = new HttpRequestMessage(post is null ? HttpMethod.Get : HttpMethod.Post, url);
        request.Headers.TryAddWithoutValidation("User-Agent", "buoy-alert");
        if (url.UserInfo != "")
        {
            byte[] credentials = Encoding.UTF8.GetBytes(Uri.UnescapeDataString(url.UserInfo));
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(credentials));
        }

        if (post is null)
        {
            return request;
        }

        request.Content = new StringContent(post.Body, MediaTypeHeaderValue.Parse(post.MediaType));
        foreach (var (name, value) in post.Headers)
        {
            request.Headers.Add(name, value);
        }

        return request;
    }
}
