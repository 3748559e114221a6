using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>
/// The versions of the protocol between members. During a rolling upgrade a cluster has nodes of different releases.
/// Each reports its version in its state message, and a message that some member does not know is not sent while that
/// member is in the view. All members must also handle each message alike, so a new rule applies only once every member
/// has it.
/// </summary>
internal static class ClusterProtocol
{
    /// <summary>
    /// The first release, whose members report no version. They know neither <see cref="FailureOverMessage"/>, nor
    /// reloads, nor messages about the clients of an address's active node. They drop unknown messages.
    /// </summary>
    public const int First = 0;

    /// <summary>
    /// Release 0.1.0. It hands a floating IP over with lists of connections, and has no status messages.
    /// </summary>
    public const int Second = 1;

    /// <summary>Release 0.2.0. It accepts fence devices that need an SBD disk.</summary>
    public const int Third = 2;

    /// <summary>Release 0.3.0. Its merge of two CIBs does not check which resources would run afterwards.</summary>
    public const int Fourth = 3;

    /// <summary>
    /// Releases 0.4.0 to 0.6.0. They keep a node entry for each id that a name has had, and accept fewer time formats.
    /// </summary>
    public const int Fifth = 4;

    /// <summary>The version of this release.</summary>
    public const int Current = 5;

    /// <summary>
    /// Returns why a member of the first release would refuse a change that this release accepts, or null if it would
    /// not.
    /// </summary>
    public static string? FirstRefuses(XElement before, XElement after)
    {
        string? id = NewIds(after).Except(NewIds(before)).FirstOrDefault();
        if (id is null)
        {
            return null;
        }

        return $"the id '{id}' is not known to a member of an older release: expected letters, digits, "
            + "'.', '-' and '_' until all nodes are upgraded";
    }

    private static IEnumerable<string> NewIds(XElement cib) =>
        cib.Descendants().Attributes("id").Select(static a => a.Value)
        .Where(static id => CibDocument.IsId(id)
            && !id.All(static c => char.IsLetterOrDigit(c) || c is '.' or '-' or '_'));
}
