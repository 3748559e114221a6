using Buoy.Cib;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Kubernetes;

/// <summary>The readiness probe. It ignores the API servers, whose faults no other pod would cure.</summary>
internal static class PodReadiness
{
    /// <summary>Shorter than the readiness probe's timeout, so that kubelet's event can show a reason.</summary>
    private static readonly TimeSpan DaemonTimeout = TimeSpan.FromSeconds(4);

    public static int Run(TextWriter output)
    {
        string? obstacle = Obstacle();
        output.WriteLine(obstacle is null ? "ready" : $"not ready: {obstacle}");
        return obstacle is null ? 0 : 1;
    }

    private static string? Obstacle()
    {
        try
        {
            using var daemon = new ControlConnection(null, DaemonTimeout);
            var ring = daemon.Membership();
            var absent = ring.Members.Where(static m => !m.Present).Select(static m => m.Name).ToList();

            // A DaemonSet's update replaces unready pods at once, so the active node is ready in a minority too.
            if (2 * absent.Count < ring.Members.Count || ring.Serving?.Values.Contains(ring.NodeName) == true)
            {
                return null;
            }

            return $"{ring.NodeName} is not in a cluster with {string.Join(" and ", absent)}; see buoy status";
        }
        catch (CibException e)
        {
            return e.Message;
        }
    }
}
