namespace Buoy.Metrics.Traffic;

/// <summary>
/// What a request or a TCP connection has got. The numbers are stored and sent, so none ever changes.
/// </summary>
public enum RequestOutcome : byte
{
    Served = 0,

    // Every site has these, mostly by its clients' own doing. Only a jump of them means something.

    /// <summary>The server has responded with 4xx.</summary>
    ClientError = 1,

    /// <summary>The balancer has refused it: by a rule, as unreadable, or for a name that it does not know.</summary>
    Denied = 2,

    HandshakeFailed = 3,
    ClientTimeout = 4,

    /// <summary>The server has timed out after its response began, or has ended a TCP stream or a tunnel badly.
    /// </summary>
    Cut = 5,

    // These are failures.

    /// <summary>The server has responded with 5xx.</summary>
    ServerError = 16,

    /// <summary>A rule has responded with 5xx, as a maintenance page does.</summary>
    RuleError = 17,

    NoBackend = 18,
    NoServer = 19,
    QueueTimeout = 20,
    ConnectFailed = 21,
    ConnectTimeout = 22,
    NoResponse = 23,
    ResponseTimeout = 24,
    InvalidResponse = 25,
    ResponseCut = 26,

    /// <summary>The balancer has ended it, for an operator or because its server went down.</summary>
    Killed = 27,

    /// <summary>The balancer has lacked a resource, or has failed itself.</summary>
    BalancerError = 28,
}

/// <summary>The groups of <see cref="RequestOutcome"/>.</summary>
public enum OutcomeKind
{
    Served,
    Refused,
    Cut,
    Failed,
}

public static class RequestOutcomes
{
    extension(RequestOutcome outcome)
    {
        public OutcomeKind Kind => outcome switch
        {
            RequestOutcome.Served => OutcomeKind.Served,
            >= RequestOutcome.ServerError => OutcomeKind.Failed,
            RequestOutcome.ClientTimeout or RequestOutcome.Cut => OutcomeKind.Cut,
            _ => OutcomeKind.Refused,
        };
    }
}
