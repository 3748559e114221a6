using System.Net;
using Buoy.Network.Floating;

namespace Buoy.Simulation.Cluster;

/// <summary>A bare IPaddr2 agent: operations go to the product's <see cref="AddressHost"/>.</summary>
internal sealed class SimulatedAddress : IAddressAgent
{
    private const long DrainMs = 3_600_000;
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
    }

    public AddressHost Host { get; }

    public ISplicedDrain? Spliced => Kernel;

    private SimulatedKernel Kernel => _daemon.Machine.Kernel;

    /// <summary><paramref name="done"/> gets null, or why it was refused.</summary>
    public void Start(Action<string?> done) => Host.Start(refused =>
    {
        if (refused is not null)
        {
            _daemon.Agents.NoteRefused(Host.Resource);
            _daemon.World.Router?.Withdraw(_daemon.Machine);
        }

        done(refused);
    });

    public void Stop(StopAsked stop)
    {
        Host.Stop(stop);
        Kernel.OwnsRecords &= Host.IsLeaving;
    }

    /// <summary>What a previous daemon left on the interface is taken as at a start; 7 where another has it.</summary>
    public void Monitor(Action<int> done)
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
        _daemon.Agents.NoteRefused(resource);
        _daemon.Agents.Report(resource, 1, reason);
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
