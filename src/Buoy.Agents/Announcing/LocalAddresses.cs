using System.Net;
using Buoy.Linux;
using Buoy.Network;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;
using Buoy.Network.Local;

namespace Buoy.Agents.Announcing;

/// <summary>Keeps the floating IPs in step with the node's own addresses.</summary>
internal sealed class LocalAddresses(NetworkStack stack, AddressNode node, Action<AgentLogLine> log)
{
    /// <summary>Every packet of the node passes each floating IP's local rules, so more addresses get none.</summary>
    public const int MostWithRules = 16;

    private IEnumerable<LinuxAddressKernel> Kernels =>
        node.Hosts.Select(static h => h.Kernel).OfType<LinuxAddressKernel>();

    /// <summary>An address that is not probed yet counts too, or each join would leave connections unprotected.
    /// </summary>
    public bool CanRouteLocally(IPAddress address) =>
        Kernels.FirstOrDefault(k => k.Address.Equals(address))?.CanRouteLocally != false;

    public void OnAddressChanged(AddressInfo own, bool gone)
    {
        var kernels = stack.IsFloating(own.Address) ? [] : Kernels.Where(k => k.Link.Index == own.Interface).ToList();
        try
        {
            if (kernels.Count > 0 && !gone && AddressOrder.Restore(stack, own) is { Count: > 0 } moved)
            {
                log(new AgentLogLine("guard", "monitor", false,
                    $"{own.Address} is the primary address again, instead of {moved[0].Address}"));
            }
        }
        catch (LinuxException e)
        {
            log(new AgentLogLine("guard", "monitor", true, $"cannot make {own.Address} primary: {e.Message}"));
        }

        kernels.ForEach(static k => k.OnOwnAddress());
    }
}
