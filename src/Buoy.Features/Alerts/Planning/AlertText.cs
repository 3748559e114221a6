using System.Text;
using System.Text.Json.Nodes;
using Buoy.Service.Verdicts;

namespace Buoy.Features.Alerts.Planning;

/// <summary>
/// Puts a message into the forms of its recipients. The status quotes names, files and servers' responses, so none of
/// its text may become markup or a header.
/// </summary>
public sealed class AlertText(AlertDelivery delivery, string node)
{
    /// <summary>Slack splits a longer text than 4000 characters, which would break the code block.</summary>
    private const int MaxChatLength = 3800;

    private const int MaxSubjectLength = 200, MaxIncidents = 5;

    /// <summary>RFC 5322 allows lines of 998 bytes.</summary>
    private const int MaxMailLineBytes = 998;

    /// <summary>The message as plain text.</summary>
    public string Plain => string.Join('\n', Lines().SelectMany(static line => line.Split('\n')).Select(Printable));

    /// <summary>
    /// The message as a code block, in which neither Slack nor Mattermost formats or mentions anything. Both still act
    /// on <c>&lt;!channel&gt;</c> there, and only Slack decodes entities in it, so the bracket is replaced.
    /// </summary>
    public string Chat => ChatUpTo(MaxChatLength);

    /// <summary>The headline for a header. A mail program or ntfy would decode what follows "=?" (RFC 2047).</summary>
    public string Subject => Cut(
        string.Concat(Printable(Title).Select(static c => char.IsAscii(c) ? c : '?')).Replace("=?", "= ?"),
        MaxSubjectLength);

    private string Title => $"{(delivery.IsTest ? "Test of " : "")}{delivery.Status.Cluster}: {Headline}";

    /// <summary>The status may be OK again after an incident. Only an outage is more urgent than that.</summary>
    private string Headline
    {
        get
        {
            var status = delivery.Status;
            if (delivery.Incidents is [.., var last] && status.Summary.State != ServiceState.Critical)
            {
                return $"{last.Headline}. Now {status.Lines[0]}";
            }

            return status.Lines[0];
        }
    }

    public string PlainUpTo(int length) => Cut(Plain, length);

    /// <inheritdoc cref="Chat"/>
    public string ChatUpTo(int length) => $"```\n{PlainUpTo(length).Replace('`', '\'').Replace('<', '\u2039')}\n```";

    /// <summary>Returns the fields of <c>buoy status --json</c>, and those of the message beside them.</summary>
    public string ToJson()
    {
        var json = JsonNode.Parse(delivery.Status.Json())!.AsObject();
        json["text"] = Chat;
        json["message"] = Plain;
        json["cluster"] = delivery.Status.Cluster;
        json["sender"] = node;
        json["test"] = delivery.IsTest;
        json["incidents"] = new JsonArray([.. delivery.Incidents.Select(static incident => (JsonNode)incident.Text)]);
        return json.ToJsonString() + "\n";
    }

    /// <summary>Returns the input of sendmail, which adds the sender and the date.</summary>
    public string ToMail()
    {
        string body = Plain + "\n";
        string encoding = "8bit";
        if (body.Split('\n').Any(static line => Encoding.UTF8.GetByteCount(line) > MaxMailLineBytes))
        {
            encoding = "base64";
            body = Convert.ToBase64String(Encoding.UTF8.GetBytes(body), Base64FormattingOptions.InsertLineBreaks)
                .ReplaceLineEndings("\n") + "\n";
        }

        return $"To: {delivery.Recipient.Target}\nSubject: {Subject}\nAuto-Submitted: auto-generated\n"
            + $"MIME-Version: 1.0\nContent-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: {encoding}\n\n"
            + body;
    }

    private static string Printable(string line) => string.Concat(line.Select(static c => char.IsControl(c) ? ' ' : c));

    private static string Cut(string text, int length)
    {
        if (text.Length <= length)
        {
            return text;
        }

        int end = char.IsHighSurrogate(text[length - 1]) ? length - 1 : length;
        return text[..end] + "...";
    }

    private IEnumerable<string> Lines()
    {
        yield return Title;
        if (delivery.Incidents.Count > MaxIncidents)
        {
            yield return $"{delivery.Incidents.Count - MaxIncidents} earlier incidents are left out.";
        }

        foreach (var incident in delivery.Incidents.TakeLast(MaxIncidents))
        {
            yield return incident.Text;
        }

        foreach (string line in delivery.Status.Lines.Skip(1))
        {
            yield return line;
        }

        yield return $"\nSent by {node}.";
        if (delivery.IsLastOfHour)
        {
            yield return "The status changes often, so the next message may be up to an hour late.";
        }
    }
}
