using Buoy.Linux;

namespace Buoy.Network.GuardHost;

/// <summary>Lets the kernel answer for an address for a limited time.</summary>
internal interface IAddressLease
{
    /// <summary>
    /// Places a ticket: an entry that expires by itself, and without which <see cref="Activate"/> fails. It keeps a
    /// daemon that has stalled from activating the address too late.
    /// </summary>
    void PlaceTicket(int ms);

    /// <summary>Adds the address and makes the kernel answer for it. Returns false if the ticket has expired.</summary>
    bool Activate(int ms);

    /// <summary>Renews the lease, but not beyond <paramref name="until"/>. Returns false if it has expired.</summary>
    bool Renew(int ms, long until);

    /// <summary>Mutes the address. While it drains, its packets are still accepted.</summary>
    void Drop(bool drains);

    /// <summary>
    /// Stops requiring a lease. If the address is still on the interface, the kernel answers ARP for it without one.
    /// </summary>
    void Close();
}

/// <summary>
/// Uses the address's lifetime (IFA_CACHEINFO) as the lease if there is no nf_tables. It counts in whole seconds, and
/// the kernel does not notice if the daemon is paused between reading the clock and the system call.
/// </summary>
internal sealed class LifetimeLease(NetworkStack stack, AddressInfo address) : IAddressLease
{
    private long _ticketUntil;
    private bool _there;

    public void PlaceTicket(int ms) => _ticketUntil = EventLoop.Now + ms;

    public bool Activate(int ms)
    {
        if (EventLoop.Now >= _ticketUntil)
        {
            return false;
        }

        stack.Set(For(ms));
        _there = true;
        return true;
    }

    public bool Renew(int ms, long until)
    {
        if (!_there || !stack.View.Find(address.Address).Exists(a => a.Interface == address.Interface))
        {
            _there = false;
            return false;
        }

        stack.Replace(For((int)Math.Clamp(until - EventLoop.Now, 1, ms)));
        return true;
    }

    public void Drop(bool drains)
    {
        _there = false;
        stack.Delete(address);
    }

    public void Close()
    {
        if (_there)
        {
            stack.Replace(address);
        }
    }

    private AddressInfo For(int ms)
    {
        uint seconds = (uint)Math.Max(1, (ms + 999) / 1000);
        return address with
        {
            ValidLifetime = seconds, PreferredLifetime = Math.Min(seconds, address.PreferredLifetime),
        };
    }
}
