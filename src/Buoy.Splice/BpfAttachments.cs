using Buoy.Linux;

namespace Buoy.Splice;

/// <summary>
/// Tracks the interfaces to which our BPF programs are attached. With tcx (Linux 6.6) they run before all tc filters,
/// and no qdisc is needed. On older kernels they are tc filters themselves, which others can shadow or remove.
/// </summary>
internal sealed class BpfAttachments(int arriving, int leaving, bool classic) : IDisposable
{
    public const string ArrivingName = "buoy_arriving", LeavingName = "buoy_leaving";
    private readonly bool _tcx = !classic && Bpf.Attached(Links.Loopback, egress: false) is not null;
    private readonly uint _arrivingId = Bpf.Describe(arriving).Id, _leavingId = Bpf.Describe(leaving).Id;
    private readonly HashSet<int> _links = [], _queues = [];

    /// <summary>The descriptors of the ingress program and of the egress program.</summary>
    public (int Arriving, int Leaving) Programs => (arriving, leaving);

    /// <summary>
    /// Returns the id of the program that a previous process left attached to an interface, or null if there is none.
    /// </summary>
    public static uint? Left(int link) => Named(link, egress: false).Cast<uint?>().FirstOrDefault()
        ?? TcFilter.Find(link, egress: false);

    /// <summary>
    /// Attaches the programs to an interface, replacing those of a previous process. Returns null on success, or else
    /// the error message.
    /// </summary>
    public string? Attach(int link)
    {
        if (_links.Contains(link))
        {
            return null;
        }

        try
        {
            if (_tcx)
            {
                Replace(link, egress: false, arriving, _arrivingId);
                Replace(link, egress: true, leaving, _leavingId);
                TcFilter.Detach(link, queue: false);
            }
            else if (TcFilter.Attach(link, arriving, leaving))
            {
                _ = _queues.Add(link);
            }

            _ = _links.Add(link);
            return null;
        }
        catch (LinuxException e)
        {
            return e.Message;
        }
    }

    /// <summary>
    /// Returns the interfaces on which the programs were removed or no longer run first, and marks them as not
    /// attached.
    /// </summary>
    public List<int> TakeLost()
    {
        var lost = _links.Where(l => !IsAt(l, egress: false, _arrivingId) || !IsAt(l, egress: true, _leavingId))
            .ToList();
        _links.ExceptWith(lost);
        _queues.ExceptWith(lost);
        return lost;
    }

    /// <summary>Detaches the programs from all interfaces.</summary>
    public void Detach()
    {
        foreach (int link in _links)
        {
            if (_tcx)
            {
                _ = Bpf.Detach(link, egress: false, arriving);
                _ = Bpf.Detach(link, egress: true, leaving);
            }
            else
            {
                TcFilter.Detach(link, _queues.Contains(link));
            }
        }

        _links.Clear();
        _queues.Clear();
    }

    /// <summary>Closes the programs' descriptors. Attached programs keep running.</summary>
    public void Dispose()
    {
        _ = DataSyscalls.close(arriving);
        _ = DataSyscalls.close(leaving);
    }

    private bool IsAt(int link, bool egress, uint id)
    {
        if (_tcx)
        {
            return Bpf.Attached(link, egress)?.FirstOrDefault() == id;
        }

        return TcFilter.Find(link, egress) == id;
    }

    /// <summary>
    /// Attaches the new program before it detaches the old one, so that every packet is seen by one of them.
    /// </summary>
    private static void Replace(int link, bool egress, int program, uint id)
    {
        uint[] before = [.. Named(link, egress)];
        if (Bpf.Attached(link, egress)?.FirstOrDefault() != id)
        {
            // A program that runs before ours may end the chain, so ours is moved to the front. While one of our two
            // programs is detached, the other keeps RSTs from being sent.
            _ = Bpf.Detach(link, egress, program);
            int errno = Bpf.AttachFirst(link, egress, program);
            if (errno > 0)
            {
                throw new LinuxException("bpf(BPF_PROG_ATTACH)", errno);
            }
        }

        foreach (int former in before.Where(p => p != id).Select(Bpf.OpenProgram).Where(static fd => fd >= 0))
        {
            _ = Bpf.Detach(link, egress, former);
            _ = DataSyscalls.close(former);
        }
    }

    /// <summary>The tcx programs that have our name.</summary>
    private static IEnumerable<uint> Named(int link, bool egress) => (Bpf.Attached(link, egress) ?? []).Where(id =>
    {
        int fd = Bpf.OpenProgram(id);
        bool ours = fd >= 0 && Bpf.Describe(fd).Name == (egress ? LeavingName : ArrivingName);
        _ = DataSyscalls.close(fd);
        return ours;
    });
}
