using Buoy.Linux;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>The guard's steps in the kernel whose result, a failure too, goes back to it as an event.</summary>
internal static class GuardSteps
{
    public static TicketPlaced Place(IAddressKernel kernel, PlaceTicket ticket)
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

    public static Activated Activate(IAddressKernel kernel, long ms)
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
