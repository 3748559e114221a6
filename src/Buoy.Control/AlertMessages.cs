using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>The requests of <c>buoy alert</c>. Only root may send them, because a URL is a secret.</summary>
public static class AlertRequest
{
    /// <summary>
    /// Its argument <c>action</c> is one of the constants below. The output is the JSON list of all recipients.
    /// </summary>
    public const string Command = "alert";

    /// <summary>With the arguments <c>kind</c> and <c>target</c>.</summary>
    public const string Add = "add";

    /// <summary>With the argument <c>id</c>.</summary>
    public const string Remove = "remove";

    /// <summary>With the argument <c>seconds</c>. Zero ends a mute.</summary>
    public const string Mute = "mute";

    public const string List = "list";

    /// <summary>
    /// The body of a <see cref="ControlCommand.Probe"/> that makes a node send a test to each recipient. The output is
    /// a JSON list of <see cref="AlertOutcome"/>.
    /// </summary>
    public const string Test = "alert-test";
}

/// <summary>The values of <see cref="AlertRecipient.Kind"/>. They are stored and printed, so none is renamed.</summary>
public static class RecipientKind
{
    public const string Webhook = "webhook", Mail = "mail", Command = "command", Heartbeat = "heartbeat";
}

/// <param name="Id">A random name, so that it says nothing about the target.</param>
/// <param name="Target">A URL, a mail address or a program's path.</param>
/// <param name="AddedAt">In seconds since 1970. Earlier incidents are not sent.</param>
public sealed record AlertRecipient(string Id, string Kind, string Target, long AddedAt)
{
    [JsonIgnore]
    public bool HasUrl => Kind is RecipientKind.Webhook or RecipientKind.Heartbeat;

    /// <summary>Names it for logs and for the status, without the target.</summary>
    public override string ToString() => $"{Kind} {Id}";
}

/// <summary>What a node has last delivered to a recipient.</summary>
/// <param name="Serial">Of all nodes' records, that with the highest is what the recipient has got last.</param>
/// <param name="Marks">The reasons that the message had. Empty if its state was OK.</param>
/// <param name="Incidents">The keys of the recent incidents that need no further message.</param>
/// <param name="Sent">This node's messages of the last hour.</param>
public sealed record DeliveryRecord(string Recipient, long Serial, IReadOnlyList<string> Marks,
    IReadOnlyList<string> Incidents, IReadOnlyList<SentAlert> Sent);

/// <param name="At">In seconds since 1970.</param>
public sealed record SentAlert(long At, bool IsCritical);

/// <summary>The recipients to which a node can send.</summary>
public sealed record NodeAlerts(IReadOnlyList<SenderState> Recipients);

/// <param name="Turn">Zero without a failure. Otherwise it is above that of each node that has failed before.</param>
/// <param name="Error">Why the node's last delivery has failed. It never quotes the target.</param>
public sealed record SenderState(string Recipient, long Turn, string? Error)
{
    /// <summary>The end of the recipient's Retry-After, in seconds since 1970. It holds for all nodes.</summary>
    public long PausedUntil { get; init; }
}

/// <param name="Recipient">As <see cref="AlertRecipient.ToString"/> names it.</param>
/// <param name="Error">Null if the recipient has taken the message.</param>
public sealed record AlertOutcome(string Recipient, string Node, string? Error)
{
    /// <summary>Only in a test: the evidence or the error, with the recipient's own words.</summary>
    public string? Report { get; init; }
}

/// <summary>What any user may know about the alerts.</summary>
/// <param name="MutedUntil">In seconds since 1970.</param>
/// <param name="Nodes">The members that have all recipients.</param>
/// <param name="Failures">Each node's error, for the recipients that no member reaches.</param>
public sealed record AlertReport(
    IReadOnlyList<string> Recipients, long MutedUntil, IReadOnlyList<string> Nodes,
    IReadOnlyList<AlertOutcome> Failures)
{
    /// <summary>Each node's last error, also where another node reaches the recipient.</summary>
    public IReadOnlyList<AlertOutcome>? Errors { get; init; }
}

[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(List<AlertRecipient>))]
[JsonSerializable(typeof(List<AlertOutcome>))]
[JsonSerializable(typeof(DeliveryRecord))]
[JsonSerializable(typeof(NodeAlerts))]
public sealed partial class AlertJson : JsonSerializerContext;
