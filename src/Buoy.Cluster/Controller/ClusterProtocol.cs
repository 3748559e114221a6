using System.Xml.Linq;
using Buoy.Cib;

namespace Buoy.Cluster.Controller;

/// <summary>
/// What members may tell each other. During a rolling upgrade nodes of different releases are in one cluster: each
/// tells its number in its state, and what a member does not know is not sent while it is in the view. All members must
/// also make the same of each message, so a rule that is new holds only when every member has it.
/// </summary>
internal static class ClusterProtocol
{
    /// <summary>
    /// The first release, whose members tell no number. They know no failure that is over
    /// (<see cref="FailureOverMessage"/>), no reload, no clients of an address's holder, and drop what they do not
    /// know.
    /// </summary>
    public const int First = 0;

    /// <summary>Release 0.1.0. It moves a floating IP by lists of connections, and knows no statuses.</summary>
    public const int Second = 1;

    /// <summary>Release 0.2.0. It accepts fence devices that need an SBD disk.</summary>
    public const int Third = 2;

    /// <summary>Release 0.3.0. Its merge of two CIBs does not ask what would run afterwards.</summary>
    public const int Fourth = 3;

    /// <summary>Releases 0.4.0 to 0.6.0. They list a name once for each of its ids, and read fewer times.</summary>
    public const int Fifth = 4;

    /// <summary>This program's.</summary>
    public const int Current = 5;

    /// <summary>Why a member of the first release refuses a change that is valid today; null: it does not.</summary>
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
