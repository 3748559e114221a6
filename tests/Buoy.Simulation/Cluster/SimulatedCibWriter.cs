using Buoy.Cluster.Controller;

namespace Buoy.Simulation.Cluster;

/// <summary>A model of <c>CibWriter</c>, which needs a thread.</summary>
internal sealed class SimulatedCibWriter(SimulatedDaemon daemon)
{
    private const int DiskMs = 3, RetryMs = 250;
    private PersistCib? _unwritten;

    public void Write(PersistCib cib) => daemon.After(DiskMs, () =>
    {
        _unwritten = cib;
        Try(cib);
        daemon.Feed(new CibPersisted(cib.Sequence, daemon.Machine.DiskError));
    });

    private void Try(PersistCib cib)
    {
        if (_unwritten != cib)
        {
            return;
        }

        if (daemon.Machine.DiskError is null)
        {
            (daemon.Machine.Cib, _unwritten) = (cib.Xml, null);
        }
        else
        {
            daemon.After(RetryMs - (daemon.World.Now % RetryMs), () => Try(cib));
        }
    }
}
