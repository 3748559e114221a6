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
    private IEnumerable<LinuxAddressKernel> Kernels =>
        node.Hosts.Select(static h => h.Kernel).OfType<LinuxAddressKernel>();

    /// <summary>
    /// Returns true also for an address that has not been probed yet. Otherwise each node that joins would leave
    /// connections unprotected.
    /// </summary>
    public bool CanRouteLocally(IPAddress address) =>
        Kernels.FirstOrDefault(k => k.Address.Equals(address))?.CanRouteLocally != false;

    /// <param name="changes">The addresses that were added, changed or removed.</param>
    public void OnChanged(IEnumerable<AddressInfo> changes)
    {
        var links = changes.Where(a => !stack.Floating.Contains(a.Address)).Select(static a => a.Interface).ToHashSet();
        foreach (var kernels in Kernels.Where(k => links.Contains(k.Link.Index)).GroupBy(static k => k.Link.Index))
        {
            var own = kernels.Select(k => stack.OwnAddress(k.Address, kernels.Key)).ToHashSet();
            stack.View.Addresses(kernels.Key).FindAll(a => own.Contains(a.Address)).ForEach(MakePrimary);
            kernels.ToList().ForEach(static k => k.OnOwnAddress());
        }
    }

    private void MakePrimary(AddressInfo own)
    {
        try
        {
            if (AddressOrder.Restore(stack, own) is { Count: > 0 } moved)
            {
                log(new AgentLogLine("guard", "monitor", false,
                    $"{own.Address} is the primary address again, instead of {moved[0].Address}"));
            }
        }
        catch (LinuxException e)
        {
            log(new AgentLogLine("guard", "monitor", true, $"cannot make {own.Address} primary: {e.Message}"));
        }
    }
}
