using System.Net;
using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.GuardHost;

/// <summary>How the kernel is told that the address is ours, for how long.</summary>
internal interface IAddressLease
{
    /// <summary>Puts the ticket that <see cref="Activate"/> needs.</summary>
    void PlaceTicket(int ms);

    /// <summary>Sets the address and makes it speak; false: the ticket has run out.</summary>
    bool Activate(int ms);

    /// <summary>Makes the lease last anew, but not beyond a moment; false: it has run out.</summary>
    bool Renew(int ms, long until);

    /// <summary>The address is silent from now on. What is spoken to it comes in for <paramref name="openMs"/>
    /// more.</summary>
    void Drop(long openMs);

    /// <summary>Nobody has removed the rules that it takes.</summary>
    bool IsThere { get; }

    /// <summary>Lays its rules again, with what is left of them.</summary>
    void Restore(long openMs, long leaseMs);

    /// <summary>Leaves nothing behind. An address that is still there speaks without a guard.</summary>
    void Lift();
}

/// <summary>The lease as elements of nf_tables sets: to the millisecond, and conditional in the kernel
/// itself.</summary>
internal sealed class NftLease(
    NftSession session, string resource, AddressInfo address, IPAddress? own, long openMs, long leaseMs, Action set)
        : IAddressLease
{
    private KernelLease? _lease = new(session, resource, address.Address, own, openMs, leaseMs);

    /// <summary>Its tables were gone, and it has made new ones.</summary>
    public required Action Relaid { get; init; }

    public void PlaceTicket(int ms) => Anew(l => l.PlaceTicket(ms));

    public bool Activate(int ms)
    {
        set();
        return _lease?.Grant(ms) == true;
    }

    public bool Renew(int ms, long until)
    {
        try
        {
            return _lease?.Renew(ms, until) == true;
        }
        catch (LinuxException)
        {
            _lease = null;
            return false;
        }
    }

    public void Drop(long openMs) => Anew(l => l.Drop(openMs));

    public bool IsThere
    {
        get
        {
            try
            {
                return _lease?.IsThere == true;
            }
            catch (LinuxException)
            {
                // What cannot be looked at is no reason to lay anything.
                return true;
            }
        }
    }

    public void Restore(long openMs, long leaseMs) =>
        _lease = new KernelLease(session, resource, address.Address, own, openMs, leaseMs);

    public void Lift() => session.Lift(resource);

    /// <summary>Somebody may have removed our rules ("nft flush ruleset"): they are laid again.</summary>
    private void Anew(Action<KernelLease> action)
    {
        try
        {
            if (_lease is not null)
            {
                action(_lease);
                return;
            }
        }
        catch (LinuxException)
        {
            // Laid again below; what fails then is the caller's.
        }

        _lease = new KernelLease(session, resource, address.Address, own);
        Relaid();
        action(_lease);
    }
}

/// <summary>
/// The lease as the address's lifetime (IFA_CACHEINFO), where there is no nf_tables: in whole seconds, and a daemon
/// that is stopped between its look at the clock and the call is not noticed by the kernel.
/// </summary>
internal sealed class LifetimeLease(NetworkStack stack, AddressInfo address, Action<AddressInfo> set) : IAddressLease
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

        set(For(ms));
        return _there = true;
    }

    public bool Renew(int ms, long until)
    {
        if (!_there || !stack.Addresses(address.Address.AddressFamily)
            .Any(a => a.Interface == address.Interface && a.Address.Equals(address.Address)))
        {
            return _there = false;
        }

        stack.Replace(For((int)Math.Clamp(until - EventLoop.Now, 1, ms)));
        return true;
    }

    public bool IsThere => true;

    public void Restore(long openMs, long leaseMs)
    {
    }

    public void Drop(long openMs)
    {
        _there = false;
        stack.Delete(address);
    }

    public void Lift()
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
