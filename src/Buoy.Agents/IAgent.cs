namespace Buoy.Agents;

/// <summary>Exit statuses of the OCF Resource Agent API 1.1 section 4.</summary>
internal static class Ocf
{
    public const int Ok = 0, Error = 1, BadArguments = 2, Unimplemented = 3, NoPermission = 4, NotInstalled = 5;
    public const int NotConfigured = 6, NotRunning = 7, Promoted = 8;
}

/// <summary>What an agent says at the end of an operation.</summary>
/// <param name="Transient"> Of a failure: its reason may go away by itself. Null: the parameters are wrong, or only a
/// person can help. </param>
internal readonly record struct Outcome(
    int Rc, string Reason = "", OperationStatus Status = OperationStatus.Done, string Output = "",
    TransientFailure? Transient = null)
{
    /// <inheritdoc cref="AgentResult.LeftNothing"/>
    public bool LeftNothing { get; init; }
}

/// <summary>An operation that has not ended yet.</summary>
internal interface IRunningOperation
{
    /// <summary>Ends it early; the outcome still comes, once nothing of it is left.</summary>
    void Abort();
}

/// <summary>
/// A kind of agent. <c>end</c> is called exactly once, possibly before <see cref="Start"/> returns (then with null).
/// </summary>
internal interface IAgent
{
    IRunningOperation? Start(AgentRequest request, Action<Outcome> end);
}
