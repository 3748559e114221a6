namespace Buoy.Cib.Joining;

/// <summary>An object that two writers changed in different ways.</summary>
/// <param name="Section">The section that it is in.</param>
/// <param name="Element">Its element's name.</param>
/// <param name="Id">Its id, or the name if it is a node.</param>
/// <param name="Option">
/// The option, parameter or attribute that both changed, or null if the conflict concerns the whole object.
/// </param>
public sealed record CibConflict(string Section, string Element, string Id, string? Option);
