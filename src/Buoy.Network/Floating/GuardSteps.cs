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
    public static GuardEvent? ResultOf(GuardStep step, IAddressKernel kernel, ulong epoch, int leaseMs, long now) =>
        step switch
        {
            SendProbe probe => Probe(kernel, probe, epoch),
            PlaceTicket ticket => Place(kernel, ticket),
            Activate activation => Activate(kernel, Math.Clamp(activation.Until - now, 1, leaseMs)),
            RenewLease renewal => new LeaseRenewed(kernel.Renew(leaseMs, renewal.Until)),
        };

    private static ProbeFailed? Probe(IAddressKernel kernel, SendProbe probe, ulong epoch)
    {
        var kind = probe.Claiming ? AddressPacketKind.Probe : AddressPacketKind.Watch;
        return kernel.Send(kind, epoch, probe.To) is { } error ? new ProbeFailed(error) : null;
    }

    private static TicketPlaced? Place(IAddressKernel kernel, PlaceTicket ticket)
    {
        try
        {
            kernel.PlaceTicket(ticket.Ms);
            if (!ticket.Confirm)
            {
                return null;
            }

            kernel.Read();
            return new TicketPlaced(null);
        }
        catch (LinuxException e)
        {
            return ticket.Confirm ? new TicketPlaced(e.Message) : null;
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
