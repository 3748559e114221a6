namespace Buoy.Splice;

/// <summary>The connections of one floating IP, as this node knows them.</summary>
/// <param name="Ours">Those that the kernel passes on here.</param>
/// <param name="Kept">Those of another node that would go on here.</param>
/// <param name="Reasons">Connections in TCP mode that have sockets here, by the reason.</param>
public readonly record struct SpliceCensus(int Ours, int Kept, IReadOnlyDictionary<UnprotectedReason, int>? Reasons);
