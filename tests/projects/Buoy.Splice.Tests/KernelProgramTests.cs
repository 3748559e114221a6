using System.Net;
using System.Runtime.InteropServices;
using Buoy.Linux;
using CsCheck;

namespace Buoy.Splice.Tests;

/// <summary>
/// The kernel's part packet by packet: the kernel runs it on frames that are given to it (BPF_PROG_TEST_RUN).
/// </summary>
public sealed partial class KernelProgramTests
{
    private const int GoOn = -1, Drop = 2, Redirect = 7, Place = 5;

    private static readonly Gen<Packet> Packets =
        from six in Gen.Bool
        from sequence in Gen.UInt
        from ack in Gen.UInt
        from window in Gen.UShort
        from more in Gen.Int[0, 255].Select(flags => flags & ~(Packet.Syn | Packet.Rst))
        from clock in Gen.Select(Gen.UInt, Gen.UInt)
        from hasClock in Gen.Bool
        from clockLast in Gen.Bool
        from acks in Gen.Select(Gen.UInt, Gen.UInt).Array[0, 3]
        from payload in Gen.Byte.Array[0, 1200]
        from hops in Gen.Int[1, 255]
        from ecn in Gen.Int[0, 3]
        select new Packet(Client(six), Front(six), 40000, 443, sequence, ack, (byte)(Packet.AckFlag | more),
            window)
        {
            Clock = hasClock ? clock : null, SelectiveAcks = acks, Payload = payload, Hops = hops, Ecn = ecn,
            ClockLast = clockLast && hasClock && acks.Length > 0,
        };

    private static readonly Gen<Side> Constants =
        from s in Gen.UInt
        from a in Gen.UInt
        from c in Gen.UInt
        from e in Gen.UInt
        from own in Gen.Int[0, 14]
        from told in Gen.Int[0, 14]
        select new Side
        {
            AddSequence = s, AddAck = a, AddClock = c, AddEcho = e, WindowScale = own, ShiftWindow = own - told,
        };

    /// <summary>
    /// Whatever the packet and the constants are: every field is moved by its constant, and all sums are right.
    /// </summary>
    [Fact]
    public void Spliced_AnyPacket_IsMovedByTheConstants() =>
        WithKernel(kernel => Gen.Select(Packets, Constants).SampleFixed(
        (packet, constants) =>
        {
            Splice(kernel, packet, constants, KernelState.Spliced);
            var (verdict, frame) = Run(kernel, packet.ToFrame());
            Assert.Equal(Redirect, verdict);
            Assert.Equal(Moved(packet, constants).ToString(), Packet.Read(frame).ToString());
            Assert.Equal(packet.Sequence + (uint)packet.Payload.Length + (packet.Flags & 1u),
                kernel[Place].Client.Sequence);
        },
        iterations: 2000));

