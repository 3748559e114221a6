using Buoy.Control;
using Buoy.Service.Verdicts;
using Microsoft.Extensions.Logging;

namespace Buoy.Features.Alerts;

internal static partial class AlertLog
{
    [LoggerMessage(242, LogLevel.Information, "{Recipient} has got an alert with the state {State}")]
    public static partial void AlertSent(ILogger log, AlertRecipient recipient, ServiceState state);

    [LoggerMessage(243, LogLevel.Warning, "an alert has not reached {Recipient}: {Error}")]
    public static partial void AlertFails(ILogger log, AlertRecipient recipient, string error);
}
