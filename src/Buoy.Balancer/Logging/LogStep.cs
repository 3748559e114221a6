namespace Buoy.Balancer.Logging;

/// <summary>When a line is written: at a step of the stream (<c>log-steps</c>), or by a rule (<c>do-log</c>).</summary>
public enum LogStep : byte
{
    /// <summary>
    /// In a log-profile, all steps that it does not name. Also the step of a format that is used outside of a log line.
    /// </summary>
    Any,
    Error,
    Accept,
    Request,
    Connect,
    Response,
    Close,
    ConnectionRule,
    SessionRule,
    ContentRule,
    ResponseContentRule,
    RequestRule,
    ResponseRule,
    AfterResponseRule,
}

/// <summary>The names of log steps.</summary>
internal static class LogSteps
{
    /// <summary>The names in a configuration, in the order of <see cref="LogStep"/>.</summary>
    public static readonly string[] Names =
    [
        "any", "error", "accept", "request", "connect", "response", "close", "tcp-req-conn", "tcp-req-sess",
        "tcp-req-cont", "tcp-res-cont", "http-req", "http-res", "http-after-res",
    ];

    public static LogStep? Find(string name)
    {
        int at = Array.IndexOf(Names, name);
        return at >= 0 ? (LogStep)at : null;
    }

    /// <summary>Returns the value of %OG for a step.</summary>
    public static string Origin(LogStep step) => step switch
    {
        LogStep.Any => "unspec",
        LogStep.Error => "sess_error",
        <= LogStep.Close => "txn_" + Names[(int)step],
        _ => Names[(int)step],
    };
}
