using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Rules;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>One request's dealings with one agent: a frame that is under way, and then its result.</summary>
internal sealed unsafe class SpoeExchange : StreamAttachment, IPendingAction
{
    /// <summary>Values of <c>set-on-error</c>. A status of the protocol is added to the last.</summary>
    public const int NoResponse = 1, ProtocolError = 256;
    private SpoeAgent _agent = null!;
    private AgentPool _pool = null!;
    private StreamWaker _waker;
    private string _subject = "";
    private long _begunAt, _totalMs;
    private int? _error;

    /// <summary>The messages, and then the agent's actions.</summary>
    public ByteQueue Bytes { get; } = new();

    public AgentConnection? Connection { get; set; }

    /// <summary>Its stream on that connection; 0 until it is sent.</summary>
    public ulong Id { get; set; }

    public int Retries { get; set; }

    /// <summary>The key of <c>balance hash</c> in the agents' backend.</summary>
    public uint? Hash { get; private set; }

    /// <summary>Its place among those that wait for a server with room.</summary>
    public LinkedListNode<SpoeExchange> QueueEntry => field ??= new(this);

    public RuleResult Begin(RuleRun run, SpoeAgent agent, string subject)
    {
        if (_error > 0 && !agent.ContinuesOnError)
        {
            Set(run.Scope, agent.ErrorVariable, _error.Value);
            return RuleResult.Continue;
        }

        (_agent, _pool, _waker, _subject) = (agent, agent.PoolOf(run.Scope.Shard), run.Waker, subject);
        (_begunAt, _error, Retries) = (run.Scope.Now, null, 0);
        run.Scope.IsParent = true;
        Hash = _pool.Backend.Rules?.HashKey is { } key && key.Evaluate(run.Scope, SampleType.Bin, out var sample)
            ? Engine.Balance.Hashes.Of(_pool.Backend.HashType, sample.Bytes) : null;
        run.Scope.IsParent = false;
        _pool.Send(this);
        return run.Wait(this, agent.Timeout ?? _pool.Backend.Timeouts.Server ?? int.MaxValue);
    }

    public void Complete(int error, ReadOnlySpan<byte> actions = default)
    {
        _error = error;
        Bytes.Clear();
        Bytes.Append(actions);
        _waker.Wake();
    }

    public RuleResult Resume(RuleRun run)
    {
        if (_error is null && !run.TimedOut)
        {
            return RuleResult.Wait;
        }

        Cancel();

        // All actions are checked first: half a verdict is none.
        int error = _error ?? NoResponse;
        error = error == 0 ? Apply(null) : error;
        _error = error = error == 0 ? Apply(run.Scope) : error;
        long ms = run.Scope.Now - _begunAt;
        Set(run.Scope, error == 0 ? null : _agent.ErrorVariable, error);
        Set(run.Scope, _agent.TimeVariable, ms);
        Set(run.Scope, _agent.TotalTimeVariable, _totalMs += ms);
        _agent.Log(_pool.Shard.Context.Logs, _subject, run.Scope.RequestNumber, error, ms);
        return RuleResult.Continue;
    }

    public void Cancel()
    {
        Connection?.Abandon(this);
        QueueEntry.List?.Remove(QueueEntry);
    }

    public override void Reset()
    {
        (_error, _totalMs) = (null, 0);
        Bytes.Clear();
    }

    private int Apply(SampleScope? scope)
    {
        for (var actions = new SpopReader(Bytes.Bytes); !actions.Rest.IsEmpty;)
        {
            if (!AgentAction.Read(ref actions, out var action))
            {
                return ProtocolError + SpopStatus.Invalid;
            }

            bool creates = action.Scope != VariableScope.Process || _agent.CreatesProcessVariables;
            var name = _pool.Variables.Find(_agent.Prefixes[(int)action.Scope], action.Name, creates, out _);

            // A name that is unknown or invalid can be read by no rule, so it is skipped (SPOE.txt, 3.4).
            if (scope is not null && name is not null)
            {
                Set(scope, name.Value, action.Value);
            }
        }

        return 0;
    }

    private static void Set(SampleScope scope, VariableName name, SpopValue value)
    {
        if (value.Type == SampleType.Any)
        {
            scope.UnsetVariable(name);
            return;
        }

        fixed (byte* p = value.Bytes)
        {
            var sample = new Sample { Type = value.Type, Integer = value.Number, Data = p,
                Length = value.Bytes.Length };
            if (value.Type is SampleType.Ipv4 or SampleType.Ipv6)
            {
                sample.SetAddress(value.Bytes);
            }

            _ = scope.SetVariable(name, sample);
        }
    }

    private static void Set(SampleScope scope, VariableName? name, long number)
    {
        if (name is not null)
        {
            Set(scope, name.Value, new SpopValue(SampleType.Sint, number));
        }
    }
}
