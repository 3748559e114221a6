namespace Buoy.Splice;

/// <summary>
/// Wakes connections whose packets went nowhere for a while. A sender that retransmits into silence waits longer each
/// time; after an outage of a second that is most of what clients notice. Both ends are probed. Then a sender that has
/// sent more than has arrived is told that exactly that segment was lost, and sends it at once (RFC 6069).
/// </summary>
internal sealed class RetransmitTrigger(
    SpliceKernel kernel, PacketInjector injector, IReadOnlyList<SplicedConnection> asleep)
{
    private const int AtOnce = 64, Nudges = 3;
    private int _turn;

    /// <summary>All were probed, and nudged as often as it helps.</summary>
    public bool IsDone => (_turn - Nudges) * AtOnce >= asleep.Count;

    /// <summary>One batch is probed, and those before it are nudged: their answers are here.</summary>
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
