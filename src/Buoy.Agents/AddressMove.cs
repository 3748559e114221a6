namespace Buoy.Agents;

/// <summary>What the DC tells the built-in agents of a move.</summary>
public static class AddressMove
{
    /// <summary>
    /// Attribute of a stop: the node on which the same transition starts the resource, or the floating IP that it
    /// serves.
    /// </summary>
    public const string Successor = "CRM_meta_buoy_successor";

    /// <summary>A floating IP's stop, as its host takes it.</summary>
    public static Network.Floating.StopRequested StopOf(AgentRequest request)
    {
        if (request.Attributes.TryGetValue(Successor, out string? node))
        {
            return new(Moves: true, node == request.Attributes.GetValueOrDefault("CRM_meta_on_node"));
        }

        return new(Moves: false);
    }
}
