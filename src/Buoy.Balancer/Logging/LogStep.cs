namespace Buoy.Balancer.Logging;

/// <summary>When a line is written: at a step of the stream (<c>log-steps</c>), or by a rule (<c>do-log</c>).</summary>
public enum LogStep : byte
{
    /// <summary>Of a format that is no line; in a profile, all steps that it does not name.</summary>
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

/// <summary>The words for steps.</summary>
internal static class LogSteps
{
    /// <summary>In a configuration, in the order of <see cref="LogStep"/>.</summary>
    public static readonly string[] Names =
    [
        "any", "error", "accept", "request", "connect", "response", "close", "tcp-req-conn", "tcp-req-sess",
        "tcp-req-cont", "tcp-res-cont", "http-req", "http-res", "http-after-res",
    ];

    public static LogStep? Find(string name) => Array.IndexOf(Names, name) is >= 0 and var at ? (LogStep)at : null;

    /// <summary>%OG</summary>
    public static string Origin(LogStep step) => step switch
    {
        LogStep.Any => "unspec",
        LogStep.Error => "sess_error",
        <= LogStep.Close => "txn_" + Names[(int)step],
        _ => Names[(int)step],
    };
}
