using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>
/// Carries out those effects of the <see cref="AddressGuard"/> whose result or failure is returned to it as an event.
/// </summary>
internal static class GuardSteps
{
    /// <summary>
    /// Carries out an effect whose result the <see cref="AddressGuard"/> may need. Returns null if there is no result
    /// to report.
    /// </summary>
    public static GuardEvent? ResultOf(GuardEffect effect, IAddressKernel kernel, ulong epoch, int leaseMs, long now)
    {
        switch (effect)
        {
            case SendProbe probe:
                var kind = probe.Claiming ? AddressPacketKind.Probe : AddressPacketKind.Watch;
                string? error = kernel.Send(kind, epoch, probe.To);
                return error is null ? null : new ProbeFailed(error);
            case PlaceTicket ticket:
                var placed = Place(kernel, ticket);
                return ticket.Confirm ? placed : null;
            case Activate activation:
                return Activate(kernel, Math.Clamp(activation.Until - now, 1, leaseMs));
            case RenewLease renewal:
                return new LeaseRenewed(kernel.Renew(leaseMs, renewal.Until));
            default:
                return null;
        }
    }

    private static TicketPlaced Place(IAddressKernel kernel, PlaceTicket ticket)
    {
        try
        {
            kernel.PlaceTicket(ticket.Ms);
            if (ticket.Confirm)
            {
                kernel.Read();
            }

            return new TicketPlaced(null);
        }
        catch (LinuxException e)
        {
            return new TicketPlaced(e.Message);
        }
    }

    private static Activated Activate(IAddressKernel kernel, long ms)
    {
        try
        {
            return new Activated(kernel.Activate((int)ms) ? ActivationResult.Done : ActivationResult.TooLate);
        }
        catch (LinuxException e)
        {
            return new Activated(ActivationResult.Failed, e.Message);
        }
    }
}
