using System.Text;
using System.Text.Json;
using Buoy.Control;
using Buoy.Features.Alerts.Planning;

namespace Buoy.Features.Tests;

public sealed class AlertTextTests
{
    private const string Odd = "größe \"x\" ``` <!channel> =?utf-8?q?a?=\r\nBcc: other@example.com\e[2J";

    [Fact]
    public void Json_HasTheStatusFields_AndTextThatCannotLeaveItsCodeBlock()
    {
        using var json = JsonDocument.Parse(TextOf(Odd).ToJson());
        string text = json.RootElement.GetProperty("text").GetString()!;
        Assert.Equal("Warning", json.RootElement.GetProperty("state").GetString());
        Assert.Matches("^```\nsite: größe \"x\" [^`<\e]*\n```$", text);
        Assert.Contains("``` <!channel>", json.RootElement.GetProperty("message").GetString());
    }

    [Fact]
    public void Mail_GetsNoHeaderFromTheStatus()
    {
        string[] headers = TextOf(Odd).ToMail().Split("\n\n")[0].Split('\n');
        Assert.Equal(["To", "Subject", "Auto-Submitted", "MIME-Version", "Content-Type", "Content-Transfer-Encoding"],
            headers.Select(static header => header.Split(':')[0]));
        Assert.Matches("^[ -~]*$", headers[1]);
        Assert.DoesNotContain("=?", headers[1]);
    }

    [Fact]
    public void LongText_FitsChatAndMail()
    {
        var text = TextOf(string.Concat(Enumerable.Repeat("a\U0001F6DF", 3000)));
        Assert.InRange(text.Chat.Length, 3000, 4000);
        Assert.All(text.ToMail().Split('\n'), static line => Assert.InRange(line.Length, 0, 998));
        byte[] body = Convert.FromBase64String(text.ToMail().Split("\n\n")[1]);
        Assert.Equal(text.Plain + "\n", Encoding.UTF8.GetString(body));
    }

    [Theory]
    [InlineData(RecipientKind.Webhook, "https://user:secret@[::1]:8/hooks/x?a=b", true)]
    [InlineData(RecipientKind.Webhook, "slack://secret/b", false)]
    [InlineData(RecipientKind.Webhook, "/secret", false)]
    [InlineData(RecipientKind.Heartbeat, "https://host/secret b", false)]
    [InlineData(RecipientKind.Mail, "first.o'last+lb@example.com", true)]
    [InlineData(RecipientKind.Mail, "root", true)]
    [InlineData(RecipientKind.Mail, "-oQ/tmp@example.com", false)]
    [InlineData(RecipientKind.Mail, "a@example.com,b@example.com", false)]
    [InlineData(RecipientKind.Mail, "a@example.com\n", false)]
    [InlineData(RecipientKind.Command, "notify", false)]
    [InlineData("pager", "/secret", false)]
    public void Target_IsChecked_AndNoUrlIsQuoted(string kind, string target, bool isValid)
    {
        Assert.Equal(isValid, AlertTargets.Problem(kind, target) is null);
        Assert.DoesNotContain("secret", AlertTargets.Problem(kind, target) ?? "");
    }

    [Theory]
    [InlineData("lb1 was lost", "haproxy start done on lb2", true)]
    [InlineData("haproxy monitor on lb1: not running", "haproxy start done on lb1", true)]
    [InlineData("the check alive fails on lb1", "address start done on lb2", true)]
    [InlineData("the check alive passes on lb1", "address start done on lb1", false)]
    [InlineData("lb2 was lost", "scheduled", false)]
    [InlineData("lb1 left", "haproxy start done on lb2", false)]
    [InlineData("lb1 asked to stop", "haproxy start done on lb2", false)]
    public void Failover_IsAnIncidentOnlyAfterACrash(string cause, string step, bool isIncident)
    {
        var record = new FailoverRecord { At = DateTimeOffset.UnixEpoch, Cause = cause, Steps = [new(step, 1)] };
        Assert.Equal(isIncident, Incident.Of([record], [], TimeSpan.Zero).Count == 1);
    }

