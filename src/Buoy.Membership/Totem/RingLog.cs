namespace Buoy.Membership.Totem;

/// <summary>
/// The messages of one ring that this node holds, and how far it has received and delivered them. Sequence numbers
/// start at 1.
/// </summary>
public sealed class RingLog(RingId id)
{
    private readonly Dictionary<ulong, RegularMessage> _messages = [];
    private ulong _discarded;

    /// <summary>The ring.</summary>
    public RingId Id { get; } = id;

    /// <summary>"All received up to": every message up to this sequence number was received.</summary>
    public ulong Aru { get; private set; }

    /// <summary>Highest number received.</summary>
    public ulong HighSeqReceived { get; private set; }

    /// <summary>Every message up to this sequence number was delivered, or skipped as the protocol allows.</summary>
    public ulong HighDelivered { get; set; }

    /// <summary>Messages held.</summary>
    public int Count => _messages.Count;

    /// <summary>
    /// Stores a message. Returns false if it is a duplicate, or is further ahead than flow control allows any node to
    /// send.
    /// </summary>
    public bool Add(RegularMessage message)
    {
        if (message.Seq <= Aru || message.Seq - Aru > 2 * TotemLimits.RetransmitWindow
            || !_messages.TryAdd(message.Seq, message))
        {
            return false;
        }

        HighSeqReceived = Math.Max(HighSeqReceived, message.Seq);
        while (_messages.ContainsKey(Aru + 1))
        {
            Aru++;
        }

        return true;
    }

    /// <summary>Returns the message with a sequence number, or null if it is missing or was discarded.</summary>
    public RegularMessage? Find(ulong seq) => _messages.GetValueOrDefault(seq);

    /// <summary>Discards the delivered messages up to a sequence number that all members have received.</summary>
    public void Discard(ulong upTo)
    {
        for (upTo = Math.Min(upTo, HighDelivered); _discarded < upTo; _discarded++)
        {
            _messages.Remove(_discarded + 1);
        }
    }
}
