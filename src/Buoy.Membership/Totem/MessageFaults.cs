namespace Buoy.Membership.Totem;

/// <summary>
/// Finds messages that no correct member sends; they are dropped and counted under the reason returned.
/// </summary>
public static class MessageFaults
{
    /// <summary>Returns the drop reason, or null for a valid message.</summary>
    public static string? Find(TotemMessage message, uint from, uint myId) => message switch
    {
        JoinMessage m => OfJoin(m, from),
        CommitTokenMessage m => OfCommitToken(m, myId),
        TokenMessage m when m.Rtr.Count > TotemLimits.RetransmitRequests => "drop.token-limits",
        TokenMessage m => m.Aru > m.Seq || m.Seq > TotemLimits.MaxSeq ? "drop.token-marks" : null,
        RegularMessage m when m.Seq is 0 or > TotemLimits.MaxSeq => "drop.regular-fields",
        RegularMessage m => m.SenderId == 0 || m.Contents.Length > TotemLimits.Contents ? "drop.regular-fields" : null,
        MergeDetectMessage m => m.SenderId != from ? "drop.sender-mismatch" : null,
        HoldCancelMessage m => m.SenderId != from ? "drop.sender-mismatch" : null,
        ProbeMessage m when m.SenderId != from => "drop.sender-mismatch",
        ProbeMessage m => m.Echoes.Count > TotemLimits.Members ? "drop.probe-limits" : null,
        HeartbeatMessage m when m.SenderId != from => "drop.sender-mismatch",
        HeartbeatMessage m => m.GraceMs is < 0 or > HeartbeatMessage.MaxGraceMs ? "drop.voucher-fields" : null,
    };

    private static string? OfJoin(JoinMessage m, uint from)
    {
        if (m.SenderId != from || !m.ProcSet.Contains(m.SenderId))
        {
            return "drop.sender-mismatch";
        }

        if (m.RingSeq > TotemLimits.MaxSeq)
        {
            return "drop.join-marks";
        }

        if (m.ProcSet.Count > TotemLimits.Members || m.ProcSet.Contains(0) || !m.FailSet.IsSubsetOf(m.ProcSet))
        {
            return "drop.join-sets";
        }

        return null;
    }

    private static string? OfCommitToken(CommitTokenMessage m, uint myId)
    {
        int n = m.Members.Count;
        if (n is 0 or > TotemLimits.Members || m.Hop == 0 || m.Hop > 2 * n || m.RingId.Rep != m.Members[0].Id
            || m.RingId.Seq > TotemLimits.MaxSeq)
        {
            return "drop.commit-token-fields";
        }

        for (int i = 0; i < n; i++)
        {
            var member = m.Members[i];
            bool isOutOfOrder = i > 0 && member.Id <= m.Members[i - 1].Id;
            bool isVisitedButEmpty = i < m.Hop && !member.Filled;
            if (member.Id == 0 || member.OldAru > TotemLimits.MaxSeq || isOutOfOrder || isVisitedButEmpty)
            {
                return "drop.commit-token-members";
            }
        }

        return m.Members.Any(e => e.Id == myId) ? null : "drop.commit-token-without-me";
    }
}