    [Fact]
    public void Spliced_EndOfStream_IsToldOnce() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag | Packet.Fin);
        Splice(kernel, packet, default, KernelState.Spliced);
        _ = Run(kernel, packet.ToFrame());
        _ = Run(kernel, packet.ToFrame());
        Assert.True(kernel.Next(out var what));
        Assert.Equal(new KernelEvent(Place, 77, 0, SideFlags.SaidEnd, 0), what);
        Assert.False(kernel.Next(out _));
    });

    [Fact]
    public void Spliced_SamePortOpensAnew_BelongsToTheSocketsAgain() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.Syn) with { Ack = 0 };
        Splice(kernel, packet, default, KernelState.Spliced);

        // While the connection is open, a SYN may be an old duplicate.
        Assert.Equal(Drop, Run(kernel, packet.ToFrame()).Verdict);
        Assert.True(kernel.Next(out var first));
        Assert.Equal((SideFlags.Probe, Place), (first.What, kernel.Find(FlowOf(packet))));
        kernel[Place].Client.Flags |= SideFlags.SaidReset;
        Assert.Equal(GoOn, Run(kernel, packet.ToFrame()).Verdict);
        Assert.Null(kernel.Find(FlowOf(packet)));
        Assert.True(kernel.Next(out var what));
        Assert.Equal(SideFlags.OpenedAnew, what.What);
    });

    [Theory]
    [InlineData(KernelState.Learning, GoOn)]
    [InlineData(KernelState.Closing, Drop)]
    [InlineData(KernelState.Free, GoOn)]
    public void OtherStates_LeaveThePacketAsItIs(KernelState state, int verdict) => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Clock = (1234, 5), Payload = [1, 2, 3] };
        Splice(kernel, packet, new Side { AddSequence = 9 }, state);
        var (was, frame) = Run(kernel, packet.ToFrame());
        Assert.Equal(verdict, was);
        Assert.Equal(packet.ToString(), Packet.Read(frame).ToString());
        Assert.Equal(state == KernelState.Learning ? 1234u : 0, kernel[Place].Client.Clock);
    });

    /// <summary>
    /// A client repeats what the local socket has acknowledged: that socket answers, and sees no later acknowledgement
    /// than its own.
    /// </summary>
    [Fact]
    public void Overlap_Repetition_GoesToTheLocalSocket() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag | Packet.Fin) with { Sequence = 1000, Ack = 700, Payload = new byte[50] };
        Splice(kernel, packet, new Side { Expected = 1020, SentTo = 600, Flags = SideFlags.Passed },
            KernelState.Overlap);
        var (verdict, frame) = Run(kernel, packet.ToFrame());
        Assert.Equal(GoOn, verdict);
        Assert.Equal((packet with { Ack = 600, Flags = Packet.AckFlag }).ToString(), Packet.Read(frame).ToString());
    });

    /// <summary>
    /// The client acknowledges what the local socket sent: that socket gets a copy at the number that it
    /// expects and without the echo of a clock that is not its own. The server hears how much room is left.
    /// </summary>
    [Fact]
    public void Overlap_AcknowledgementForTheLocalSocket_StandsWhereItIsExpected() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Sequence = 1500, Ack = 590, Clock = (1, 2),
            SelectiveAcks = [(592, 595), (650, 700)] };
        Splice(kernel, packet, new Side { Expected = 1020, SentTo = 600, Acked = 590 }, KernelState.Overlap);

        // The other socket has acknowledged 20 bytes more than this one has been given.
        kernel[Place].Server = new Side { Acked = 1020, Window = 9000, Expected = 620 };
        var (verdict, frame) = Run(kernel, packet.ToFrame(), mark: 0x5BACC000);
        Assert.Equal(GoOn, verdict);
        Assert.Equal(
            (packet with { Sequence = 1020, Clock = (1, 0), SelectiveAcks = [(592, 595), (590, 590)] }).ToString(),
            Packet.Read(frame).ToString());
        (verdict, frame) = Run(kernel, packet.ToFrame());
        Assert.Equal(Redirect, verdict);
        Assert.Equal(Moved(packet with { Ack = 620, Window = 470 }, default).ToString(), Packet.Read(frame).ToString());
    });

    [Fact]
    public void Object_IsWhatTheCompilerMakesOfTheSource()
    {
        string clang = SharedData.RequireProgram("clang-14");
        string folder = Path.Combine(SharedData.Repository, "src/Buoy.Splice/Kernel"), made = Path.GetTempFileName();
        try
        {
            var (rc, output) = NetNamespace.Program("/bin/bash", [Path.Combine(folder, "build.sh"), made],
                [$"CLANG={clang}"]);
            Assert.True(rc == 0, output);
            Assert.True(File.ReadAllBytes(made).AsSpan().SequenceEqual(File.ReadAllBytes(Path.Combine(folder,
                "splice.bpf.o"))),
                "splice.bpf.o is not what build.sh makes of splice.bpf.c: run it and commit both");
        }
        finally
        {
            File.Delete(made);
        }
    }

    private static Packet Moved(Packet p, Side c)
    {
        bool six = p.From.GetAddressBytes().Length == 16;
        long window = c.ShiftWindow > 0 ? (long)p.Window << c.ShiftWindow : p.Window >> -c.ShiftWindow;
        return p with
        {
            From = Source(six), To = Server(six), FromPort = 20001, ToPort = 8443, Hops = 64,
            Sequence = p.Sequence + c.AddSequence, Ack = p.Ack + c.AddAck, Window = (ushort)Math.Min(window, 65535),
            Clock = p.Clock is { } clock ? (clock.Value + c.AddClock, clock.Echo == 0 ? 0 : clock.Echo + c.AddEcho)
                : null,
            SelectiveAcks = [.. p.SelectiveAcks.Select(a => (a.From + c.AddAck, a.To + c.AddAck))],
        };
    }

    private static void Splice(SpliceKernel kernel, Packet packet, Side side, KernelState state)
    {
        bool six = packet.From.GetAddressBytes().Length == 16;
        side.NewFrom = WireAddress.Of(Source(six));
        side.NewTo = WireAddress.Of(Server(six));
        side.NewFromPortWire = Flow.Wire(20001);
        side.NewToPortWire = Flow.Wire(8443);
        kernel[Place] = new KernelConnection { Tag = 77, Client = side };
        Assert.True(kernel.Add(FlowOf(packet), Place, 0));
        kernel.Switch(Place, state);
    }

    private static Packet Plain(int flags) => new(Client(false), Front(false), 40000, 443, 1, 1, (byte)flags, 500);

    private static Flow FlowOf(Packet p) =>
        new(WireAddress.Of(p.From), WireAddress.Of(p.To), Flow.Wire((ushort)p.FromPort), Flow.Wire((ushort)p.ToPort));

    private static IPAddress Client(bool six) => IPAddress.Parse(six ? "fd00::9" : "198.51.100.9");

    private static IPAddress Front(bool six) => IPAddress.Parse(six ? "fd00::100" : "10.0.0.100");

    private static IPAddress Source(bool six) => IPAddress.Parse(six ? "fd00::101" : "10.0.0.101");

    private static IPAddress Server(bool six) => IPAddress.Parse(six ? "fd00::7" : "10.0.0.7");

    private static void WithKernel(Action<SpliceKernel> body) => NetNamespace.Run(() =>
    {
        SpliceKernel kernel;
        try
        {
            kernel = SpliceKernel.Open([]);
        }
        catch (LinuxException e) when (e.Errno is DataSyscalls.EPERM or 38)
        {
            Assert.Skip($"this kernel does not let us load programs: {e.Message}");
            return;
        }

        using (kernel)
        {
            body(kernel);
        }
    });

    private static unsafe (int Verdict, byte[] Frame) Run(
        SpliceKernel kernel, byte[] frame, bool leaves = false, uint mark = 0)
    {
        const int testRun = 10, size = 80;
        byte* a = stackalloc byte[size];
        new Span<byte>(a, size).Clear();
        byte[] changed = new byte[frame.Length + 256];
        fixed (byte* input = frame, output = changed)
        {
            *(int*)a = leaves ? kernel.Attachments.Programs.Leaving : kernel.Attachments.Programs.Arriving;
            *(int*)(a + 8) = frame.Length;
            *(int*)(a + 12) = changed.Length;
            *(void**)(a + 16) = input;
            *(void**)(a + 24) = output;
            *(int*)(a + 32) = 1;

            // The beginning of struct __sk_buff: len, pkt_type, mark.
            uint* context = stackalloc uint[] { 0, 0, mark };
            *(int*)(a + 40) = 3 * sizeof(uint);
            *(void**)(a + 48) = context;
            nint rc = syscall(RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 280 : 321, testRun,
                (nint)a, size);
            Assert.True(rc == 0, $"BPF_PROG_TEST_RUN: errno {Marshal.GetLastPInvokeError()}");
            return (*(int*)(a + 4), changed[..*(int*)(a + 12)]);
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint syscall(nint number, nint command, nint arguments, nint size);
}
