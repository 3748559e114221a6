using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>
/// Fetches that describe HAProxy's own internals. Existing log formats use them, so they are accepted with a warning.
/// </summary>
internal static class InternalSamples
{
    private static readonly string[] Names =
        ["term_events", "last_entity", "waiting_entity", "fs.debug_str", "bs.debug_str", "spoe.engine-id"];

    public static void AddTo(LoadingContext context)
    {
        foreach (string name in Names)
        {
            context.Samples.Fetches[name] = new(
                name, "[integer]", SampleType.Str, SampleSource.InternalState, static (_, _, ref _) => false, Warn);

            string? Warn(SampleArguments arguments, SampleContext where)
            {
                context.Ignored(name, "it describes HAProxy's internals and has no value here; log %ts", where.Place);
                return null;
            }
        }
    }

    public static void RemoveFrom(LoadingContext context) =>
        Array.ForEach(Names, n => context.Samples.Fetches.Remove(n));
}
