using Buoy.Network.Guard;
using Buoy.Network.Tests.Guard;

namespace Buoy.Simulation.Cluster;

/// <summary>
/// What stands between an address's resource and its guard, on one node, for one run of its daemon: the simulator's
/// part of the built-in IPaddr2 agent, with the handover of planned moves. Derive from it to run a core beside them.
/// </summary>
internal class SimulatedAddress
{
    public SimulatedAddress(SimulatedDaemon daemon, string resource, HandoverSimulation.Host host)
    {
        (Daemon, Resource, Handover) = (daemon, resource, host);
        host.Says = word => daemon.Context.Say(HandoverCodec.Encode(resource, word, v4: true));
        host.WasReleased = () => daemon.Agents.WasReleased(resource);
        host.IsBusy = () => daemon.Agents.IsBusy;
        host.Failed = why => daemon.After(0, () => OnLost(why));
        Guard.LeaseUntil = () => daemon.Has(ClusterMutation.OutlivesItsRight) ? long.MaxValue
            : daemon.Context.LeaseUntil();
        Guard.IsAnothers = () => daemon.Context.RunsElsewhere(resource);
        Guard.Released = () => daemon.After(0, OnReleased);
        Guard.Lost = why => daemon.After(0, () => OnLost(why));
        Guard.HolderAsked = mac =>
        {
            if (daemon.World.Machines.FirstOrDefault(m => m.Mac == mac) is { } holder)
            {
                daemon.Send(holder, overSegment: true, other => other.Send(daemon.Machine, overSegment: true, _ =>
                    Guard.Feed(new HolderAnswered(mac, other.Agents.Holds(resource)))));
            }
        };
        daemon.Context.Told += (from, about, word) =>
        {
            if (about == resource)
            {
                Post(new HandoverTold(from, word));
            }
        };
        daemon.Context.ViewInstalled += TellView;
        TellView();
    }

    /// <summary>A start that waits is none any more when another word on the address has come.</summary>
    private int _starts;

    protected SimulatedDaemon Daemon { get; }

    protected string Resource { get; }

    /// <summary>The handover with its kernel.</summary>
    protected HandoverSimulation.Host Handover { get; }

    /// <summary>The guard with its kernel.</summary>
    protected GuardSimulation.Node Guard => Handover.Node;

    /// <summary>The cluster has the address on this node.</summary>
    public bool IsStarted { get; private set; }

    /// <summary>It was stopped here, and still answers until its successor does.</summary>
    public bool IsOffering => Handover.State == HandoverState.Offering;

    /// <summary>It waits for nothing on this node any more, and is not here yet.</summary>
    public bool IsArriving => Handover.IsComing && (Handover.State != HandoverState.Awaiting || Handover.Listens);

    /// <summary>This node may speak for it now, as its guard says.</summary>
    public bool Holds => Guard.IsHolder;

    /// <summary>It is this node's, though perhaps silent for a moment.</summary>
    public bool IsOwn => Guard.IsOwn;

    /// <summary>
    /// The cluster starts the address here. <paramref name="done"/> gets null, or why it was refused.
    /// </summary>
    public virtual void Start(Action<string?> done)
    {
        int start = ++_starts;
        if (Daemon.Context.TakeFrom() is var from && from > Daemon.World.Now
            && !Daemon.Has(ClusterMutation.TakesTooEarly))
        {
            Daemon.After(from - Daemon.World.Now, () =>
            {
                if (start == _starts)
                {
                    Take(done);
                }
            });
            return;
        }

        Take(done);
    }

    private void Take(Action<string?> done)
    {
        Guard.SetTerm(Daemon.Context.Term);
        Handover.Start(refused => Daemon.After(0, () =>
        {
            IsStarted = refused is null;
            if (refused is null)
            {
                Daemon.Machine.Addresses.Add(Resource);
            }
            else
            {
                Daemon.Agents.NoteRefused(Resource);
            }

            done(refused);
        }));
    }

    /// <summary>The cluster stops it here.</summary>
    /// <param name="moves">It will be started on another node.</param>
    public virtual void Stop(bool moves, Action done)
    {
        _starts++;
        IsStarted = false;
        Handover.Stop(moves, () => Daemon.After(0, done));
    }

    /// <summary>Nobody waits for the operation any more.</summary>
    public virtual void Abandon()
    {
        _starts++;
        Handover.Stop(moves: false, static () => { });
    }

    /// <summary>
    /// A monitor. What a daemon before this one left on the interface is taken as at a start; 7 where another has it.
    /// </summary>
    public virtual void Monitor(Action<int> done)
    {
        if (!IsStarted && Daemon.Machine.Addresses.Contains(Resource) && Handover.State == HandoverState.Quiet)
        {
            if (Daemon.Context.RunsElsewhere(Resource))
            {
                Daemon.Machine.Addresses.Remove(Resource);
                done(7);
                return;
            }

            Start(refused => done(refused is null ? 0 : 7));
        }
        else
        {
            done(IsStarted ? 0 : 7);
        }
    }

    /// <summary>View, right to renew or suspicion changed.</summary>
    public virtual void OnContext()
    {
        Guard.Feed(new MembersChanged(Daemon.Context.Members));
        Guard.Feed(new RightChanged(Daemon.Context.Denied));
        Guard.Feed(new SuspicionChanged(Daemon.Context.Suspicious));
    }

    /// <summary>The address is off the interface.</summary>
    protected virtual void OnReleased()
    {
        if (!IsStarted)
        {
            Daemon.Machine.Addresses.Remove(Resource);
        }
    }

    /// <summary>The guard gave up what the cluster has here: somebody else has it by rights.</summary>
    protected virtual void OnLost(string why)
    {
        IsStarted = false;
        Daemon.Agents.NoteRefused(Resource);
        Daemon.Agents.Report(Resource, 1, why);
    }

    private void TellView() => Post(new HandoverView(Daemon.Context.Nodes, Daemon.Context.LeftInOrder));

    private void Post(HandoverEvent e) => Guard.Post(() => Handover.Feed(e));
}
