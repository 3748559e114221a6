namespace Buoy.Linux.Corosync;

/// <summary>votequorum_getinfo(3).</summary>
public sealed record VoteQuorumInfo(
    uint NodeId, int Votes, int ExpectedVotes, int HighestExpected, int TotalVotes, int Quorum,
        IReadOnlyList<string> Flags);

/// <summary>Reads and sets the numbers of votes through libvotequorum (votequorum_overview(3)).</summary>
public sealed unsafe class VoteQuorumSession : IDisposable
{
    private static readonly string[] s_flags =
    [
        "2Node", "Quorate", "WaitForAll", "LastManStanding", "AutoTieBreaker", "AllowDownscale", "Qdevice",
        "QdeviceAlive", "QdeviceCastVote", "QdeviceMasterWins",
    ];

    private static readonly Functions s_functions = new();
    private ulong _handle;

    private VoteQuorumSession(ulong handle) => _handle = handle;

    /// <summary>Connects. The status is NotSupported or Library if votequorum is not the quorum provider.</summary>
    public static VoteQuorumSession? TryOpen(out CorosyncStatus status)
    {
        if (s_functions.Fault is { } fault)
        {
            status = fault;
            return null;
        }

        ulong handle;
        nint* callbacks = stackalloc nint[3];
        callbacks[2] = 0;
        callbacks[1] = 0;
        callbacks[0] = 0;
        status = (CorosyncStatus)s_functions.Initialize(&handle, callbacks);
        return status == CorosyncStatus.Ok ? new VoteQuorumSession(handle) : null;
    }

    /// <summary>
    /// Returns a node's votes and the quorum's numbers, or null if they are not known. Node 0 means this node.
    /// </summary>
    public VoteQuorumInfo? Info(uint node)
    {
        // struct votequorum_info: nine unsigned ints and char[255].
        uint* info = stackalloc uint[80];
        if ((CorosyncStatus)s_functions.GetInfo(_handle, node, info) != CorosyncStatus.Ok)
        {
            return null;
        }

        uint flags = info[7];
        return new VoteQuorumInfo(
            info[0], (int)info[2], (int)info[3], (int)info[4], (int)info[5], (int)info[6],
            [.. s_flags.Where((f, i) => i < 7 && (flags & (1u << i)) != 0)]);
    }

    /// <summary>corosync-quorumtool -e.</summary>
    public CorosyncStatus SetExpected(uint votes) => (CorosyncStatus)s_functions.SetExpected(_handle, votes);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_handle != 0)
        {
            _ = s_functions.Close(_handle);
            _handle = 0;
        }
    }

    private sealed class Functions
    {
        private static CorosyncLibrary L => CorosyncLibrary.VoteQuorum;

        public readonly delegate* unmanaged<ulong*, nint*, int> Initialize =
            (delegate* unmanaged<ulong*, nint*, int>)Get("votequorum_initialize");

        public readonly delegate* unmanaged<ulong, uint, uint*, int> GetInfo =
            (delegate* unmanaged<ulong, uint, uint*, int>)Get("votequorum_getinfo");

        public readonly delegate* unmanaged<ulong, uint, int> SetExpected =
            (delegate* unmanaged<ulong, uint, int>)Get("votequorum_setexpected");


        public readonly delegate* unmanaged<ulong, int> Close =
            (delegate* unmanaged<ulong, int>)Get("votequorum_finalize");

        public CorosyncStatus? Fault => L.Fault;

        private static nint Get(string name) => L[name];
    }
}
