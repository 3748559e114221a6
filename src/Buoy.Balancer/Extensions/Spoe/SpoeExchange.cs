using Buoy.Balancer.Engine.Extensions;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Rules;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Extensions.Spoe;

/// <summary>One request's exchange with one agent: first the frame that awaits its ACK, and then the result.</summary>
internal sealed unsafe class SpoeExchange : StreamAttachment, IPendingAction
{
    /// <summary>
    /// Values for the <c>set-on-error</c> variable. An SPOP status code is added to <see cref="ProtocolError"/>.
    /// </summary>
    public const int NoResponse = 1, ProtocolError = 256;

    /// <summary>An internal error of Buoy rather than of the agent. The request must not continue.</summary>
    public const int OwnFault = -1;
    private SpoeAgent _agent = null!;
    private AgentPool _pool = null!;
    private StreamWaker _waker;
    private string _subject = "";
    private long _begunAt, _totalMs, _deadline;
    private long? _retryAt;
    private int _retries, _redispatches;
    private int? _error;

    /// <summary>The messages to send, which are later replaced by the agent's actions.</summary>
    public ByteQueue Bytes { get; } = new();

    public AgentConnection? Connection { get; set; }

    /// <summary>The SPOP stream ID on <see cref="Connection"/>, or 0 until the frame is sent.</summary>
    public ulong Id { get; set; }

    private SideRequest Request => field ??= new(Assign);

    public RuleResult Begin(RuleRun run, SpoeAgent agent, string subject)
    {
        if (_error > 0 && !agent.ContinuesOnError)
        {
            Set(run.Scope, agent.ErrorVariable, _error.Value);
            return RuleResult.Continue;
        }

        _agent = agent;
        _pool = agent.PoolOf(run.Scope.Shard);
        _waker = run.Waker;
        _subject = subject;
        _begunAt = run.Scope.Now;
        _error = null;
        _retries = 0;
        _redispatches = 0;
        _retryAt = null;
        _deadline = _begunAt + (agent.Timeout ?? _pool.Backend.Timeouts.Server ?? int.MaxValue);
        Request.Backend = agent.Backend;
        Request.Avoid = -1;
        run.Scope.IsParent = true;
        if (_pool.Backend.Rules?.HashKey is { } key && key.Evaluate(run.Scope, SampleType.Bin, out var sample))
        {
            Request.Hash = Engine.Balance.Hashes.Of(_pool.Backend.HashType, sample.Bytes);
        }
        else
        {
            Request.Hash = null;
        }

        run.Scope.IsParent = false;
        _pool.Shard.Dispatch(Request);
        return run.Wait(this, _deadline - _begunAt);
    }

    private void Assign(int server)
    {
        if (server < 0)
        {
            Complete(NoResponse);
        }
        else
        {
            _pool.Send(this, server);
        }
    }

    /// <summary>
    /// Schedules the next attempt after a failed one. Returns false if no retry is left. The other servers are tried at
    /// once and use up no retry, so that the retries still outlast a restart of all agents.
    /// </summary>
    public bool Retry(int server, bool timedOut)
    {
        var backend = _pool.Backend;
        if (_retries >= backend.Retries)
        {
            return false;
        }

        bool redispatches = ++_redispatches < backend.Servers.Count && _redispatches <= backend.Retries;
        if (!redispatches)
        {
            _retries++;
            _redispatches = 0;
        }

        _retryAt = _pool.Shard.Now + (redispatches || timedOut ? 0 : Deadlines.RetryPause(backend.Timeouts.Connect));
        Request.Avoid = server;
        Request.Hash = null;
        _waker.Wake();
        return true;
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
        long now = run.Scope.Now;
        if (_error is null && now < _deadline)
        {
            if (now >= _retryAt)
            {
                _retryAt = null;
                _pool.Shard.Dispatch(Request);
            }

            return run.Wait(this, Math.Min(_retryAt ?? _deadline, _deadline) - now);
        }

        Cancel();
        if (_error == OwnFault)
        {
            return RuleResult.Error;
        }

        // All actions are validated first, so that an invalid ACK is not applied in part.
        int error = _error ?? NoResponse;
        if (error == 0)
        {
            error = Apply(null);
        }

        if (error == 0)
        {
            error = Apply(run.Scope);
        }

        _error = error;
        long ms = run.Scope.Now - _begunAt;
        Set(run.Scope, error == 0 ? null : _agent.ErrorVariable, error);
        Set(run.Scope, _agent.TimeVariable, ms);
        _totalMs += ms;
        Set(run.Scope, _agent.TotalTimeVariable, _totalMs);
        _agent.Log(_pool.Shard.Context.Logs, _subject, run.Scope.RequestNumber, error, ms);
        return RuleResult.Continue;
    }

    public void Cancel()
    {
        Connection?.Abandon(this);
        _pool.Shard.Withdraw(Request);
    }

    public override void Reset()
    {
        _error = null;
        _totalMs = 0;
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

            // No rule can read a variable whose name is unknown or invalid, so it is skipped (SPOE.txt, 3.4).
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
