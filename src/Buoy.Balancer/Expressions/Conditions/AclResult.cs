namespace Buoy.Balancer.Expressions.Conditions;

/// <summary>
/// The result of a condition. The values are chosen so that bitwise AND and OR are the logical operations.
/// </summary>
internal enum AclResult : byte
{
    False = 0,

    /// <summary>Not known yet: more bytes may change it.</summary>
    Maybe = 1,
    True = 3,
}
