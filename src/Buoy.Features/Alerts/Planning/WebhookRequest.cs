using System.Text.Json.Nodes;

namespace Buoy.Features.Alerts.Planning;

/// <summary>The kinds of webhooks that need different bodies.</summary>
public enum ChatService
{
    /// <summary>Slack, Mattermost and users' own receivers, which take the whole JSON.</summary>
    General,
    Discord,
    GoogleChat,
    Teams,
    Ntfy,
}

/// <summary>A message in the form that a webhook's service accepts.</summary>
public sealed record WebhookRequest(ChatService Service, Uri Url, string MediaType, string Body)
{
    private const string Json = "application/json";

    /// <summary>
    /// Discord takes 2000 characters. ntfy makes an attachment of more than 4096 bytes, Google Chat takes 32 kB and
    /// Teams 28 kB. A character can have three bytes, or six in JSON.
    /// </summary>
    private const int DiscordLength = 1980, NtfyLength = 1350, TeamsLength = 3800;

    public IReadOnlyList<(string Name, string Value)> Headers { get; init; } = [];

    public static WebhookRequest Of(Uri url, AlertText text) => ServiceOf(url) switch
    {
        ChatService.Discord => Discord(url, text),
        ChatService.GoogleChat =>
            new(ChatService.GoogleChat, url, Json, new JsonObject { ["text"] = text.Chat }.ToJsonString()),
        ChatService.Teams => new(ChatService.Teams, url, Json, Card(text).ToJsonString()),
        ChatService.Ntfy => new(ChatService.Ntfy, url, "text/plain; charset=utf-8", text.PlainUpTo(NtfyLength))
        {
            Headers = [("Title", text.Subject)],
        },
        _ => new(ChatService.General, url, Json, text.ToJson()),
    };

    /// <summary>A fragment is never sent, so it can name the service of a host that does not show it.</summary>
    private static ChatService ServiceOf(Uri url) => url.Fragment switch
    {
        "#json" => ChatService.General,
        "#discord" => ChatService.Discord,
        "#google-chat" => ChatService.GoogleChat,
        "#teams" => ChatService.Teams,
        "#ntfy" => ChatService.Ntfy,
        _ => ServiceOfHost(url),
    };

    private static ChatService ServiceOfHost(Uri url)
    {
        bool IsIn(params string[] domains) =>
            domains.Any(domain => $".{url.IdnHost}".EndsWith($".{domain}", StringComparison.Ordinal));

        // With this ending, Discord takes Slack's JSON. With a template, ntfy takes any JSON.
        bool isLikeSlack = url.AbsolutePath.TrimEnd('/').EndsWith("/slack", StringComparison.Ordinal);
        bool hasTemplate = HasParameter(url, "template") || HasParameter(url, "tpl");
        if (IsIn("discord.com", "discordapp.com") && !isLikeSlack)
        {
            return ChatService.Discord;
        }

        if (url.IdnHost.StartsWith("ntfy.", StringComparison.Ordinal) && !hasTemplate)
        {
            return ChatService.Ntfy;
        }

        if (IsIn("webhook.office.com", "logic.azure.com", "api.powerplatform.com"))
        {
            return ChatService.Teams;
        }

        return IsIn("chat.googleapis.com") ? ChatService.GoogleChat : ChatService.General;
    }

    private static bool HasParameter(Uri url, string name) =>
        url.Query.Split('?', '&').Any(pair => pair.Split('=')[0] == name);

    /// <summary>Without <c>wait</c>, Discord responds before it has stored the message, and reports no error.</summary>
    private static WebhookRequest Discord(Uri url, AlertText text)
    {
        var body = new JsonObject
        {
            ["content"] = text.ChatUpTo(DiscordLength),
            ["allowed_mentions"] = new JsonObject { ["parse"] = new JsonArray() },
        };
        var waiting = new UriBuilder(url) { Query = $"{url.Query.TrimStart('?')}&wait=true".TrimStart('&') };
        return new(ChatService.Discord, HasParameter(url, "wait") ? url : waiting.Uri, Json, body.ToJsonString());
    }

    /// <summary>An Adaptive Card. A TextRun has no Markdown, but would expand a date between double braces.</summary>
    private static JsonObject Card(AlertText text)
    {
        var lines = text.PlainUpTo(TeamsLength).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var blocks = lines.Select(static JsonNode (line) => new JsonObject
        {
            ["type"] = "RichTextBlock",
            ["inlines"] = new JsonArray(new JsonObject { ["type"] = "TextRun", ["text"] = line.Replace("{", "{ ") }),
        });
        var card = new JsonObject
        {
            ["$schema"] = "http://adaptivecards.io/schemas/adaptive-card.json",
            ["type"] = "AdaptiveCard",
            ["version"] = "1.2",
            ["body"] = new JsonArray([.. blocks]),
        };
        var attachment = new JsonObject
        {
            ["contentType"] = "application/vnd.microsoft.card.adaptive", ["contentUrl"] = null, ["content"] = card,
        };
        return new() { ["type"] = "message", ["attachments"] = new JsonArray(attachment) };
    }
}
