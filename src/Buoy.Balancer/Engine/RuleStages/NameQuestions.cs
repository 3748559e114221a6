using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Engine;

/// <summary>do-resolve: streams that wait for an address.</summary>
internal sealed unsafe class NameQuestions(ShardContext shard, RuleStreams streams)
{
    private readonly ShardContext _shard = shard;
    private readonly Plane _plane = shard.Plane;
    private readonly RuleStreams _streams = streams;

    /// <summary>A rule waits: asks its question, where it has one that nobody was asked yet.</summary>
    public void Ask(Stream* c, StreamRules st)
    {
        if (st.Question is not { Answered: false } question || question == st.Asked)
        {
            return;
        }

        st.Asked = question;
        int index = c->Client.Index;
        int generation = c->Client.Generation;
        var mailbox = _plane.Mailboxes[_shard.Id];
        if (_plane.State.Resolve is not { } resolve)
        {
            question.Answered = true;
            mailbox.Post(new Command(CommandKind.NameAnswered, index, generation, Payload: question));
            return;
        }

        resolve(question.Action.Resolvers, question.Name, question.Action.PreferIpv4, address =>
        {
            question.Address = address;
            question.Answered = true;
            mailbox.Post(new Command(CommandKind.NameAnswered, index, generation, Payload: question));
        });
    }

    /// <summary>The stream that still waits for this answer; null = it is gone, or went on without.</summary>
    public Stream* Asker(int index, int generation, NameQuestion question)
    {
        var c = (Stream*)_shard.Clients[index];
        return c->Client.Kind == LinkKind.Client && c->Client.Generation == generation && !c->Client.Has(LinkFlags.Dead)
            && c->State == StreamState.Held && _streams.Of(c) is { } st && st.Question == question ? c : null;
    }
}
