using System.Text.RegularExpressions;
using Buoy.Control;

namespace Buoy.Features.Alerts.Planning;

/// <summary>The rules for a recipient's target.</summary>
public static partial class AlertTargets
{
    public const int MaxRecipients = 16, MaxMuteSeconds = 7 * 86_400;

    private const int MaxLength = 2000;

    /// <summary>Returns what is wrong with the target, or null. The text never quotes a URL.</summary>
    public static string? Problem(string kind, string target)
    {
        if (target.Length > MaxLength || target.Any(char.IsControl))
        {
            return $"the recipient has a control character, or more than {MaxLength} characters";
        }

        return kind switch
        {
            RecipientKind.Webhook when !IsUrl(target) =>
                "expected https://HOST/PATH, http://HOST/PATH or mailto:ADDRESS; other services need --command",
            RecipientKind.Heartbeat when !IsUrl(target) => "--heartbeat expects https://HOST/PATH or http://HOST/PATH",
            RecipientKind.Mail when !MailAddress().IsMatch(target) =>
                $"the mail address is '{target}', expected one such as ops@example.com",
            RecipientKind.Command when !target.StartsWith('/') => "--command expects the full path of a program",
            RecipientKind.Webhook or RecipientKind.Heartbeat or RecipientKind.Mail or RecipientKind.Command => null,
            _ => $"the kind of recipient '{kind}' is unknown",
        };
    }

    private static bool IsUrl(string target) => !target.Contains(' ')
        && Uri.TryCreate(target, UriKind.Absolute, out var url) && url.Scheme is "http" or "https" && url.Port > 0;

    /// <summary>
    /// One address or a local user. It cannot begin as an option of sendmail, a file or a pipe does.
    /// </summary>
    [GeneratedRegex(@"^[A-Za-z0-9_][A-Za-z0-9_.+='-]*(@[A-Za-z0-9][A-Za-z0-9.-]*)?\z")]
    private static partial Regex MailAddress();
}
