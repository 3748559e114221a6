using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Trials;

namespace Buoy.Balancer.Rules;

/// <summary>
/// Runs a list of rules and provides the context of their actions. Each shard has one and reuses it. It touches no
/// socket: an action records here what should happen to the connection, and the shard carries it out.
/// </summary>
internal sealed unsafe class RuleRun : IDisposable
{
    private char[] _name = [];

    public StreamScope Scope { get; } = new();

    /// <summary>Null unless the balancer is a candidate.</summary>
    public CandidateTrace? Trace { get; init; }

    /// <summary>Counts a rewrite that failed.</summary>
    public Action? CountFailure { get; set; }

    /// <summary>Writes a log line of the stream.</summary>
    public Action<Logging.LogStep>? Log { get; set; }

    /// <summary>The message to which the rules apply.</summary>
    public HttpMessage Message { get; set; } = null!;

    public StreamRules Stream { get; set; } = null!;

    public IStreamWakeups Wakeups { get; set; } = null!;

    public StreamWaker Waker => Wakeups.Current;

    /// <summary>
    /// The reply an action asked for; it is written into the scope's response by <see cref="BuildReply"/>.
    /// </summary>
    public Reply? Reply { get; set; }

    /// <summary>The status code to respond with if <see cref="Reply"/> does not determine one.</summary>
    public int ReplyStatus { get; set; }

    /// <summary>The cause in the log's termination state: P (deny, tarpit) or L (return, redirect, auth).</summary>
    public char ReplyCause { get; set; }

    /// <summary>True if the reply has already been written to the scope's response.</summary>
    public bool ReplyWritten { get; set; }

    /// <summary>A header that is added to the reply.</summary>
    public (SampleArgument Name, SampleArgument Value)? ReplyHeader { get; set; }

    /// <summary>
    /// Data to send to the client first: the header lines of early hints in HTTP, or plain bytes in TCP.
    /// </summary>
    public List<byte[]> Hints { get; } = [];

    /// <summary>True if the client sent <c>Expect: 100-continue</c> and must get a 100 Continue.</summary>
    public bool SendsContinue { get; set; }

    /// <summary>
    /// Set by <c>tcp-response content close</c>. The response is forwarded, and the server connection is then closed.
    /// </summary>
    public bool ClosesServer { get; set; }

    public Filters.Caching.CacheBuffer CacheBuffer => field ??= new();

    /// <summary>
    /// The TOS byte to set on the client's socket. For this and <see cref="Mark"/>, -1 means no change.
    /// </summary>
    public long Tos { get; set; } = -1;

    public long Mark { get; set; } = -1;

    /// <summary>The scope's source or destination were changed.</summary>
    public bool AddressChanged { get; set; }

    /// <summary>The deadline of the action that is being resumed has passed.</summary>
    public bool TimedOut => Stream.Pending is not null && Scope.Now >= Stream.WaitUntil;

    /// <summary>True if no more of the message can arrive or fit into the buffer.</summary>
    public bool NothingMore { get; set; }

    /// <summary>Resets the state for a new rule list or a new message.</summary>
    public void Begin(HttpMessage message, StreamRules stream)
    {
        Message = message;
        Stream = stream;
        Reply = null;
        ReplyStatus = 0;
        Mark = -1;
        Tos = -1;
        AddressChanged = false;
        Hints.Clear();
        ClosesServer = false;
        SendsContinue = false;
        ReplyWritten = false;
        ReplyHeader = null;
    }

    /// <summary>
    /// Suspends the stream for at most that many ms. The calling action must return this method's result.
    /// </summary>
    public RuleResult Wait(IPendingAction pending, long ms)
    {
        Stream.Pending = pending;
        Stream.WaitUntil = Scope.Now + ms;
        return RuleResult.Wait;
    }

    /// <summary>Like <see cref="Wait"/>, for a delay that decides nothing. A candidate does not sit it out.</summary>
    public RuleResult Delay(IPendingAction pending, long ms) => Wait(pending, Trace is null ? ms : 1);

    /// <summary>Runs a list whose actions cannot wait.</summary>
    public RuleResult Run(RuleList rules)
    {
        int index = 0, restart = 0;
        return Run(rules, ref index, ref restart);
    }

    /// <summary>Runs a list from the stream's cursor on.</summary>
    /// <param name="inspectDelay">How long its conditions may wait for bytes, ms.</param>
    public RuleResult Continue(RuleList rules, int inspectDelay)
    {
        var st = Stream;
        var result = RuleResult.Continue;
        ref var at = ref st.Cursor;
        if (at.InspectUntil <= 0)
        {
            at.InspectUntil = Scope.Now + inspectDelay;
        }

        Scope.Final = NothingMore || Scope.Now >= at.InspectUntil;
        if (st.Pending is { } pending)
        {
            result = pending.Resume(this);
            if (result == RuleResult.Wait)
            {
                return Checked(result);
            }

            result = Checked(result);
            st.Pending = null;
            Record(rules[at.Index++], result);
        }

        if (result == RuleResult.Continue)
        {
            result = Run(rules, ref at.Index, ref at.Restart);
        }

        if (result != RuleResult.Wait)
        {
            at = default;
            st.WaitUntil = 0;
        }
        else if (st.Pending is null)
        {
            st.WaitUntil = at.InspectUntil;
        }

        return result;
    }

