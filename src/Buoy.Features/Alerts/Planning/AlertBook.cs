using Buoy.Control;

namespace Buoy.Features.Alerts.Planning;

/// <summary>What all nodes store about the alerts.</summary>
/// <param name="MutedUntil">In seconds since 1970.</param>
/// <param name="Records">At most one for each node and recipient.</param>
public sealed record AlertBook(IReadOnlyList<AlertRecipient> Recipients, long MutedUntil,
    IReadOnlyList<(uint Node, DeliveryRecord Record)> Records)
{
    public static AlertBook Empty { get; } = new([], 0, []);

    public IEnumerable<DeliveryRecord> RecordsOf(string recipient) =>
        Records.Select(static entry => entry.Record).Where(record => record.Recipient == recipient);

    /// <summary>Returns what the recipient has got last, from any node, or null if it has got nothing.</summary>
    public DeliveryRecord? LastOf(string recipient) => RecordsOf(recipient).MaxBy(static record => record.Serial);
}
