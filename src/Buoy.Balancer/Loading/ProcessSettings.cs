using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading;

/// <summary>The global settings for the master, its workers and how they stop (configuration manual 3.1).</summary>
internal static class ProcessSettings
{
    /// <summary>Reads <c>grace</c>, <c>master-worker</c> or <c>mworker-max-reloads</c>.</summary>
    public static GlobalConfig Parse(LoadingContext context, GlobalConfig global)
    {
        string a = context[1];
        switch (context.Keyword)
        {
            case "grace":
                return Grace(context, global, a);
            case "master-worker" when context.AtMost(1):
                if (a is "" or "no-exit-on-failure")
                {
                    return global with { MasterWorker = true,
                        NoExitOnFailure = global.NoExitOnFailure || a.Length > 0 };
                }

                context.Alert("'master-worker' only supports 'no-exit-on-failure' option.");
                return global;
            case "mworker-max-reloads" when context.AtMost(1):
                if (a.Length == 0)
                {
                    // HAProxy warns here and ignores the line.
                    context.Warning("'mworker-max-reloads' expects an integer argument.");
                    return global;
                }

                if (context.Number(a) < 0)
                {
                    context.Warning($"'mworker-max-reloads' : invalid value {context.Number(a)}, must be >= 0");
                    return global;
                }

                return global with { MaxReloads = context.Number(a) };
            default:
                return global;
        }
    }

    private static GlobalConfig Grace(LoadingContext context, GlobalConfig global, string a)
    {
        if (a.Length == 0)
        {
            context.Alert("'grace' expects <time> as argument.");
            return global;
        }

        switch (context.Time(a, out int ms, out string bad))
        {
            case Units.TimeError.Unexpected:
                context.Alert($"unexpected character '{bad}' in argument to <grace>.");
                return global;
            case Units.TimeError.Overflow:
                context.Alert(
                    $"'grace' expects a time of at most 24 days, but got '{a}'");
                return global;
            default:
                return global with { Grace = ms };
        }
    }
}
