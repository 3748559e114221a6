using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Rules;

/// <summary>What an action asks for.</summary>
internal enum RuleResult
{
    /// <summary>The next rule.</summary>
    Continue,

    /// <summary>No further rule of this list.</summary>
    Stop,

    /// <summary>The balancer answers with <see cref="RuleRun.Reply"/>, which stands in the scope's response.</summary>
    Reply,

    /// <summary>The connection ends without an answer.</summary>
    Reject,

    /// <summary>The connection ends unseen by the client, as far as the system allows.</summary>
    SilentDrop,

    /// <summary>The server's connection ends; what it sent so far still goes to the client.</summary>
    Close,

    /// <summary>The connection's bytes are HTTP from here on (switch-mode).</summary>
    Upgrade,

    /// <summary>The request is for monitor-uri, whose page stands in the scope's response.</summary>
    Monitor,

    /// <summary>A service takes the server's place: <see cref="StreamRules.Server"/>.</summary>
    LocalServer,

    /// <summary>
    /// The rule waits: for what it gave to <see cref="RuleRun.Wait"/>, or else for more bytes within the inspect delay.
    /// </summary>
    Wait,

    /// <summary>Something failed that must not: HTTP gets 500, and a TCP connection is closed.</summary>
    Error,
}

/// <summary>What a rule does. Immutable; one object serves all shards.</summary>
internal abstract class RuleAction
{
    /// <summary>It sets the TOS or the mark of the connection's packets.</summary>
    public bool MarksPackets { get; init; }

    /// <summary>
    /// Its effects must not be repeated when a later condition waits for bytes and the list restarts.
    /// </summary>
    public bool RunsOnce { get; init; }

    /// <summary>What it leaves behind, such as a header, may point into the scope's memory.</summary>
    public virtual bool KeepsMemory => true;

    public abstract RuleResult Run(RuleRun run);
}

/// <summary>An action, its condition (null = always) and where it is written.</summary>
internal sealed record Rule(RuleAction Action, Condition? Condition, SourcePlace Place)
{
    /// <summary>Nothing behind it in its list is ever run; the original warns of that for some actions only.</summary>
    public bool Final { get; init; }

    /// <summary>Where it ends its list, last_rule_file and last_rule_line tell of it.</summary>
    public bool Recorded { get; init; }
}
