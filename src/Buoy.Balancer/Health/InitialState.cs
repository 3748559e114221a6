namespace Buoy.Balancer.Health;

/// <summary>
/// A server's state at startup and after maintenance (configuration manual of 3.2, 5.2 "init-state").
/// </summary>
public enum InitialState
{
    /// <summary>Up: the first failed check takes it down.</summary>
    Up,

    /// <summary>Up with full health: it takes <c>fall</c> failed checks to go down.</summary>
    FullyUp,

    /// <summary>Down, until one check is passed.</summary>
    Down,

    /// <summary>Down, until <c>rise</c> checks have passed.</summary>
    FullyDown,
}