    [Theory]
    [InlineData("https://hooks.slack.com/services/a", ChatService.General, "\"state\":")]
    [InlineData("https://discord.com/api/webhooks/1/a", ChatService.Discord, "\"allowed_mentions\":{\"parse\":[]}")]
    [InlineData("https://discord.com/api/webhooks/1/a/slack", ChatService.General, "\"text\":")]
    [InlineData("https://notdiscord.com/a", ChatService.General, "\"text\":")]
    [InlineData("https://chat.googleapis.com/v1/spaces/a/messages?key=b", ChatService.GoogleChat, "{\"text\":")]
    [InlineData("https://prod-1.westus.logic.azure.com/workflows/a", ChatService.Teams, "\"TextRun\"")]
    [InlineData("https://ntfy.sh/a", ChatService.Ntfy, "site: größe")]
    [InlineData("https://ntfy.sh/a?tpl=yes", ChatService.General, "\"text\":")]
    [InlineData("https://push.example.com/a#ntfy", ChatService.Ntfy, "site: größe")]
    public void Webhook_GetsTheBodyOfItsService(string url, ChatService service, string part)
    {
        var request = WebhookRequest.Of(new(url), TextOf(Odd + "{{DATE(x)}}" + new string('東', 9000)));
        Assert.Equal(service, request.Service);
        Assert.Contains(part, request.Body);
        Assert.Equal(service == ChatService.General, request.Body.Contains("\"state\""));
        Assert.All(request.Headers, static header => Assert.Matches("^[ -~]*$", header.Value));
        int limit = service switch { ChatService.General => int.MaxValue, ChatService.Ntfy => 4096, _ => 28_000 };
        Assert.InRange(Encoding.UTF8.GetByteCount(request.Body), 1, limit);
    }

    [Fact]
    public void Discord_GetsAShortText_AndIsAskedToConfirm()
    {
        var request = WebhookRequest.Of(new("https://discord.com/a?thread_id=1"), TextOf(new string('a', 9000)));
        using var json = JsonDocument.Parse(request.Body);
        Assert.InRange(json.RootElement.GetProperty("content").GetString()!.Length, 1900, 2000);
        Assert.Equal("?thread_id=1&wait=true", request.Url.Query);
    }

    [Theory]
    [InlineData(ChatService.General, 200, "ok", false, "delivered")]
    [InlineData(ChatService.General, 200, "<html>Log in</html>", false, "accepted with status 200")]
    [InlineData(ChatService.General, 200, "{\"ok\":false}", true, "status 200, but")]
    [InlineData(ChatService.Discord, 200, "{\"id\":\"1\"}", false, "delivered")]
    [InlineData(ChatService.Teams, 200, "{\"ticket\":7}", false, "accepted with status 200")]
    [InlineData(ChatService.Teams, 202, "", false, "accepted for later")]
    [InlineData(ChatService.Teams, 200, "Webhook message delivery failed", true, "status 200, but")]
    public void Response_IsJudgedByEvidence(ChatService service, int status, string body, bool fails, string text)
    {
        var receipt = Receipt.Of(service, status, body);
        Assert.Equal(fails, receipt.IsFailure);
        Assert.StartsWith(text, receipt.Text);
    }

    [Fact]
    public void Headline_NamesTheIncident()
    {
        var crash = new FailoverRecord { At = default, Cause = "lb1 was lost", Steps = [new("lb start done on b", 1)] };
        var status = AlertCluster.Status("") with { Lines = ["OK: fine"] };
        var delivery = new AlertDelivery(
            new("a", RecipientKind.Mail, "root", 0), status, Incident.Of([crash], [], TimeSpan.Zero));
        Assert.Equal("site: lb1 was lost. Now OK: fine", new AlertText(delivery, "lb2").Subject);
    }

    private static AlertText TextOf(string line)
    {
        var status = AlertCluster.Status("a") with { Lines = [line], Json = static () => """{"state":"Warning"}""" };
        return new(new(new("a", RecipientKind.Mail, "ops@example.com", 0), status, []), "lb1");
    }
}
