using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules;

/// <summary>What happens after an action has run.</summary>
internal enum RuleResult
{
    /// <summary>The next rule runs.</summary>
    Continue,

    /// <summary>The remaining rules of this list are skipped.</summary>
    Stop,

    /// <summary>
    /// The balancer responds with <see cref="RuleRun.Reply"/>, which has been written to the scope's response.
    /// </summary>
    Reply,

    /// <summary>The connection is closed without a response.</summary>
    Reject,

    /// <summary>The connection is closed without notifying the client, as far as the system allows.</summary>
    SilentDrop,

    /// <summary>
    /// The server connection is closed. Data that the server has already sent still reaches the client.
    /// </summary>
    Close,

    /// <summary>The connection's bytes are HTTP from here on (switch-mode).</summary>
    Upgrade,

    /// <summary>The request is for monitor-uri, whose page has been written to the scope's response.</summary>
    Monitor,

    /// <summary>A service takes the server's place: <see cref="StreamRules.Server"/>.</summary>
    LocalServer,

    /// <summary>
    /// The rule waits for the action passed to <see cref="RuleRun.Wait"/>, or else for more bytes within the inspect
    /// delay.
    /// </summary>
    Wait,

    /// <summary>An internal error occurred. An HTTP client gets status 500, and a TCP connection is closed.</summary>
    Error,
}

/// <summary>What a rule does. Immutable; one object serves all shards.</summary>
internal abstract class RuleAction
{
    /// <summary>True if the action sets the TOS or the mark of the connection's packets.</summary>
    public bool MarksPackets { get; init; }

    /// <summary>
    /// True if the action must not be repeated when a later condition waits for bytes and the list restarts.
    /// </summary>
    public bool RunsOnce { get; init; }

    /// <summary>True if the action's result, such as a header, may point into the scope's memory.</summary>
    public virtual bool KeepsMemory => true;

    public abstract RuleResult Run(RuleRun run);
}

/// <summary>An action, its condition (null if it always runs) and its position in the configuration.</summary>
internal sealed record Rule(RuleAction Action, Condition? Condition, SourcePlace Place)
{
    /// <summary>
    /// True if the action ends its rule list, so that later rules are unreachable. As in HAProxy, only some actions get
    /// the warning for that.
    /// </summary>
    public bool Final { get; init; }

    /// <summary>True if last_rule_file and last_rule_line report this rule when it ends its list.</summary>
    public bool Recorded { get; init; }
}
