namespace Buoy.Balancer.Language;

/// <summary>A configuration is past a limit. Loading ends at this line, because going on would cost more.</summary>
internal sealed class LimitException(string message) : Exception(message);

/// <summary>
/// Counts something of which a few short lines can ask for any amount, such as ports. Each limit is in limits.md,
/// "Sizes".
/// </summary>
/// <param name="what">The unit, in the plural.</param>
internal sealed class InputBudget(string what, long limit)
{
    private long _used;

    /// <summary>Counts an amount before it is made.</summary>
    /// <exception cref="LimitException"/>
    public void Take(long amount)
    {
        _used += amount;
        if (_used > limit)
        {
            throw new LimitException($"this line brings the configuration to {_used} {what}, expected at most {limit}");
        }
    }
}
