using Buoy.Cib;

namespace Buoy.Features.Check;

/// <summary>
/// Settings of a BGP router that no node can see. They are always printed, so they do not count as warnings.
/// </summary>
internal static class RouterRequirements
{
    public const string Text = """
        Check on the router, because Buoy cannot see it (docs/routed.md)
          ICMP redirects must be off in the nodes' subnet (Linux: send_redirects=0), or hosts there stay with one node
          route dampening must be off for the nodes' routes, or a few failovers suppress them all
        """;

    public static bool ApplyTo(CibDocument cib) => new CibResources(cib.Root).Primitives.Any(static p =>
        p.IsBuiltInFloatingIp && "route".Equals(p.Value("announce"), StringComparison.OrdinalIgnoreCase));
}
