using Buoy.Linux;

namespace Buoy.Network.GuardHost;

/// <summary>How the kernel is told that the address is ours, for how long.</summary>
internal interface IAddressLease
{
    /// <summary>Puts the ticket that <see cref="Activate"/> needs.</summary>
    void PlaceTicket(int ms);

    /// <summary>Sets the address and makes it answer; false: the ticket has expired.</summary>
    bool Activate(int ms);

    /// <summary>Renews the lease, but not beyond a moment; false: it has expired.</summary>
    bool Renew(int ms, long until);

    /// <summary>The address is silent from now on. While it drains, its packets still come in.</summary>
    void Drop(bool drains);

    /// <summary>An address that is still there answers without a guard.</summary>
    void Close();
}

/// <summary>
/// The lease as the address's lifetime (IFA_CACHEINFO), where there is no nf_tables: in whole seconds, and a daemon
/// that is stopped between its look at the clock and the call is not noticed by the kernel.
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
        return _there = true;
    }

    public bool Renew(int ms, long until)
    {
        if (!_there || !stack.View.Find(address.Address).Exists(a => a.Interface == address.Interface))
        {
            return _there = false;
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
