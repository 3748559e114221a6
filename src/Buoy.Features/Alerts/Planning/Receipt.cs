using System.Text.Json;
using Buoy.Control;

namespace Buoy.Features.Alerts.Planning;

/// <summary>What is known of one delivery.</summary>
/// <param name="Text">The evidence or the error. It reaches the log and the status, so it quotes nobody.</param>
public sealed record Receipt(bool IsFailure, string Text)
{
    public const string Delivered = "delivered";

    private const int MaxWords = 300;

    private static readonly string[] ConnectorErrors = ["Webhook ", "Microsoft Teams endpoint"];

    /// <summary>What the recipient has said. It can hold a URL, so only root sees it.</summary>
    public string? Words
    {
        get;
        init => field = string.IsNullOrWhiteSpace(value) ? null
            : TerminalText.Of(value.Trim().ReplaceLineEndings(" "), MaxWords);
    }

    /// <summary>How long the recipient wants no further request.</summary>
    public TimeSpan RetryAfter { get; init; }

    public string? Error => IsFailure ? Text : null;

    public static Receipt Failure(string why) => new(true, why);

    /// <summary>Judges an HTTP response. A status of 200 alone does not show that anybody gets the message.</summary>
    public static Receipt Of(ChatService service, int status, string body)
    {
        string text = body.Trim();
        if (status is < 200 or > 299)
        {
            return Failure($"status {status}") with { Words = text };
        }

        // Healthchecks says "OK (not found)" or "OK (rate limited)". Teams' connectors report an error in a sentence,
        // while a workflow says whatever its author has chosen.
        bool? isOk = OkField(text);
        bool isRefusal = isOk == false || text.StartsWith("OK (", StringComparison.Ordinal)
            || (service == ChatService.Teams && ConnectorErrors.Any(e => text.StartsWith(e, StringComparison.Ordinal)));
        if (isRefusal)
        {
            return Failure($"status {status}, but its response is a refusal") with { Words = text };
        }

        if (status == 202)
        {
            return new(false, "accepted for later (status 202), so look whether it arrives");
        }

        // These services respond with the message that they have stored.
        bool hasEcho = service is ChatService.Discord or ChatService.GoogleChat or ChatService.Ntfy
            && text.StartsWith('{');
        if (hasEcho || isOk == true || text is "ok" or "OK" or "1")
        {
            return new(false, Delivered);
        }

        return new(false, $"accepted with status {status}") { Words = text };
    }

    private static bool? OkField(string body)
    {
        try
        {
            using var json = JsonDocument.Parse(body);
            var root = json.RootElement;
            if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty("ok", out var ok))
            {
                return null;
            }

            return ok.ValueKind switch { JsonValueKind.True => true, JsonValueKind.False => false, _ => null };
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
