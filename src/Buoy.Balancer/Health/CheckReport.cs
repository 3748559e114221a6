namespace Buoy.Balancer.Health;

/// <summary>The result of a health check.</summary>
/// <param name="Code">The protocol's status code or the command's exit code, or 0 if there is none.</param>
/// <param name="Info">The details that logs and <c>last_chk</c> show after the status.</param>
public sealed record CheckReport(CheckStatus Status, int Code, string Info)
{
    /// <summary>The reply of an agent check, or null for other checks.</summary>
    public AgentReply? Agent { get; init; }
}

/// <summary>What the code that drives a <see cref="CheckRun"/> must do next.</summary>
public enum CheckAction
{
    /// <summary>Wait for bytes, and pass them to <see cref="CheckRun.OnData"/>.</summary>
    Read,

    /// <summary>Close the current connection, if there is one, and open a new one.</summary>
    Connect,

    /// <summary>Send all of the bytes, and then call <see cref="CheckRun.OnSent"/>.</summary>
    Send,

    /// <summary>The check has finished.</summary>
    Done,
}

/// <summary>The next action of a check, with its argument.</summary>
/// <param name="Connect">For Connect: the connect rule, or null to use the server line's settings.</param>
/// <param name="Data">For Send: the bytes.</param>
/// <param name="Report">For Done: the result.</param>
public readonly record struct CheckEffect(
    CheckAction Act, CheckConnect? Connect = null, byte[]? Data = null, CheckReport? Report = null);
