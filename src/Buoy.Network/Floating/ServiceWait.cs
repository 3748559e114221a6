namespace Buoy.Network.Floating;

/// <summary>
/// Delays a floating IP until the service behind it listens on this node, or is not expected to. The class does no I/O.
/// </summary>
internal sealed class ServiceWait
{
    private long _since;
    private int _portsOpen;

    public void Begin(long now) => _since = now;

    /// <summary>Returns true if the wait is over although the service is not ready.</summary>
    /// <param name="isBusy">Whether a resource is being started on this node.</param>
    /// <param name="portsOpen">How many of the active node's ports are open here.</param>
    public bool IsOver(bool isBusy, int portsOpen, long now)
    {
        if (isBusy || portsOpen != _portsOpen)
        {
            _since = now;
            _portsOpen = portsOpen;
        }

        return now - _since >= AddressTimes.PortWaitMs;
    }
}
