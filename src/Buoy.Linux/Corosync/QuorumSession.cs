using System.Runtime.InteropServices;

namespace Buoy.Linux.Corosync;

/// <summary>Tracks through libquorum whether the node is quorate, and in which ring (quorum_overview(3)).</summary>
public sealed unsafe class QuorumSession : IDisposable
{
    private const uint DispatchAll = 2;
    private const uint CurrentAndChanges = 3;
    private static readonly Functions s_functions = new();

    [ThreadStatic]
    private static QuorumSession? s_dispatching;

    private ulong _handle;

    private QuorumSession(ulong handle) => _handle = handle;

    /// <summary>
    /// Connects and subscribes to changes. The current state comes with the first <see cref="Dispatch"/>.
    /// </summary>
    public static QuorumSession? TryOpen(out CorosyncStatus status)
    {
        if (s_functions.Fault is { } fault)
        {
            status = fault;
            return null;
        }

        ulong handle;
        uint type;
        nint onQuorum = (nint)(delegate* unmanaged<ulong, uint, ulong, uint, uint*, void>)&OnQuorum;
        status = (CorosyncStatus)s_functions.Initialize(&handle, &onQuorum, &type);
        if (status != CorosyncStatus.Ok)
        {
            return null;
        }

        var session = new QuorumSession(handle) { HasProvider = type != 0 };
        status = (CorosyncStatus)s_functions.TrackStart(handle, CurrentAndChanges);
        if (status != CorosyncStatus.Ok)
        {
            session.Dispose();
            return null;
        }

        return session;
    }

    /// <summary>
    /// False if corosync.conf names no quorum provider, in which case corosync considers every node quorate.
    /// </summary>
    public bool HasProvider { get; private init; }

    /// <summary>Whether the node was quorate in the latest notification.</summary>
    public bool Quorate { get; private set; }

    /// <summary>The ring's sequence number in the latest notification, or 0 before the first one.</summary>
    public ulong RingSeq { get; private set; }

    /// <summary>A descriptor that is readable when <see cref="Dispatch"/> has notifications to read.</summary>
    public int Fd
    {
        get
        {
            int fd;
            if ((CorosyncStatus)s_functions.FdGet(_handle, &fd) != CorosyncStatus.Ok)
            {
                return -1;
            }

            return fd;
        }
    }

    /// <summary>Reads pending notifications into <see cref="Quorate"/> and <see cref="RingSeq"/>.</summary>
    public CorosyncStatus Dispatch()
    {
        s_dispatching = this;
        try
        {
            return (CorosyncStatus)s_functions.Dispatch(_handle, DispatchAll);
        }
        finally
        {
            s_dispatching = null;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_handle != 0)
        {
            _ = s_functions.Close(_handle);
            _handle = 0;
        }
    }

    [UnmanagedCallersOnly]
    private static void OnQuorum(ulong handle, uint quorate, ulong ringSeq, uint count, uint* members)
    {
        if (s_dispatching is { } session)
        {
            session.Quorate = quorate != 0;
            session.RingSeq = ringSeq;
        }
    }

    private sealed class Functions
    {
        private static CorosyncLibrary L => CorosyncLibrary.Quorum;

        // quorum_model_initialize is not used: it needs Corosync 3.1.0, and adds nothing that is needed here.
        public readonly delegate* unmanaged<ulong*, nint*, uint*, int> Initialize =
            (delegate* unmanaged<ulong*, nint*, uint*, int>)Get("quorum_initialize");

        public readonly delegate* unmanaged<ulong, uint, int> TrackStart =
            (delegate* unmanaged<ulong, uint, int>)Get("quorum_trackstart");

        public readonly delegate* unmanaged<ulong, int*, int> FdGet =
            (delegate* unmanaged<ulong, int*, int>)Get("quorum_fd_get");

        public readonly delegate* unmanaged<ulong, uint, int> Dispatch =
            (delegate* unmanaged<ulong, uint, int>)Get("quorum_dispatch");

        public readonly delegate* unmanaged<ulong, int> Close =
            (delegate* unmanaged<ulong, int>)Get("quorum_finalize");

        public CorosyncStatus? Fault => L.Fault;

        private static nint Get(string name) => L[name];
    }
}
