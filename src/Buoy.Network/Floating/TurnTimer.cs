namespace Buoy.Network.Floating;

/// <summary>
/// Schedules the next step of one floating IP: at a deadline, at an interval, or in the next free time slice.
/// </summary>
internal sealed class TurnTimer(AddressNode node, Action turn)
{
    /// <summary>The number of addresses whose timers fire at the same moments.</summary>
    public const int InOneTurn = 16;

    /// <summary>The work of up to this many addresses fits into one iteration of the event loop.</summary>
    private const int FewAddresses = 4;

    private long _wakeAt = long.MaxValue;

    private int PhaseMs { get; } = node.Hosts.Count / InOneTurn * AddressTimes.HeartbeatMs;

    public bool AwaitsSlice { get; private set; }

    /// <summary>The next multiple of an interval, in this address's phase.</summary>
    public long Next(int everyMs) => ((((node.Clock.Now + PhaseMs) / everyMs) + 1) * everyMs) - PhaseMs;

    public void WakeAt(long at)
    {
        if (at < _wakeAt)
        {
            _wakeAt = at;
            node.Clock.After(at - node.Clock.Now, () =>
            {
                if (_wakeAt == at)
                {
                    _wakeAt = long.MaxValue;
                    turn();
                }
            });
        }
    }

    /// <summary>Returns true if the event loop has no time now. The step then runs in a later time slice.</summary>
    public bool Defers()
    {
        bool defers = node.Work.IsSpent && node.Hosts.Count > FewAddresses;
        if (defers && !AwaitsSlice)
        {
            AwaitsSlice = true;
            node.Work.Run(() =>
            {
                AwaitsSlice = false;
                turn();
            });
        }

        return defers;
    }
}
