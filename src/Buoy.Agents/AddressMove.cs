namespace Buoy.Agents;

/// <summary>The information that the DC gives the built-in agents about a resource's move.</summary>
public static class AddressMove
{
    /// <summary>
    /// An attribute of a stop operation. It names the node on which the same transition starts the resource, or starts
    /// the floating IP that the resource serves.
    /// </summary>
    public const string Successor = "CRM_meta_buoy_successor";

    /// <summary>Converts a floating IP's stop operation into the event that its address host handles.</summary>
    public static Network.Floating.StopRequested StopOf(AgentRequest request)
    {
        if (request.Attributes.TryGetValue(Successor, out string? node))
        {
            return new(Moves: true, node == request.Attributes.GetValueOrDefault("CRM_meta_on_node"));
        }

        return new(Moves: false);
    }
}
