using System.Net;
using Buoy.Linux;
using Buoy.Network.Floating;

namespace Buoy.Agents;

/// <summary>A host that still drains a resource's former address can get the new one only afterwards.</summary>
internal static class PreviousAddress
{
    private const int PollMs = 1000;

    /// <param name="host">Null: the address is not wanted any more.</param>
    /// <param name="configure">Does nothing while the host is open.</param>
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
