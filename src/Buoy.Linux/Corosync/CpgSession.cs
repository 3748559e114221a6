using System.Runtime.InteropServices;
using System.Text;

namespace Buoy.Linux.Corosync;

/// <summary>
/// A process in a group: cpg_address. Reason: 1 join, 2 leave, 3 node down, 4 node up, 5 process down.
/// </summary>
[StructLayout(LayoutKind.Sequential)]
public struct CpgAddress
{
    /// <summary>Id of its node.</summary>
    public uint NodeId;

    /// <summary>Its process id on that node.</summary>
    public uint ProcessId;

    /// <summary>Why it is in the list.</summary>
    public uint Reason;
}

/// <summary>
/// Receives the events of a <see cref="CpgSession"/>. It is called only inside <see cref="CpgSession.Dispatch"/>.
/// </summary>
public interface ICpgSink
{
    /// <summary>
    /// Delivers a message, in agreed order with the membership changes. The span is valid only during the call.
    /// </summary>
    void OnDeliver(uint nodeId, uint processId, ReadOnlySpan<byte> message);

    /// <summary>The group's members changed.</summary>
    void OnGroup(ReadOnlySpan<CpgAddress> members, ReadOnlySpan<CpgAddress> left, ReadOnlySpan<CpgAddress> joined);

    /// <summary>Called for a new ring of corosync daemons, after the group changes that it caused.</summary>
    void OnRing(uint rep, ulong seq, ReadOnlySpan<uint> members);
}

/// <summary>libcpg: one membership in one closed process group of the real Corosync (cpg_overview(3)).</summary>
public sealed unsafe class CpgSession : IDisposable
{
    /// <summary>cpg_name: length and 128 bytes.</summary>
    private const int NameSize = 132;

    private const uint Agreed = 2;
    private const uint DispatchAll = 2;
    private const int RingAtStart = 1;
    private static readonly Functions s_functions = new();

    /// <summary>
    /// The sink of the session that this thread is dispatching. Callbacks come only on that thread, and only meanwhile.
    /// </summary>
    [ThreadStatic]
    private static ICpgSink? s_dispatching;

    [ThreadStatic]
    private static Exception? s_fault;

    private readonly ICpgSink _sink;
    private ulong _handle;

    private CpgSession(ulong handle, ICpgSink sink)
    {
        _handle = handle;
        _sink = sink;
    }

    /// <summary>Connects to the corosync of this node (of this network namespace).</summary>
    public static CpgSession? TryOpen(ICpgSink sink, out CorosyncStatus status)
    {
        if (s_functions.Fault is { } fault)
        {
            status = fault;
            return null;
        }

        ulong handle;
        var model = new ModelV1
        {
            Model = 1, Deliver = (nint)(delegate* unmanaged<ulong, byte*, uint, uint, byte*, nuint, void>)&OnDeliver,
            Group = (nint)(delegate* unmanaged<
                ulong, byte*, CpgAddress*, nuint, CpgAddress*, nuint, CpgAddress*, nuint, void>)&OnGroup,
            Ring = (nint)(delegate* unmanaged<ulong, RingIdV1, uint, uint*, void>)&OnRing, Flags = RingAtStart,
        };
        status = (CorosyncStatus)s_functions.Initialize(&handle, 1, &model, null);
        return status == CorosyncStatus.Ok ? new CpgSession(handle, sink) : null;
    }

    /// <summary>A descriptor that is readable when <see cref="Dispatch"/> has events to deliver.</summary>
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

    /// <summary>The id of this node, or 0 if corosync does not report it.</summary>
    public uint LocalNodeId
    {
        get
        {
            uint id;
            if ((CorosyncStatus)s_functions.LocalGet(_handle, &id) != CorosyncStatus.Ok)
            {
                return 0;
            }

            return id;
        }
    }

    /// <summary>Joins a group. The sink then gets a group change that includes this process.</summary>
    public CorosyncStatus Join(string group)
    {
        byte* name = stackalloc byte[NameSize];
        WriteName(name, group);
        return (CorosyncStatus)s_functions.Join(_handle, name);
    }

    /// <summary>Leaves the group.</summary>
    public CorosyncStatus Leave(string group)
    {
        byte* name = stackalloc byte[NameSize];
        WriteName(name, group);
        return (CorosyncStatus)s_functions.Leave(_handle, name);
    }

