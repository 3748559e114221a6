using System.Net;
using Buoy.Linux;
using Buoy.Network.Floating;

namespace Buoy.Agents;

/// <summary>
/// Waits until an <see cref="AddressHost"/> has drained its resource's previous address, and then configures the new
/// one.
/// </summary>
internal static class PreviousAddress
{
    private const int PollMs = 1000;

    /// <param name="host">Returns the address host, or null if the new address is no longer wanted.</param>
    /// <param name="configure">
    /// Configures the new address. It does nothing while the address host is still open.
    /// </param>
    public static void Replace(EventLoop loop, IPAddress wanted, Func<AddressHost?> host, Action configure)
    {
        if (host() is { IsOpen: true, Machine.IsStarted: false } open && !open.Kernel!.Address.Equals(wanted))
        {
            _ = loop.Schedule(PollMs, () =>
            {
                if (host() is not null)
                {
                    configure();
                    Replace(loop, wanted, host, configure);
                }
            });
        }
    }
}
