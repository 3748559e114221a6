using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Merging;
using Buoy.Cluster.Controller.NodeHealth;
using Buoy.Membership;

namespace Buoy.Cluster.Controller;

/// <summary>
/// Gives the members of one view the same CIB. Each distinct configuration is sent by one member, and all compute the
/// same merge.
/// </summary>
internal sealed class CibExchange(ControllerContext context, ClusterView view)
{
    private readonly Dictionary<uint, CibTransfer> _transfers = [];
    private bool _hasSent;

    public SortedDictionary<uint, StateMessage> States { get; } = [];

    public bool HasAllStates => view.Members.All(m => States.ContainsKey(m.NodeId));

    /// <summary>This node's CIB has to be written.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>Adds a part of a member's CIB. Returns true if it was the last part.</summary>
    public bool Add(uint sender, CibMessage part)
    {
        _transfers.TryAdd(sender, new CibTransfer(context));
        return _transfers[sender].Add(part);
    }

    /// <summary>Adopts the common CIB. Returns false if a member's state or CIB is still missing.</summary>
    public bool TryAgree()
    {
        if (!HasAllStates)
        {
            return false;
        }

        var (bestId, best) = NewestCib.Of(States);
        List<uint> senders = [bestId, .. States.Where(s => s.Value.History != best.History)
            .DistinctBy(static s => s.Value.History).Select(static s => s.Key)];
        bool Needs(StateMessage member) => senders.Count > 1 || member.Digest != best.Digest;
        if (!_hasSent && senders.Contains(context.NodeId) && States.Values.Any(Needs))
        {
            _hasSent = true;
            CibTransfer.Send(context, view, null);
        }

        if (Needs(States[context.NodeId]))
        {
            if (senders.Any(id => _transfers.GetValueOrDefault(id)?.Received is null))
            {
                return false;
            }

            Adopt(senders);
        }

        // The default protection comes from the members that hold the chosen CIB.
        var owners = States.Values.Where(s => s.Digest == best.Digest).ToList();
        var protection = ProtectionMode.Off;
        if (owners.Exists(static s => s.ProtectsByDefault))
        {
            protection = ProtectionMode.Auto;
        }
        else if (owners.Exists(static s => s.ProtectsKubernetes))
        {
            protection = ProtectionMode.Kubernetes;
        }

        HasChanged |= protection != context.Cib.DefaultProtection;
        context.Cib.DefaultProtection = protection;
        return true;
    }

    /// <summary>
    /// Raises the epoch if needed, so that no member's epoch decreases, or stays the same with different content.
    /// Returns true if it was raised.
    /// </summary>
    public bool RaiseEpoch(long at, string dc)
    {
        var version = context.Cib.Version;
        var history = context.Cib.HistoryMark;
        var newest = States.Values.Where(s => s.Version.AdminEpoch == version.AdminEpoch
                && (s.Version.Epoch > version.Epoch || (s.Version.Epoch == version.Epoch && s.History != history)))
            .MaxBy(static s => s.Version);
        if (newest is null)
        {
            return false;
        }

        context.Cib.BumpEpoch(at, dc, CibReplica.OwnClient, "root", newest.Version.Epoch);
        return true;
    }

    private void Adopt(List<uint> senders)
    {
        var best = States[senders[0]];
        var cib = _transfers[senders[0]].Received!;
        var own = context.Cib.History;
        var history = CibHistory.TakeFrom(cib);
        foreach (uint id in senders.Skip(1))
        {
            ulong before = history.Digest;
            var other = CibHistory.TakeFrom(_transfers[id].Received!);
            bool isRelated = NewestCib.AreRelated(best, States[id]);
            if (isRelated)
            {
                var common = new MergeSafetyCheck(
                    cib, _transfers[id].Received!, [.. States.Values.Select(static s => s.Name)],
                    Math.Max(history.LastChangeAt, other.LastChangeAt));
                history = CibMerge.Of(history, other, c => CountProblems(c) + (common.Stopped(c) << 16));
            }
            else
            {
                history = CibMerge.Overrule(history, other);
            }

            if (isRelated && history.Digest != before)
            {
                context.Log(new LogEvent.CibMerged(States[id].Version, States[id].Name));
                history.CopyTo(cib);
            }
        }

        bool differs = !XNode.DeepEquals(context.Cib.Configuration, cib.Element("configuration"));
        HasChanged = differs || history.Digest != own.Digest;
        context.Cib.Replace(cib, !best.ChangedAlone, (best.QuorateEpoch ?? best.Version.Epoch - 1, best.QuorateRing));
        context.Cib.History = history;
        if (States[context.NodeId].Digest != best.Digest)
        {
            context.Log(new LogEvent.CibAdopted(context.Cib.Version, best.Name));
        }

        foreach (var lost in history.Conflicts.Except(own.Conflicts))
        {
            context.Log(new LogEvent.ChangeLost(lost.Id, lost.Subject, lost.Change.Node));
        }
    }

    /// <summary>
    /// Scores a CIB by its schema errors and its duplicate options and operations. Two sides can add the same option or
    /// operation under different ids, and only one would take effect. A side may have such duplicates of its own, so
    /// one schema error outweighs any number of them.
    /// </summary>
    private static long CountProblems(XElement cib) => ((long)CibDocument.Over(cib).Problems().Count << 32)
        + cib.Descendants().Where(static e => e.Name.LocalName is "nvpair" or "op" && e.Attribute("name") is not null)
            .GroupBy(static e => e.Parent!).Where(static set => set.Key.Element("rule") is null)
            .SelectMany(static set => set)
            .GroupBy(static e => (e.Parent!.Parent, e.Parent.Name, e.NameAttribute,
                CibTime.Milliseconds(e.Interval)))
            .Sum(static same => same.Count() - 1);
}
