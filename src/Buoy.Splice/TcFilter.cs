using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Buoy.Linux;
using Buoy.Linux.Netlink;

namespace Buoy.Splice;

/// <summary>
/// Attaches programs as tc filters (tc-bpf(8), over rtnetlink), where the kernel has no tcx.
/// </summary>
public static class TcFilter
{
    private const ushort NewQueue = 36, DeleteQueue = 37, NewFilter = 44, DeleteFilter = 45, GetFilter = 46;
    private const ushort Acknowledge = 4, Dump = 0x300, Create = 0x400, Exclusive = 0x200;
    private const uint Hooks = 0xFFFF_FFF1, HooksHandle = 0xFFFF_0000, Arriving = 0xFFFF_FFF2, Leaving = 0xFFFF_FFF3;
    private const int BodyBytes = 20, Exists = 17;
    private const ushort Kind = 1, Options = 2, BpfDescriptor = 6, BpfName = 7, BpfFlags = 8, BpfId = 11;
    private const uint ProgramDecides = 1;

    /// <summary>
    /// The priority and protocol of our filters. Their priority comes after those that people commonly use, so other
    /// filters keep their places.
    /// </summary>
    private const uint Place = (0xB00 << 16) | 0x0300;

    /// <summary>
    /// Attaches the programs to the interface's ingress and egress. Returns true if it had to create the clsact qdisc.
    /// Throws <see cref="LinuxException"/>.
    /// </summary>
    public static bool Attach(int link, int arriving, int leaving)
    {
        int errno = Ask(Queue(NewQueue, Create | Exclusive, link));
        if (errno == Exists && Ask(Queue(NewQueue, 0, link)) != 0)
        {
            // Both programs would land at the same hook.
            throw new LinuxException("it has the qdisc \"ingress\"; replace it by \"clsact\"", errno);
        }

        if (errno is not (0 or Exists))
        {
            throw new LinuxException("the qdisc clsact", errno);
        }

        try
        {
            Attach(link, Arriving, arriving);
            Attach(link, Leaving, leaving);
            return errno == 0;
        }
        catch (LinuxException)
        {
            Detach(link, queue: errno == 0);
            throw;
        }
    }

    /// <summary>Removes our filters. Other filters stay, and so does the qdisc while it has any of them.</summary>
    /// <param name="queue">True if we created the qdisc, so that it may be removed too.</param>
    public static void Detach(int link, bool queue)
    {
        foreach (uint hook in (ReadOnlySpan<uint>)[Arriving, Leaving])
        {
            var filters = Filters(link, hook);
            queue &= filters.TrueForAll(static f => f.Ours);
            if (filters.Exists(static f => f.Ours))
            {
                _ = Ask(Message(DeleteFilter, Acknowledge, link, hook, 0, Place));
            }
        }

        if (queue)
        {
            _ = Ask(Queue(DeleteQueue, 0, link));
        }
    }

    /// <summary>
    /// Returns the id of our attached program, which outlives the process that attached it, or null if there is none.
    /// </summary>
    public static uint? Find(int link, bool egress) =>
        Filters(link, egress ? Leaving : Arriving).Find(static f => f is { Ours: true, Program: not null }).Program;

    private static NetlinkWriter Queue(ushort type, int how, int link) =>
        Message(type, Acknowledge | how, link, Hooks, HooksHandle, 0).Text(Kind, "clsact");

    private static List<(bool Ours, uint? Program)> Filters(int link, uint hook)
    {
        using var socket = NetlinkSocket.Open();
        socket.Send(Message(GetFilter, Dump, link, hook, 0, 0).Finish());
        byte[] buffer = new byte[32768];
        List<(bool, uint?)> found = [];
        while (true)
        {
            int n = socket.Receive(buffer);
            if (n <= 0)
            {
                break;
            }

            ReadOnlySpan<byte> rest = buffer.AsSpan(0, n);
            while (rest.Length >= NetlinkFrame.HeaderBytes)
            {
                if (!NetlinkFrame.Next(ref rest, out var frame)
                    || frame.Type is NetlinkFrame.Done or NetlinkFrame.Error)
                {
                    return found;
                }

                if (frame is { Type: NewFilter, Body.Length: >= BodyBytes })
                {
                    var id = NetlinkFrame.Attribute(NetlinkFrame.Attribute(frame.Body[BodyBytes..], Options), BpfId);
                    found.Add((BinaryPrimitives.ReadUInt32LittleEndian(frame.Body[16..]) == Place,
                        id.Length >= 4 ? BinaryPrimitives.ReadUInt32LittleEndian(id) : null));
                }
            }
        }

        return found;
    }

    private static void Attach(int link, uint hook, int program)
    {
        var m = Message(NewFilter, Acknowledge | Create, link, hook, 1, Place).Text(Kind, "bpf");
        int options = m.Open(Options);
        m.Number(BpfDescriptor, (uint)program).Text(BpfName, "buoy-splice").Number(BpfFlags,
            ProgramDecides).Close(options);
        int errno = Ask(m);
        if (errno != 0)
        {
            throw new LinuxException("the tc filter cls_bpf", errno);
        }
    }

    private static NetlinkWriter Message(ushort type, int how, int link, uint parent, uint handle, uint info) =>
        new(type, how, 0, MemoryMarshal.AsBytes<uint>([0, (uint)link, handle, parent, info]));

    private static int Ask(NetlinkWriter request)
    {
        using var socket = NetlinkSocket.Open();
        return request.Ask(socket);
    }
}
