using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Engine.RuleStages;

namespace Buoy.Balancer.Engine.Clients;

/// <summary>Finds the open connections and streams of clients that <c>buoy block</c> has just blocked.</summary>
internal sealed unsafe class BlockedClients(ShardContext shard, RuleStreams streams)
{
    /// <summary>Returns null if that place of the shard's clients is free, or its client may stay.</summary>
    public Stream* At(int index)
    {
        var c = (Stream*)shard.Clients[index];
        if (c->Client.Kind != LinkKind.Client || c->Client.Has(LinkFlags.Dead))
        {
            return null;
        }

        // Rules may have replaced the address, and a block holds for each that the client has had.
        var gate = shard.Gate;
        bool isBlocked = gate.Blocks(c->Address)
            || (streams.Of(c) is { } st && (gate.Blocks(st.ConnectionSource) || gate.Blocks(st.SessionSource)));
        return isBlocked ? c : null;
    }
}
