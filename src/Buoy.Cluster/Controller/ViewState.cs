using Buoy.Cib;
using Buoy.Cluster.Witness;
using Buoy.Membership;
using Buoy.Service.Placing;

namespace Buoy.Cluster.Controller;

/// <summary>The view, and what its members have agreed on. <see cref="ViewAgreement"/> writes most of it.</summary>
internal sealed class ViewState(ControllerContext context)
{
    private (Cib.CibVersion? Of, bool Is) _unmanaged;

    public ClusterView? View { get; set; }

    /// <summary>True while the members of the view have not yet agreed on a CIB.</summary>
    public bool Syncing { get; set; } = true;

    /// <summary>Id of the DC; 0 while there is none.</summary>
    public uint Dc { get; set; }

    /// <summary>The last agreement chose this node. A newer view may be about to choose another.</summary>
    public bool WasChosenDc => Dc == context.NodeId;

    public bool IsDc => WasChosenDc && !Syncing;

    /// <summary>The start-up window is over: resources are scheduled.</summary>
    public bool Established { get; set; }

    public bool Quorate { get; private set; }

    /// <summary>This node has had quorum in an established cluster.</summary>
    public bool HadQuorum { get; private set; }

    /// <summary>The DC has reported that nothing is left to do, and nothing has happened since.</summary>
    public bool ReportedIdle { get; set; }

    public bool Idle => ReportedIdle && !Syncing;

    /// <summary>
    /// How many messages have been applied in this view. It is equal on all members at the same point in the message
    /// order.
    /// </summary>
    public long Applied { get; set; }

    /// <summary>The time of the controller's first event, ms.</summary>
    public long? StartedAt { get; set; }

    /// <summary>How many operations each node runs at once, by its name.</summary>
    public Dictionary<string, int> ActionLimits { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The ids of the options and location constraints that were set in this view while a node was absent.
    /// </summary>
    public HashSet<string> SetInView { get; } = [];

    public bool IgnoresQuorum => context.Cib.Option("no-quorum-policy") == "ignore";

    public bool KeepsWithoutQuorum => (context.Cib.Option("no-quorum-policy") is "ignore" or "freeze" || IsUnmanaged)
        && context.Cib.Option(WitnessCoordinator.Host) is null or "";

    /// <summary>
    /// Everything is unmanaged, so no majority would start a floating IP elsewhere. The result is cached, because it is
    /// read several times a second.
    /// </summary>
    private bool IsUnmanaged
    {
        get
        {
            var version = context.Cib.Version with { NumUpdates = 0 };
            if (_unmanaged.Of != version)
            {
                _unmanaged = (version, BannedNodes.IsAllUnmanaged(context.Cib.Root));
            }

            return _unmanaged.Is;
        }
    }

    /// <summary>
    /// Until when a daemon that has just started waits for the cluster's other nodes, or null if it no longer does.
    /// </summary>
    public long? RejoinsUntil
    {
        get
        {
            if (!Quorate && !HadQuorum && StartedAt + RejoinMs is { } until && context.Now.Ms < until)
            {
                return until;
            }

            return null;
        }
    }

    /// <summary>
    /// How long after its start the daemon waits for other nodes. A node that ignores quorum stops waiting when its
    /// start-up window is over.
    /// </summary>
    private int RejoinMs
    {
        get
        {
            if (!IgnoresQuorum && KnownNodeIds().Any(id => id != context.NodeId && !context.Names.ContainsKey(id)))
            {
                return DeferredChanges.MaxForKnownMs;
            }

            if (Established)
            {
                return 0;
            }

            return DeferredChanges.MaxMs;
        }
    }

    public void SetQuorate(bool quorate)
    {
        HadQuorum |= Quorate && Established;
        Quorate = quorate;
    }

    public bool ForThisView(ulong seq, uint rep) => View is { } v && v.RingId.Seq == seq && v.RingId.Rep == rep;

    /// <summary>The IDs of the nodes in the configuration, whether they are present or not.</summary>
    public IEnumerable<uint> KnownNodeIds() => context.Cib.Configuration.Element("nodes")!.Elements("node")
        .Where(n => n.TypeAttribute is null or "member")
        .Select(n => uint.TryParse(n.Id, out uint id) ? id : 0)
        .Where(id => id != 0);
}
