using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Rules.Fetches;

/// <summary>
/// Registers the fetches and converters that need the running balancer. See <see cref="SampleRegistry"/> for how to add
/// more.
/// </summary>
internal static class FetchTables
{
    [ModuleInitializer]
    [SuppressMessage(
        "Usage", "CA2255", Justification = "A registry below asks for tables above it, whoever looks first.")]
    internal static void Register()
    {
        UpperLayerTables.Fetches = static () =>
        [
            .. ConnectionFetches.Entries(), .. StateFetches.Entries(), .. SideFetches.Entries(),
            .. AuthenticationFetches.Entries(),
            .. StickFetches.Entries(), .. StreamFetches.Entries(), .. KernelFetches.Entries(), .. RateFetches.Entries(),
            .. ProgressFetches.Entries(), .. ConditionFetches.Entries(), .. ProxyTlvFetches.Entries(),
        ];
        UpperLayerTables.Converters = static () =>
        [
            .. DebugConverters.Entries(), .. StateFetches.Converters(), .. StickConverters.Entries(),
            .. ConditionFetches.Converters(),
        ];
    }
}
