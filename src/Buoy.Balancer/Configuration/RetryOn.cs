namespace Buoy.Balancer.Configuration;

/// <summary>After which failures a request is tried again (configuration manual 4.2 "retry-on").</summary>
[Flags]
public enum RetryOn
{
    None = 0,
    ConnectFailure = 1,
    EmptyResponse = 2,
    JunkResponse = 4,
    ResponseTimeout = 8,
    EarlyDataRejected = 0x10,
    Status401 = 0x20,
    Status403 = 0x40,
    Status404 = 0x80,
    Status408 = 0x100,
    Status425 = 0x200,
    Status500 = 0x400,
    Status501 = 0x800,
    Status502 = 0x1000,
    Status503 = 0x2000,
    Status504 = 0x4000,
    Status421 = 0x8000,
    Status429 = 0x10000,
    AllRetryable = ConnectFailure | EmptyResponse | JunkResponse | ResponseTimeout | EarlyDataRejected | Status500
        | Status502 | Status503 | Status504,

    /// <summary>The conditions for which the request must be kept until the response has begun.</summary>
    NeedsRequest = ~ConnectFailure,
}
