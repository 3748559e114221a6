using Buoy.Cluster.Controller;

namespace Buoy.Simulation.Cluster;

/// <summary>A model of <c>CibWriter</c>, which needs a thread.</summary>
internal sealed class SimulatedCibWriter(SimulatedDaemon daemon)
{
    private const int DiskMs = 3, RetryMs = 250, HangMs = 10_000;
    private PersistCib? _unwritten;
    private long? _hangsSince;
    private long _reported;
    private bool _hasFailed;

    public string? Problem => Fault == DiskFault.ReadOnly ? "the disk is read-only"
        : daemon.World.Now - _hangsSince > HangMs ? "a write hangs" : _hasFailed ? "a write has failed" : null;

    private DiskFault Fault => daemon.Machine.Disk;

    public void Write(PersistCib cib) => daemon.After(DiskMs, () => Try(_unwritten = cib));

    private void Try(PersistCib cib)
    {
        if (_unwritten != cib)
        {
            return;
        }

        if (Fault == DiskFault.None)
        {
            (daemon.Machine.Cib, _unwritten) = (cib.Xml, null);
        }
        else
        {
            daemon.After(RetryMs - (daemon.World.Now % RetryMs), () => Try(cib));
        }

        if (Fault == DiskFault.Hangs)
        {
            _hangsSince ??= daemon.World.Now;
            return;
        }

        (_hangsSince, _hasFailed) = (null, Fault != DiskFault.None);
        if (_reported < cib.Sequence)
        {
            _reported = cib.Sequence;
            daemon.Feed(new CibPersisted(cib.Sequence, _hasFailed ? $"the disk is {Fault}" : null));
        }
    }
}
