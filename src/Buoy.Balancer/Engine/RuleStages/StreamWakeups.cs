using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Engine.RuleStages;

/// <summary>Resumes streams that wait in the middle of a rule.</summary>
internal sealed unsafe class StreamWakeups(ShardContext shard, RuleStreams streams, RunQueue runQueue) : IStreamWakeups
{
    public StreamWaker Current => new(this, streams.Described->Client.Index, streams.Described->Client.Generation);

    public void Wake(int index, int generation)
    {
        if (!shard.IsCurrentThread)
        {
            shard.Plane.Mailboxes[shard.Id].Post(new Command(CommandKind.Wake, index, generation));
            return;
        }

        var client = shard.Clients[index];
        if (client->Kind == LinkKind.Client && client->Generation == generation && !client->Has(LinkFlags.Dead))
        {
            // An action may wake itself before it has returned, so its state is examined only when the run queue
            // reaches it.
            client->Flags |= LinkFlags.Woken;
            runQueue.Add(client);
        }
    }
}
