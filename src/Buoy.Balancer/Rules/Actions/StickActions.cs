using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules.Fetches;
using Buoy.Balancer.State;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Rules.Actions;

/// <summary>
/// track-sc0 to track-sc2 (manual 4.2 "http-request track-sc0"). For each counter, the first rule that gets a key
/// starts the tracking. Connection and session rules track until the connection ends, and other rules until the stream
/// ends.
/// </summary>
internal sealed class TrackAction(
    string name, int number, SampleExpression key, string? table, bool session, bool response) : RuleAction
{
    /// <summary>The action's name as written in the configuration.</summary>
    public string Name { get; } = name;

    public SampleExpression Key { get; } = key;

    /// <summary>The section that owns the table, or null for the rule's own section.</summary>
    public string? TableName { get; } = table;

    /// <summary>
    /// The index of the named table, set after the last section has been read. -1 means the table of the rule's own
    /// section.
    /// </summary>
    public int Table { get; set; } = -1;

    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        var scope = run.Scope;
        int tableIndex = Table >= 0 ? Table : scope.CurrentProxy;
        if (scope.Tracked(number).Entry is not null || scope.State?.Tables[tableIndex] is not { } table)
        {
            return RuleResult.Continue;
        }

        if (!Key.Evaluate(scope, out var sample))
        {
            if ((sample.Flags & SampleFlags.MayChange) != 0 && !scope.Final)
            {
                return RuleResult.Wait;
            }

            return RuleResult.Continue;
        }

        if (StickKeys.Make(scope, table.Config, ref sample, out var bytes))
        {
            var counters = session ? run.Stream.SessionCounters : run.Stream.Counters;
            counters.Track(number, table, bytes, Events(run), scope.Now);
        }

        return RuleResult.Continue;
    }

    /// <summary>
    /// Returns the events to count in a newly tracked entry: the connection, and those of this request that other
    /// entries have already counted.
    /// </summary>
    private StickEvents Events(RuleRun run)
    {
        var events = StickEvents.Connection;
        if (run.Stream.RequestCounted)
        {
            events |= StickEvents.Request;
        }

        if (response)
        {
            return events | run.Scope.Config!.Global.Faults[run.Scope.Response.Status];
        }

        return events;
    }
}

/// <summary>
/// sc-inc-gpc0, sc-inc-gpc1 and sc-inc-gpc. Does nothing if no entry is tracked or the table does not store the
/// counter.
/// </summary>
internal sealed class IncrementCounterAction(int number, StickKeyword counter, int index) : RuleAction
{
    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        if (run.Scope.Tracked(number) is { Table: { } table, Entry: { } entry })
        {
            var operation = counter.Operation(index, table);
            table.Apply(entry, run.Scope.Now, ref operation);
        }

        return RuleResult.Continue;
    }
}

/// <summary>sc-set-gpt0, sc-set-gpt: a fixed number, or a sample.</summary>
internal sealed class SetTagAction(int number, StickData tag, int index, long value, SampleExpression? expression)
    : RuleAction
{
    public override bool KeepsMemory => false;

    public override RuleResult Run(RuleRun run)
    {
        if (run.Scope.Tracked(number) is not { Table: { } table, Entry: { } entry })
        {
            return RuleResult.Continue;
        }

        long wanted = value;
        if (expression is not null)
        {
            if (!expression.Evaluate(run.Scope, SampleType.Sint, out var sample))
            {
                return RuleResult.Continue;
            }

            wanted = sample.Integer;
        }

        var write = new Tag(tag, index, wanted);
        table.Apply(entry, run.Scope.Now, ref write);
        return RuleResult.Continue;
    }

    private readonly struct Tag(StickData tag, int index, long value) : IStickVisitor
    {
        public void Visit(StickEntry e, StickLayout layout, long now) =>
            layout.WriteIfOther(e, tag, index, value, now);
    }
}
