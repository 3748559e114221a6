using Buoy.Balancer.Logging;
using Buoy.Balancer.State;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host;

/// <summary>The control thread as the process sees it: checks, resolvers, logs, statistics, runtime API.</summary>
public interface IControlPlane : IDisposable
{
    /// <summary>Where log lines go.</summary>
    ILogSink Logs { get; }

    /// <summary>Whether log-forward still has connections, for which a soft stop waits too.</summary>
    bool HasLogSenders => false;

    /// <summary>The service that responds to requests that are not sent to a server.</summary>
    ILocalService Local { get; }

    /// <summary>
    /// Opens the log and stats sockets. Called before the chroot and the change of user. If a socket cannot be opened,
    /// it throws <see cref="IOException"/>, <c>SocketException</c> or <see cref="Buoy.Linux.LinuxException"/>, whose
    /// message is appended to the alert.
    /// </summary>
    void Prepare();

    /// <summary>Starts the control thread.</summary>
    void Start(IDataPlane dataPlane);

    /// <summary>
    /// In a worker, starts to accept runtime API connections from the master over <paramref name="channel"/>.
    /// <paramref name="gone"/> is called, on any thread, when the master has exited.
    /// </summary>
    void AttachMaster(int channel, Action gone)
    {
    }

    /// <summary>
    /// Calls back, on any thread, when all servers that are configured by name have their first addresses, or after
    /// <paramref name="limitMs"/> at the latest. Call it after <see cref="Start"/>.
    /// </summary>
    void WhenNamed(int limitMs, Action done) => done();

    /// <summary>
    /// Called when the balancer on a passive node begins to serve. If its checks have left a backend without any
    /// server, the cause may have been this node, which had just booted. That backend's servers therefore count as up
    /// until they are checked again, as after a start.
    /// </summary>
    void BeginServing()
    {
    }

    /// <summary>Takes a socket on which a cluster daemon replicates the runtime state.</summary>
    void Replicate(int fd) => ProcessControl.Close(fd);

    /// <summary>
    /// Called when a soft stop begins. Checks may stop, but logs and statistics continue until disposal.
    /// </summary>
    void Stopping();
}

/// <summary>Creates the parts of a balancer. The program supplies the real ones, and tests supply fakes.</summary>
public interface IBalancerParts
{
    /// <summary>The shards.</summary>
    IDataPlane CreateDataPlane(BalancerState state, ILogSink logs, ILocalService? local);

    /// <summary>The control thread.</summary>
    IControlPlane CreateControl(BalancerState state);
}