    private RuleResult Run(RuleList rules, ref int index, ref int restart)
    {
        // Each list starts in strict mode (manual 4.2, "http-request strict-mode").
        Stream.Strict |= index == 0;
        var walk = new ConditionIndex.Walk(rules.Index, stackalloc ulong[rules.Index?.ScratchWords ?? 0]);
        for (; index < rules.Length; index++)
        {
            index = walk.Next(Scope, index);
            if (index >= rules.Length)
            {
                break;
            }

            var rule = rules[index];
            var verdict = rule.Condition?.Evaluate(Scope) ?? AclResult.True;
            if (Scope.Failure is not null)
            {
                return RuleResult.Error;
            }

            if (verdict == AclResult.Maybe)
            {
                // Earlier rules see the new bytes too, as in HAProxy.
                index = restart;
                return RuleResult.Wait;
            }

            if (verdict == AclResult.False)
            {
                continue;
            }

            if (rule.Action.RunsOnce)
            {
                restart = index + 1;
            }

            var mark = Scope.Temporary.Mark;
            var result = Checked(Trace is null ? rule.Action.Run(this) : RunTraced(rule, Trace));
            if (!rule.Action.KeepsMemory)
            {
                Scope.Temporary.Mark = mark;
            }

            walk.Forget();
            if (result != RuleResult.Continue)
            {
                Record(rule, result);
                return result;
            }
        }

        return Checked(RuleResult.Continue);
    }

    private RuleResult RunTraced(Rule rule, CandidateTrace trace)
    {
        byte[] before = Scope.Request.Present ? Scope.Request.UriBytes.ToArray() : [];
        var result = rule.Action.Run(this);
        bool goesOn = result is RuleResult.Continue or RuleResult.Stop or RuleResult.Upgrade
            || (result == RuleResult.Wait && Stream.Pending?.RefusalPhase is null or '\0');
        if (!goesOn)
        {
            trace.Rule(rule.Place, RuleEffect.Ends);
        }
        else
        {
            bool isRewritten = Scope.Request.Present && !Scope.Request.UriBytes.SequenceEqual(before);
            trace.Rule(rule.Place, isRewritten ? RuleEffect.ChangesPath : RuleEffect.Acts);
        }

        return result;
    }

    /// <summary>Returns the result, or <see cref="RuleResult.Error"/> if the scope has recorded a failure.</summary>
    public RuleResult Checked(RuleResult result) => Scope.Failure is null ? result : RuleResult.Error;

    private void Record(Rule rule, RuleResult result)
    {
        if (rule.Recorded && result is not (RuleResult.Continue or RuleResult.Wait))
        {
            Stream.LastRule = rule.Place;
        }
    }

    /// <summary>
    /// Writes the reply that an action asked for into the scope's response. Returns false if that fails.
    /// </summary>
    public bool BuildReply(Reply reply)
    {
        if (!reply.Write(this))
        {
            return false;
        }

        return ReplyHeader is not { } h
            || Scope.Response.Add(h.Name.Data, h.Name.Length, h.Value.Data, h.Value.Length);
    }

    /// <summary>Counts a rewrite that does not fit. It is an error in strict mode, and is otherwise skipped.</summary>
    public RuleResult Failed()
    {
        CountFailure?.Invoke();
        return Stream.Strict ? RuleResult.Error : RuleResult.Continue;
    }

    /// <summary>Evaluates a log format into the scope's memory. Returns null if the scope has failed.</summary>
    public byte* Format(IFormatString format, out int length) => ScratchText.Of(Scope, format, out length);

    /// <summary>Like <see cref="Format"/>, but returns a span, which is empty after a failure.</summary>
    public ReadOnlySpan<byte> FormatOnce(IFormatString format) => new(Format(format, out int length), length);

    /// <summary>Like <see cref="FormatOnce"/>, but returns characters, for looking up a name.</summary>
    public ReadOnlySpan<char> FormatName(IFormatString format)
    {
        var text = FormatOnce(format);
        if (_name.Length < text.Length)
        {
            _name = new char[2 * text.Length];
        }

        return _name.AsSpan(0, System.Text.Encoding.Latin1.GetChars(text, _name));
    }

    /// <summary>Copies bytes into the scope's memory. Returns null if that memory is exhausted.</summary>
    public byte* Keep(ReadOnlySpan<byte> bytes)
    {
        byte* p = Scope.Temporary.Take(Math.Max(1, bytes.Length));
        if (p != null)
        {
            bytes.CopyTo(new Span<byte>(p, bytes.Length));
        }

        return p;
    }

    public void Dispose() => Scope.Dispose();
}
