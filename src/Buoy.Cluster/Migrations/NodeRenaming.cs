using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Joining;
using Buoy.Cluster.Controller;
using Buoy.Control;

namespace Buoy.Cluster.Migrations;

/// <summary>
/// The step to format 1. A CIB of format 0 may call a node that has no name in corosync.conf by its address, or by its
/// host name without the domain. References to such a name get the node's current one. Only the node knows those names,
/// so it sends the change itself, as a tool would. All members then apply it in the same order.
/// </summary>
internal sealed class NodeRenaming(ControllerContext context)
{
    /// <summary>The id of the response that comes when the step is done and its change is on disk.</summary>
    public const long RequestId = -2;

    private bool _isSent;

    private string Version => $"{context.Cib.Version.AdminEpoch}.{context.Cib.Version.Epoch}";

    /// <summary>Called whenever the members of an established cluster have agreed on a CIB.</summary>
    public void Send()
    {
        if (_isSent || context.Options.FormerNames.Count == 0)
        {
            return;
        }

        _isSent = true;
        var before = CibDocument.Over(context.Cib.Root);
        var after = before.Clone();
        after.Edit(root => Rename(root.Element("configuration")!));
        var operations = CibChanges.Between(before, after).Operations;
        if (operations.Count == 0)
        {
            context.Effects.Add(new RespondToControl(RequestId, new ControlResponse(ControlStatus.Ok)));
            return;
        }

        // Another node may rename itself in the same host map at this moment, and neither change must undo the other.
        context.Send(new ApplyMessage(
            context.NodeId, RequestId, [.. operations], Version, CibReplica.OwnClient, "root", context.WallSeconds));
    }

    /// <summary>Sends the change again if another one has come first. Returns true if the given one is void.</summary>
    public bool RepeatsInPlaceOf(ApplyMessage change)
    {
        bool isOwn = change.Origin == context.NodeId && change.RequestId == RequestId;
        if (!isOwn || change.Expect == Version)
        {
            return false;
        }

        _isSent = false;
        Send();
        return true;
    }

    private void Rename(XElement configuration)
    {
        string name = context.NodeName;
        foreach (string former in context.Options.FormerNames.Where(f => f != name))
        {
            var inDoubt = new List<string>();
            if (Replace(configuration, former, name, inDoubt))
            {
                context.Log(new LogEvent.NodeRenamed(former, name));
            }

            if (inDoubt.Count > 0)
            {
                context.Log(new LogEvent.FormerNameInDoubt(former, name, [.. inDoubt]));
            }
        }
    }

    /// <summary>
    /// Renames a node in constraints, rules, fencing levels and host maps. Returns true if anything changed.
    /// </summary>
    /// <param name="inDoubt">
    /// Receives the ids of host lists that still have the old name. Only a person can decide whether to change them.
    /// </param>
    private static bool Replace(XElement configuration, string former, string name, List<string> inDoubt)
    {
        if (configuration.Element("nodes")!.Elements("node").Any(n => n.NodeName == former))
        {
            return false; // another node has that name
        }

        bool changed = false;
        foreach (var e in configuration.Descendants())
        {
            var attribute = e.Name.LocalName switch
            {
                "rsc_location" => e.Attribute("node"),
                "fencing-level" => e.Attribute("target"),
                "expression" when (string?)e.Attribute("attribute") == "#uname" => e.Attribute("value"),
                _ => null,
            };
            if (attribute?.Value == former)
            {
                attribute.Value = name;
                changed = true;
            }
            else if (e.Name.LocalName == "nvpair" && e.NameAttribute == "pcmk_host_map")
            {
                changed |= ReplaceInMap(e.Attribute("value"), former, name);
            }
            else if (e.Name.LocalName == "nvpair" && e.NameAttribute == "pcmk_host_list"
                && Words(e).Contains(former))
            {
                inDoubt.Add(e.Id ?? "pcmk_host_list");
            }
        }

        return changed;
    }

    /// <summary>
    /// Renames a node in a pcmk_host_map, whose entries are NODE:PORT[,PORT] separated by blanks or semicolons.
    /// </summary>
    private static bool ReplaceInMap(XAttribute? map, string former, string name)
    {
        string text = " " + map?.Value;
        int at = text.IndexOf(former + ":", StringComparison.Ordinal);
        if (at < 1 || text[at - 1] is not (' ' or ';' or '\t' or '\n'))
        {
            return false;
        }

        map!.Value = string.Concat(text.AsSpan(1, at - 1), name, text.AsSpan(at + former.Length));
        return true;
    }

    private static string[] Words(XElement pair) => (pair.ValueAttribute ?? "").Split(
        [' ', ',', ';', '\t', '\n'], StringSplitOptions.RemoveEmptyEntries);
}
