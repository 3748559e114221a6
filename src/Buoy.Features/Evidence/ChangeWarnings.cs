using System.Net;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Service.Placing;

namespace Buoy.Features.Evidence;

/// <summary>
/// Adds warnings to the response to a valid change of the CIB that makes clients fail, whichever tool made it. It does
/// no I/O.
/// </summary>
internal sealed class ChangeWarnings(Func<XElement> cib, Func<IEnumerable<NodeDiagnostics>> evidence)
{
    private readonly Dictionary<long, (HashSet<IPAddress> Addresses, bool HasNode)> _before = [];

    public void OnRequest(long id) => _before[id] = (Addresses(), HasNode());

    public ControlResponse Complete(long id, ControlResponse response)
    {
        if (!_before.Remove(id, out var before) || response.Status != ControlStatus.Ok)
        {
            return response;
        }

        var addresses = Addresses();
        List<string> warnings = addresses.SetEquals(before.Addresses) ? [] : [.. OfBinds(before.Addresses, addresses)];
        if (before.HasNode && !HasNode() && addresses.Count > 0)
        {
            warnings.Add("all online nodes are in standby now, so no client is served. To end that: buoy node online");
        }

        return response.WithWarnings(warnings);
    }

    private HashSet<IPAddress> Addresses() => [.. new CibResources(cib()).Primitives
        .Where(static p => p.IsFloatingIp).SelectMany(static p => p.Addresses)
        .Where(static a => IPAddress.IsValid(a)).Select(IPAddress.Parse)];

    private bool HasNode() => cib().Elements("status").Elements("node_state")
        .Where(static n => (string?)n.Attribute("crmd") == "online").Attributes("uname").Select(static a => a.Value)
        .Except(new BannedNodes(cib()).With("standby")).Any();

    private IEnumerable<string> OfBinds(HashSet<IPAddress> before, HashSet<IPAddress> after)
    {
        var resources = new CibResources(cib());
        var binds = evidence().SelectMany(static e => e.Balancers).Where(b => resources.Find(b.Resource) is not null)
            .SelectMany(static b => b.Binds ?? []).ToLookup(static b => IPAddress.Parse(b.Address));
        foreach (var gone in before.Except(after).Where(binds.Contains))
        {
            yield return $"{binds[gone].First().Place} binds {gone}, which is no floating IP any more. Change that "
                + "line and run buoy apply, or the next balancer may not start";
        }

        // If there is a shared address, the other floating IPs only receive the servers' responses, and need no bind
        // line.
        bool needsOwnLine = before.Any(binds.Contains) && !resources.Primitives.Any(static p => p.IsSharedFloatingIp);
        foreach (var added in after.Except(before).Where(a => needsOwnLine && !binds.Contains(a)))
        {
            yield return $"{binds[before.First(binds.Contains)].First().Place} binds another floating IP, but not "
                + $"{added}. If its clients use that one too, add a bind line and run buoy apply";
        }
    }
}
