namespace Buoy.Replication.Tests;

/// <summary>Carries the hubs' chunks, in pieces of random sizes.</summary>
internal sealed class SimulatedRing(Random random)
{
    private ReplicaHub[][] _partitions = [];

    /// <summary>Hubs that are in no partition are down.</summary>
    public void Form(params ReplicaHub[][] partitions)
    {
        _partitions = partitions;
        foreach (var members in partitions)
        {
            Array.ForEach(members, hub => hub.OnView([.. members.Select(static m => m.Self)]));
        }
    }

    /// <summary>False: nobody had anything to send.</summary>
    public bool Carry(int chunks = int.MaxValue)
    {
        int carried = 0;
        for (int before = -1; before < carried && carried < chunks;)
        {
            before = carried;
            foreach (var (sender, members) in _partitions.SelectMany(static p => p.Select(hub => (hub, p))))
            {
                byte[] chunk = new byte[random.Next(2, 300)];
                int length = sender.NextChunk(chunk);
                carried += Math.Sign(length);
                foreach (var receiver in members.Where(m => m != sender && length > 0))
                {
                    receiver.OnChunk(sender.Self, chunk.AsSpan(0, length));
                }
            }
        }

        return carried > 0;
    }
}
