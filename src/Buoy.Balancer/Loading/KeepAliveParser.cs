using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>clitcpka-* and srvtcpka-*.</summary>
internal static class KeepAliveParser
{
    /// <summary>Reads a line of one of the six keywords.</summary>
    public static void Parse(LoadingContext context, ProxySettings settings)
    {
        string keyword = context.Keyword;
        string text = context[1];
        if (text.Length == 0)
        {
            context.Alert($"'{keyword}' expects an integer value");
            return;
        }

        bool client = keyword.StartsWith("cli", StringComparison.Ordinal);
        var old = (client ? settings.ClientKeepAlive : settings.ServerKeepAlive) ?? new KeepAliveConfig(0, 0, 0);
        if (keyword.EndsWith("-cnt", StringComparison.Ordinal))
        {
            long count = Units.Atol(text, out string rest);
            if (rest.Length > 0)
            {
                context.Alert($"'{keyword}' : unexpected character '{rest[0]}' in integer value '{text}'");
                return;
            }

            old = old with { Count = (int)Math.Clamp(count, 0, int.MaxValue) };
        }
        else
        {
            var error = context.Time(text, out int ms, out string bad, unit: 1000);
            if (error != Units.TimeError.None)
            {
                string message = error == Units.TimeError.Unexpected
                    ? $"unexpected character '{bad}' in argument to <{keyword}>.\n"
                    : $"'{keyword}' expects a time of at most 24 days, but got '{text}'";
                context.Alert(message);
                return;
            }

            int seconds = (ms + 999) / 1000;
            bool isIdle = keyword.EndsWith("-idle", StringComparison.Ordinal);
            old = isIdle ? old with { Idle = seconds } : old with { Interval = seconds };
        }

        if (client)
        {
            settings.ClientKeepAlive = old;
        }
        else
        {
            settings.ServerKeepAlive = old;
        }
    }
}