    /// <summary>Sends head and body as one message, in agreed order. Returns TryAgain under flow control.</summary>
    public CorosyncStatus Multicast(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body)
    {
        fixed (byte* h = head)
        fixed (byte* b = body)
        {
            var parts = stackalloc IoVector[2];
            parts[0] = new IoVector { Base = h, Length = (nuint)head.Length };
            parts[1] = new IoVector { Base = b, Length = (nuint)body.Length };
            return (CorosyncStatus)s_functions.Multicast(_handle, Agreed, parts, body.IsEmpty ? 1u : 2u);
        }
    }

    /// <summary>
    /// Delivers all pending events to the sink. An exception from the sink is rethrown here, after the library has
    /// returned.
    /// </summary>
    public CorosyncStatus Dispatch()
    {
        s_dispatching = _sink;
        try
        {
            var status = (CorosyncStatus)s_functions.Dispatch(_handle, DispatchAll);
            if (s_fault is not null)
            {
                throw s_fault;
            }

            return status;
        }
        finally
        {
            s_dispatching = null;
            s_fault = null;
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

    private static void WriteName(byte* to, string group)
    {
        new Span<byte>(to, NameSize).Clear();
        *(uint*)to = (uint)Encoding.UTF8.GetBytes(group, new Span<byte>(to + 4, NameSize - 4));
    }

    [UnmanagedCallersOnly]
    private static void OnDeliver(ulong handle, byte* group, uint node, uint process, byte* message, nuint length)
    {
        if (s_fault is null)
        {
            try
            {
                s_dispatching?.OnDeliver(node, process, new ReadOnlySpan<byte>(message, (int)length));
            }
            catch (Exception e)
            {
                s_fault = e;
            }
        }
    }

    [UnmanagedCallersOnly]
    private static void OnGroup(
        ulong handle, byte* group, CpgAddress* members, nuint memberCount, CpgAddress* left, nuint leftCount,
        CpgAddress* joined, nuint joinedCount)
    {
        if (s_fault is null)
        {
            try
            {
                s_dispatching?.OnGroup(
                    new ReadOnlySpan<CpgAddress>(members, (int)memberCount),
                    new ReadOnlySpan<CpgAddress>(left, (int)leftCount),
                    new ReadOnlySpan<CpgAddress>(joined, (int)joinedCount));
            }
            catch (Exception e)
            {
                s_fault = e;
            }
        }
    }

    [UnmanagedCallersOnly]
    private static void OnRing(ulong handle, RingIdV1 ring, uint count, uint* members)
    {
        if (s_fault is null)
        {
            try
            {
                s_dispatching?.OnRing(ring.NodeId, ring.Seq, new ReadOnlySpan<uint>(members, (int)count));
            }
            catch (Exception e)
            {
                s_fault = e;
            }
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct ModelV1
    {
        public uint Model;
        public nint Deliver;
        public nint Group;
        public nint Ring;
        public uint Flags;
    }

    [StructLayout(LayoutKind.Sequential)]
    private struct RingIdV1
    {
        public uint NodeId;
        public ulong Seq;
    }

    private struct IoVector
    {
        public byte* Base;
        public nuint Length;
    }

    private sealed class Functions
    {
        private static CorosyncLibrary L => CorosyncLibrary.Cpg;

        public readonly delegate* unmanaged<ulong*, uint, ModelV1*, void*, int> Initialize =
            (delegate* unmanaged<ulong*, uint, ModelV1*, void*, int>)Get("cpg_model_initialize");

        public readonly delegate* unmanaged<ulong, int*, int> FdGet =
            (delegate* unmanaged<ulong, int*, int>)Get("cpg_fd_get");

        public readonly delegate* unmanaged<ulong, uint*, int> LocalGet =
            (delegate* unmanaged<ulong, uint*, int>)Get("cpg_local_get");

        public readonly delegate* unmanaged<ulong, byte*, int> Join =
            (delegate* unmanaged<ulong, byte*, int>)Get("cpg_join");

        public readonly delegate* unmanaged<ulong, byte*, int> Leave =
            (delegate* unmanaged<ulong, byte*, int>)Get("cpg_leave");

        public readonly delegate* unmanaged<ulong, uint, IoVector*, uint, int> Multicast =
            (delegate* unmanaged<ulong, uint, IoVector*, uint, int>)Get("cpg_mcast_joined");

        public readonly delegate* unmanaged<ulong, uint, int> Dispatch =
            (delegate* unmanaged<ulong, uint, int>)Get("cpg_dispatch");

        public readonly delegate* unmanaged<ulong, int> Close =
            (delegate* unmanaged<ulong, int>)Get("cpg_finalize");

        public CorosyncStatus? Fault => L.Fault;

        private static nint Get(string name) => L[name];
    }
}
