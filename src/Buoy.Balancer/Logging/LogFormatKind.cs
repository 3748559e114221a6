namespace Buoy.Balancer.Logging;

/// <summary>Which line a frontend logs.</summary>
public enum LogFormatKind
{
    /// <summary>No option: the terse "Connect from … to …" line.</summary>
    None,
    Tcp,
    Http,

    /// <summary>option httplog clf</summary>
    HttpClf,

    /// <summary>option httpslog</summary>
    Https,

    /// <summary>log-format</summary>
    Custom,
}
