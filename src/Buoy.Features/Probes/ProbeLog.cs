using Microsoft.Extensions.Logging;

namespace Buoy.Features.Probes;

internal static partial class ProbeLog
{
    [LoggerMessage(240, LogLevel.Warning, "the probe {Url} of {Address} fails: it got {Got}")]
    public static partial void ProbeFails(ILogger log, string url, string address, string got);

    [LoggerMessage(241, LogLevel.Information, "the probe {Url} of {Address} passes again")]
    public static partial void ProbePasses(ILogger log, string url, string address);
}
