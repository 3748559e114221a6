using Buoy.Balancer.Expressions.Conditions;

namespace Buoy.Balancer.Rules;

/// <summary>force-persist and ignore-persist (configuration manual 4.2).</summary>
/// <param name="Force">
/// True for force-persist, where servers that are down are tried too. False for ignore-persist.
/// </param>
internal sealed record PersistRule(bool Force, Condition Condition);
