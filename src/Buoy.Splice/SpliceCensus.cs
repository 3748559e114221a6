namespace Buoy.Splice;

/// <summary>The connections of one floating IP, as this node knows them.</summary>
/// <param name="Ours">The connections that the kernel forwards on this node.</param>
/// <param name="Kept">The connections of another node that this node could continue.</param>
/// <param name="Reasons">The numbers of TCP-mode connections that still have sockets here, by the reason.</param>
public readonly record struct SpliceCensus(int Ours, int Kept, IReadOnlyDictionary<UnprotectedReason, int>? Reasons);
