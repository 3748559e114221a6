using System.Net;
using Buoy.Agents;
using Buoy.Network.Floating;
using Buoy.Network.NodeHealth;

namespace Buoy.Simulation.Cluster;

/// <summary>A bare IPaddr2 agent: operations go to the product's <see cref="AddressHost"/>.</summary>
internal sealed class SimulatedAddress : IAddressAgent
{
    private const long DrainMs = 3_600_000, AskMs = 5;
    private readonly SimulatedDaemon _daemon;

    public SimulatedAddress(SimulatedDaemon daemon, string resource)
    {
        (_daemon, Host) = (daemon, daemon.Context.Host(resource));
        var setup = daemon.World.Setup;
        Kernel.Announcer = daemon.World.Router?.AnnouncerOf(daemon);
        Host.Configure(Kernel, this, new AddressSettings(setup.Guard, DrainMs, DrainMs, false)
        {
            Announce = setup.Announce, IsShared = setup.IsShared,
        });
        if (!daemon.Has(ClusterMutation.NeverWatchesTheSegment))
        {
            _ = new SegmentWatch(daemon.Loop, daemon.Context, Kernel.Link.Index, Kernel.Address.AddressFamily,
                watch => new SimulatedProbe(daemon, watch));
        }
    }

    public AddressHost Host { get; }

    public ISplicedDrain? Spliced => Kernel;

    private SimulatedKernel Kernel => _daemon.Machine.Kernel;

    public void Run(AgentRequest request, Action<Outcome> end)
    {
        switch (request.Task)
        {
            case "start":
                Start(refused => end(refused is null ? new(Ocf.Ok) : new(Ocf.Error, refused) { LeftNothing = true }));
                break;
            case "stop":
                Stop(AddressMove.StopOf(request));
                end(new(Ocf.Ok));
                break;
            default:
                Monitor(rc => end(new(rc) { LeftNothing = rc != Ocf.Ok }));
                break;
        }
    }

    public void GiveUp() => Stop(new StopRequested(Moves: false));

    /// <summary>The failure is forgotten when no node outside the view answers for the address.</summary>
    private void NoteRefused() => _daemon.Agents.Failures.Note(Host.Resource, new TransientFailure(tell =>
        _daemon.After(AskMs, () => tell(!_daemon.Has(ClusterMutation.NeverForgives)
            && (Owner() is not { } owner || _daemon.Context.Members.GetValueOrDefault(owner.Mac).InView)))));

    private Machine? Owner() => _daemon.World.Machines.FirstOrDefault(m => m != _daemon.Machine && m.Kernel.Speaks
        && _daemon.World.Reaches(_daemon.Machine.Id, m.Id));

    /// <summary><paramref name="done"/> gets null, or why it was refused.</summary>
    private void Start(Action<string?> done) => Host.Start(refused =>
    {
        if (refused is not null)
        {
            NoteRefused();
            _daemon.World.Router?.Withdraw(_daemon.Machine);
        }

        done(refused);
    });

    private void Stop(StopRequested stop)
    {
        Host.Stop(stop);
        Kernel.OwnsRecords &= Host.IsLeaving;
    }

    /// <summary>What a previous daemon left on the interface is taken as at a start; 7 where another has it.</summary>
    private void Monitor(Action<int> done)
    {
        if (Host.Machine is not { IsStarted: false, Drains: false, Role: AddressRole.Passive })
        {
            done(Host.Machine!.IsStarted ? 0 : 7);
        }
        else if (Kernel.HasAddress && (Host.Machine.IsShared || !_daemon.Context.RunsElsewhere(Host.Resource)))
        {
            Start(refused => done(refused is null ? 0 : 7));
        }
        else
        {
            Kernel.SetAddress(false);
            if (!Host.IsOpen)
            {
                Kernel.Close();
                _daemon.World.Router?.Withdraw(_daemon.Machine);
            }

            done(7);
        }
    }

    public void OnFailure(string resource, string reason)
    {
        NoteRefused();
        _daemon.Agents.Report(resource, new Outcome(Ocf.Error, reason));
    }

    public void OnOwnership(IPAddress address, bool isOwn)
    {
        Kernel.OwnsRecords = isOwn;
        _daemon.Tell(isOwn ? "takes the protected connections" : "gives the protected connections away");
    }

    public void OnActive(IPAddress address, bool isActive)
    {
        // The model has no return addresses.
    }

    public void Log(string resource, string topic, bool isProblem, string text) =>
        _daemon.Tell($"{resource} {topic}: {text}");
}
