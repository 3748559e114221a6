namespace Buoy.Replication;

/// <summary>What a balancer must know of its place in the cluster. Released values never change.</summary>
[Flags]
public enum BalancerRoles
{
    None = 0,

    /// <summary>The balancer listens, and is the current balancer process of its node.</summary>
    Current = 1,

    /// <summary>New clients come to this balancer.</summary>
    Active = 2,

    /// <summary>It is the one active balancer that compacts, repairs, and orders certificates.</summary>
    Coordinator = 4,

    OtherIsActive = 8,

    /// <summary>Another node runs a balancer, which has the stick tables.</summary>
    HasTeacher = 16,

    /// <summary>Journal entries of a node that was separated from this one are still arriving.</summary>
    CatchingUp = 32,

    /// <summary>The ring is not encrypted, so no certificate comes from another node.</summary>
    NoSecrets = 128,

    /// <summary>share_runtime_state is off.</summary>
    Unshared = 256,
}
