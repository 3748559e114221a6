namespace Buoy.Agents;

/// <summary>Exit statuses of the OCF Resource Agent API 1.1 section 4.</summary>
internal static class Ocf
{
    public const int Ok = 0, Error = 1, BadArguments = 2, Unimplemented = 3, NoPermission = 4, NotInstalled = 5;
    public const int NotConfigured = 6, NotRunning = 7, Promoted = 8;
}

/// <summary>The result that an agent reports at the end of an operation.</summary>
/// <param name="Transient">
/// Set for a failure whose cause may go away by itself. It is null if the parameters are wrong, or if only an operator
/// can help.
/// </param>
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
    /// <summary>Aborts the operation. Its outcome is still reported, once it has been cleaned up.</summary>
    void Abort();
}

/// <summary>
/// A kind of agent. The callback <c>end</c> is called exactly once. If that happens before <see cref="Start"/> returns,
/// the method returns null.
/// </summary>
internal interface IAgent
{
    IRunningOperation? Start(AgentRequest request, Action<Outcome> end);
}
