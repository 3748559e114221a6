using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Joining;
using Buoy.Control;
using Buoy.Shell.Configure;

namespace Buoy.Shell.Cluster;

/// <summary>Commits an edited configuration to the cluster, which others may have changed since it was read.</summary>
internal static class CibCommit
{
    private const int MaxAttempts = 100;

    /// <summary>
    /// Sends the changes as they are. If someone else has changed the same objects, merges the two sets of changes here
    /// and retries until no other writer intervenes. Throws <see cref="CibException"/> if the cluster rejects them.
    /// </summary>
    /// <param name="source">The CIB to commit to.</param>
    /// <param name="read">The CIB before the edit.</param>
    /// <param name="edited">The CIB after the edit.</param>
    /// <param name="client">The tool's name.</param>
    /// <returns>The conflicts, in which case nothing was committed. Empty on success.</returns>
    public static IReadOnlyList<string> Apply(ICibSource source, CibDocument read, CibDocument edited, string client)
    {
        CibDocument from = read;
        CibDocument to = edited;
        for (int attempt = 0; attempt < MaxAttempts; attempt++)
        {
            CibChanges changes = CibChanges.Between(from, to);
            try
            {
                if (changes.Operations.Count > 0)
                {
                    source.Apply(changes.Operations, changes.NeedsVersion ? from.Version : null, client);
                }

                return [];
            }
            catch (CibException e) when (e.Status is ControlStatus.OldData or ControlStatus.NoSuchObject
                or ControlStatus.Exists or ControlStatus.Invalid)
            {
                CibDocument now = source.Query();
                if (now.Version == from.Version || Text(now) == Text(from))
                {
                    throw;
                }

                (to, List<string> both) = Join(read, edited, now);
                if (both.Count > 0)
                {
                    return both;
                }

                from = now;
            }
        }

        throw new CibException(ControlStatus.OldData,
            "other sessions change the same objects all the time: nothing was committed; try again");
    }

    private static (CibDocument Joined, List<string> Both) Join(CibDocument read, CibDocument edited, CibDocument now)
    {
        (CibDocument joined, IReadOnlyList<CibConflict> conflicts) = CibThreeWayMerge.Of(read, edited, now);
        List<string> both = [.. conflicts.Select(Describe).Distinct()];
        if (both.Count == 0)
        {
            // One side may refer to an object that the other side removed.
            HashSet<string> known = [.. now.Validate(), .. edited.Validate()];
            both = [.. joined.Validate().Where(p => !known.Contains(p))];
        }

        return (joined, both);
    }

    private static string Describe(CibConflict c)
    {
        string word = ConfigureSession.KeywordOf(new XElement("section", new XElement(c.Element)).Elements().Single());
        if (c.Section is "crm_config" or "rsc_defaults" or "op_defaults")
        {
            return $"{(c.Section == "crm_config" ? "property" : c.Section)} {c.Option ?? c.Id}";
        }

        if (c.Section == "fencing-topology")
        {
            return "fencing_topology";
        }

        if (c.Option is null)
        {
            return $"{word} {c.Id}";
        }

        return $"{word} {c.Id}: {c.Option}";
    }

    private static string Text(CibDocument cib) => cib.Section("configuration") is { } c ? CibText.Compact(c) : "";
}
