namespace Buoy.Splice;

/// <summary>
/// Triggers retransmissions on connections whose packets were lost for a while. A sender that gets no reply waits
/// longer before each retransmission; after an outage of a second, that wait is most of what clients notice. Both peers
/// are probed. Then a sender that has sent more than has arrived gets an ICMP error for exactly the lost segment, and
/// retransmits it at once (RFC 6069).
/// </summary>
internal sealed class RetransmitTrigger(
    SpliceKernel kernel, PacketInjector injector, IReadOnlyList<SplicedConnection> asleep)
{
    private const int AtOnce = 64, Nudges = 3;
    private int _turn;

    /// <summary>Whether all connections have been probed and have had all their rounds of ICMP errors.</summary>
    public bool IsDone => (_turn - Nudges) * AtOnce >= asleep.Count;

    /// <summary>
    /// Probes the next batch, and sends ICMP errors for the previous batches, whose replies have arrived by now.
    /// </summary>
    public void Turn(long now)
    {
        foreach (var c in Batch(_turn))
        {
            c.AskedAt = Math.Min(c.AskedAt, now);
            injector.Probe(c.Place, server: false);
            injector.Probe(c.Place, server: true);
        }

        for (int back = 1; back <= Nudges; back++)
        {
            foreach (var c in Batch(_turn - back))
            {
                ref var k = ref kernel[c.Place];
                Nudge(c.Place, server: false, k.Client, k.Server);
                Nudge(c.Place, server: true, k.Server, k.Client);
            }
        }

        _turn++;
    }

    private IEnumerable<SplicedConnection> Batch(int turn)
    {
        for (int i = Math.Max(0, turn * AtOnce); i < Math.Min((turn + 1) * AtOnce, asleep.Count); i++)
        {
            if (asleep[i].IsOpen)
            {
                yield return asleep[i];
            }
        }
    }

    private void Nudge(int place, bool server, in Side sender, in Side receiver)
    {
        if ((sender.Flags & receiver.Flags & SideFlags.Placed) != 0 && !receiver.HasAllOf(sender))
        {
            injector.SendError(place, server, receiver.Acked + receiver.AddAck, 0);
        }
    }
}
