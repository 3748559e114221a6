using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cluster.Controller.Fencing;
using Buoy.Cluster.Controller.Transitions;
using Buoy.Control;

namespace Buoy.Cluster.Controller;

/// <summary>Applies a change of the CIB. Every member applies the same changes in the same order.</summary>
internal sealed class ChangeApplier(
    ControllerContext context, ViewState state, CibPersistence persistence, TransitionPlanner planner,
    FencingManager fencing, OwnConfiguration own, FailoverHistory failovers)
{
    public static bool IsWhole(ApplyMessage a) => a.Operations.Any(static o =>
        o is { Section: null, XPath: null, Kind: CibOperationKind.Replace or CibOperationKind.Erase });

    public void OnApply(ApplyMessage a)
    {
        bool mine = a.Origin == context.NodeId;
        if (a.Expect is not null && a.Expect != $"{context.Cib.Version.AdminEpoch}.{context.Cib.Version.Epoch}")
        {
            Refuse(ControlStatus.OldData,
                $"the CIB is at {context.Cib.Version.AdminEpoch}.{context.Cib.Version.Epoch}, not at {a.Expect}: "
                + "someone else changed it meanwhile");
            return;
        }

        XElement next;
        HashSet<string> repeated;
        try
        {
            next = context.Options.Editor(new XElement(context.Cib.Root), a.Operations);

            // A device that is stored already must not block other changes.
            List<string> problems =
            [
                .. context.Options.Scheduler.UnsupportedFeatures(next),
                .. SbdDisks.Problems(next).Except(SbdDisks.Problems(context.Cib.Root)),
            ];
            if (problems.Count > 0)
            {
                Refuse(ControlStatus.NotSupported, string.Join('\n', problems));
                return;
            }

            if (fencing.Watchdogs.Shortens(next, context.Names.Values) is { } why)
            {
                Refuse(ControlStatus.Invalid, why);
                return;
            }

            repeated = Repeated(a.Operations);
        }
        catch (CibException e)
        {
            Refuse(e.Status, e.Message);
            return;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // Every member applies this message, so an unhandled exception from one edit would crash all daemons at
            // once.
            context.Log(new LogEvent.ChangeFailed(a.User, a.Client, e));
            Refuse(ControlStatus.Error, $"not applied because of an internal error: {e.Message}");
            return;
        }

        next = Settle(next, IsWhole(a));
        if (a.Dismisses is { } conflicts)
        {
            context.Cib.History = context.Cib.History.Dismiss(conflicts);
        }

        bool configuration = repeated.Count > 0 || a.Dismisses is not null
            || !XNode.DeepEquals(context.Cib.Configuration, next.Element("configuration"))
            || (string?)next.Attribute("validate-with") != (string?)context.Cib.Root.Attribute("validate-with");
        string standby = string.Concat(
            InStandby(next).Except(InStandby(context.Cib.Root)).Select(static node => $": standby of {node}"));
        bool any = configuration || !XNode.DeepEquals(context.Cib.Root, next);
        if (any)
        {
            context.Cib.Replace(next);
        }

        if (!configuration)
        {
            if (any)
            {
                // An agent may have withdrawn a promotion score that the running transition relies on.
                context.Cib.BumpUpdates();
                planner.Abort("the status changed", external: false);
                planner.Changed();
            }

            // The CIB may still need writing: it has a new admin_epoch, or a change is being repeated because its write
            // failed.
            if (a.Dismisses is not null || (persistence.IsBehind && CibDocument.TouchesConfiguration(a.Operations)))
            {
                persistence.Persist(mine ? a.RequestId : null);
                return;
            }

            Answer(new ControlResponse(ControlStatus.Ok));
            return;
        }

        if (state.Established)
        {
            // A configuration that has replaced ours may not list the nodes that are present.
            own.Ensure();
        }

        EndedMonitors.Forget(context.Cib.Status);
        context.Cib.BumpEpoch(a.At, context.NameOf(a.Origin), a.Client, a.User, repeated: repeated);
        context.Log(new LogEvent.CibChanged(context.Cib.Version, a.User, a.Client, context.NameOf(a.Origin)));
        persistence.Persist(mine ? a.RequestId : null);
        string change = a.Client switch
        {
            ControlClient.Move => "planned move by buoy move",
            ControlClient.Drill => "planned move by buoy drill",
            _ => $"configuration changed by {a.Client}",
        };
        failovers.OpenTentative($"{change} on {context.NameOf(a.Origin)}{standby}");
        planner.Abort("the configuration changed");
        planner.Changed();

        static IEnumerable<string?> InStandby(XElement cib) =>
            from node in cib.Elements("configuration").Elements("nodes").Elements("node")
            where node.Descendants("nvpair").Any(static p =>
                p.NameAttribute == "standby" && CibBoolean.IsTrue(p.ValueAttribute))
            select node.NodeName;

        void Refuse(int status, string text) => Answer(new ControlResponse(status, "", text));

        void Answer(ControlResponse r)
        {
            if (mine)
            {
                context.Effects.Add(new RespondToControl(a.RequestId, r));
            }
        }
    }

    /// <summary>
    /// Returns the ids of elements that count as written even if their value is unchanged. "crm node online" must beat
    /// an earlier "standby" that only an absent node knows, though it changes nothing here. Each id counts once per
    /// view, because agents repeat their attributes in every monitor.
    /// </summary>
    private HashSet<string> Repeated(List<CibOperation> operations)
    {
        if (state.KnownNodeIds().All(context.Names.ContainsKey))
        {
            return [];
        }

        return [.. operations
            .Where(static o => o is { Kind: CibOperationKind.Modify or CibOperationKind.Create, Xml: not null }
                && CibDocument.TouchesConfiguration([o]))
            .SelectMany(static o => XElement.Parse(o.Xml!).DescendantsAndSelf())
            .Where(static e => e.Name.LocalName is "nvpair" or "rsc_location").Attributes("id")
            .Select(static id => id.Value).Where(state.SetInView.Add)];
    }

    /// <summary>
    /// Restores the version attributes, which only the cluster may write. Only a higher admin_epoch in the edit is
    /// kept. If the whole CIB was replaced, the live status is kept too.
    /// </summary>
    private XElement Settle(XElement next, bool whole)
    {
        foreach (string name in (string[])["epoch", "num_updates", "cib-last-written", "update-origin", "update-client",
            "update-user", "have-quorum", "dc-uuid"])
        {
            next.SetAttributeValue(name, (string?)context.Cib.Root.Attribute(name));
        }

        if (!long.TryParse((string?)next.Attribute("admin_epoch"), out long admin)
            || admin < context.Cib.Version.AdminEpoch)
        {
            next.SetAttributeValue(
                "admin_epoch", context.Cib.Version.AdminEpoch.ToString(CultureInfo.InvariantCulture));
        }

        if (whole || next.Element("status") is null)
        {
            next.Element("status")?.Remove();
            next.Add(new XElement(context.Cib.Status));
        }

        return next;
    }
}
