using System.Net;
using Buoy.Balancer.Control;
using Buoy.Balancer.Engine;
using Buoy.Balancer.Engine.Tls;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Host;

/// <summary>Creates the real data plane and control plane of a balancer.</summary>
public sealed class BalancerParts : IBalancerParts
{
    /// <inheritdoc/>
    public IDataPlane CreateDataPlane(BalancerState state, ILogSink logs, ILocalService? local) =>
        new DataPlane(state, logs, local, TlsChannels.For(state.Config));

    /// <inheritdoc/>
    public IControlPlane CreateControl(BalancerState state) => new Control(state);

    /// <summary>
    /// Adapts <see cref="ControlPlane"/> to <see cref="IControlPlane"/>, which reports errors in opening sockets as
    /// exceptions.
    /// </summary>
    private sealed class Control : IControlPlane
    {
        /// <summary>
        /// The longest time that clients wait for the replicated runtime state. After that they are served while it
        /// arrives.
        /// </summary>
        private const int CatchUpMs = 2000;

        private readonly ControlPlane _plane;
        private readonly Stats.ClusterPanel? _cluster = ClusterSocket.OpenPanel();
        private readonly string? _counters = Environment.GetEnvironmentVariable("BUOY_COUNTERS");

        public Control(BalancerState state)
        {
            IPAddress?[] addresses = [.. state.Config.Servers.Select(server => state.Servers.AddressOf(server.Index))];
            _plane = new ControlPlane(state, addresses, new ControlOptions
            {
                MaxConn = state.Config.Global.MaxConn ?? 0, Cluster = _cluster, SumsCounters = _counters == "cluster",
            });
            if (ClusterSocket.IsReplicated)
            {
                _plane.Acme.AwaitCoordinator();
            }
        }

        public ILogSink Logs => _plane.Logs;

        public bool HasLogSenders => _plane.HasLogSenders;

        public ILocalService Local => _plane.Local;

        public void Prepare()
        {
            if (_plane.Prepare() is { Count: > 0 } errors)
            {
                throw new IOException(string.Join('\n', errors));
            }
        }

        public void Start(IDataPlane dataPlane)
        {
            if (_counters is not (null or "node" or "cluster"))
            {
                _plane.State.Console?.Invoke(Language.Severity.Warning,
                    $"BUOY_COUNTERS is '{_counters}', expected 'node' or 'cluster': each node counts for itself.");
            }

            _plane.Start(dataPlane);
        }

        public void AttachMaster(int channel, Action gone) => _plane.AttachMaster(channel, gone);

        public void Replicate(int fd) => _plane.Post(() => _plane.Cli.Replicate(fd));

        public void BeginServing() => _plane.BeginServing();

        public void WhenNamed(int limitMs, Action done) => _plane.WhenNamed(limitMs, () => _plane.Post(() =>
        {
            if (_plane.Cli.Replica is { } replica)
            {
                replica.WhenCaughtUp(CatchUpMs, done);
            }
            else
            {
                done();
            }
        }));

        public void Stopping() => _plane.Stopping();

        public void Dispose()
        {
            _plane.Dispose();
            _cluster?.Dispose();
        }
    }
}
