using System.Net;
using Buoy.Network.Floating;
using Buoy.Network.GuardHost;
using Buoy.Network.NodeHealth;
using Buoy.Replication;

namespace Buoy.Agents.NodeHealth;

/// <summary>Turns the health check results that one balancer reports into health requirements of this node.</summary>
internal sealed class BalancerChecks(AddressNode node)
{
    /// <summary>A check that finishes within this time after a move may still have used the floating IP.</summary>
    private const int MovedMs = 3000;

    /// <summary>Backends that this node has reached without a floating IP.</summary>
    private readonly HashSet<string> _reachedAsStandby = [];
    private long _standbyFrom;

    public void NoteProcess(string resource, bool runs) => node.Health.SetRunning(resource, runs);

    public void Note(string resource, Frame frame, bool isActive)
    {
        var fitness = node.Health;
        long now = node.Clock.Now;
        if (isActive || node.HoldsAny)
        {
            _standbyFrom = now + MovedMs;
        }

        fitness.Note(new(resource, HealthRequirement.Descriptors),
            frame.Stamp == 1 ? "the balancer is out of descriptors" : null);
        fitness.Unchecked[resource] = [];
        foreach (var (backend, health, ageMs) in CheckOutcome.Read(frame.Body))
        {
            var requirement = new HealthRequirement(resource, HealthRequirement.Servers, backend);
            if (health == BackendHealth.Passed)
            {
                if (now >= _standbyFrom)
                {
                    _ = _reachedAsStandby.Add(backend);
                }

                fitness.Pass(requirement);
            }
            else if (health == BackendHealth.Unchecked)
            {
                fitness.Unchecked[resource].Add(requirement);
            }
            else if (isActive || _reachedAsStandby.Contains(backend) || !MayNeedFloatingIp(frame.Key, backend))
            {
                fitness.Fail(requirement, $"no server of backend {backend} passes its check", health switch
                {
                    BackendHealth.AllDown => Certainty.Certain,
                    BackendHealth.Down or BackendHealth.NoneUp => Certainty.Relative,
                    _ => Certainty.Suspected,
                }, ageMs, servesSome: health is not (BackendHealth.AllDown or BackendHealth.NoneUp));
            }
        }
    }

    /// <summary>
    /// Records whether the QUIC binds listen. A site may do without QUIC on all nodes, so a failure counts only in
    /// comparison with other nodes.
    /// </summary>
    /// <param name="problem">The error message, or an empty string if all QUIC binds listen.</param>
    public void NoteQuic(string resource, string problem)
    {
        if (problem.Length == 0)
        {
            node.Health.Pass(new(resource, HealthRequirement.Quic));
        }
        else
        {
            node.Health.Fail(new(resource, HealthRequirement.Quic), problem, Certainty.Relative);
        }
    }

    /// <summary>
    /// Returns true if the backend's servers may be on a segment where only the active node has an address.
    /// </summary>
    /// <param name="servers">A line for each failing backend: its name, and its servers' addresses.</param>
    private bool MayNeedFloatingIp(string servers, string backend) => node.Hosts.Any(h =>
        h.Kernel is LinuxAddressKernel { HasOwnAddress: false, Info: var floating }
        && servers.Split('\n').Select(static line => line.Split(' ')).Where(words => words[0] == backend)
            .SelectMany(static words => words.Skip(1)).DefaultIfEmpty().Any(word =>
                !IPAddress.TryParse(word, out var server)
                || new IPNetwork(floating.Address, floating.PrefixLength).Contains(server)));
}
