using System.Net;
using System.Text;
using System.Text.RegularExpressions;

namespace Buoy.Features.Setup;

/// <summary>What one of a site's servers gives for the first page.</summary>
/// <param name="Failure">Why the server would get no clients, or null if it would get them.</param>
/// <param name="Text">Words that a probe can expect of the page, or null if it has no title.</param>
internal sealed partial record SiteServer(IPEndPoint Address, string? Failure, string? Text)
{
    private const int TimeoutSeconds = WebSite.CheckSeconds, MaxPageBytes = 64 << 10, MaxTextLength = 60;

    /// <summary>The status of a response that is no success, such as that of a site behind a login.</summary>
    public int? Status { get; init; }

    /// <summary>Asks all servers at once.</summary>
    public static SiteServer[] AskAll(WebSite site)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false, UseCookies = false };
        using var client = new HttpClient(handler);
        return Task.WhenAll(site.Servers.Select(server => Ask(client, site, server))).GetAwaiter().GetResult();
    }

    /// <summary>
    /// Returns the longest run of plain words in a page's title, or null if there is none. The page is the server's
    /// text and goes into a command that root pastes, so everything else is left out.
    /// </summary>
    public static string? TextOf(string page)
    {
        string title = Entity().Replace(Title().Match(page).Groups[1].Value, "\n");
        string? words = PlainWords().Matches(title).Select(static m => m.Value).MaxBy(static run => run.Length);
        return words?[..Math.Min(words.Length, MaxTextLength)].TrimEnd();
    }

    private static async Task<SiteServer> Ask(HttpClient client, WebSite site, IPEndPoint server)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(TimeoutSeconds));
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://{server}/");
        request.Headers.Host = site.Names[0];
        request.Headers.Add("X-Forwarded-Proto", site.HasTls ? "https" : "http");
        try
        {
            using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, limit.Token);
            int status = (int)response.StatusCode;
            if (status >= 500)
            {
                return new(server, $"responds to GET / with the status {status}", null);
            }

            // The title of a redirect or an error page says nothing about the site.
            if (!response.IsSuccessStatusCode)
            {
                return new(server, null, null) { Status = status };
            }

            return new(server, null, TextOf(await ReadStart(response.Content, limit.Token)));
        }
        catch (OperationCanceledException)
        {
            return new(server, $"does not respond within {TimeoutSeconds} s", null);
        }
        catch (HttpRequestException e) when (e.InnerException is System.Net.Sockets.SocketException refusal)
        {
            return new(server, $"does not respond ({refusal.Message})", null);
        }
        catch (HttpRequestException)
        {
            return new(server, "does not respond in plain HTTP", null);
        }
    }

    /// <summary>A page that is slow or cut off has responded all the same, so this returns what has arrived.</summary>
    private static async Task<string> ReadStart(HttpContent content, CancellationToken limit)
    {
        byte[] page = new byte[MaxPageBytes];
        try
        {
            await using var body = await content.ReadAsStreamAsync(limit);
            await body.ReadAtLeastAsync(page, page.Length, throwOnEndOfStream: false, limit);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The buffer keeps the bytes that came before.
        }

        return Encoding.Latin1.GetString(page);
    }

    [GeneratedRegex("<title[^<>]*>([^<]*)</title>", RegexOptions.IgnoreCase)]
    private static partial Regex Title();

    [GeneratedRegex("&#?[A-Za-z0-9]+;")]
    private static partial Regex Entity();

    [GeneratedRegex("[A-Za-z0-9][A-Za-z0-9 .,:-]+[A-Za-z0-9]")]
    private static partial Regex PlainWords();
}
