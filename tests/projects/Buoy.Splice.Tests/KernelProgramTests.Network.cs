using System.Buffers.Binary;

namespace Buoy.Splice.Tests;

/// <summary>What NAT, routers and other kinds of clients do to packets.</summary>
public sealed partial class KernelProgramTests
{
    /// <summary>The client has sent up to 1000, and the server has acknowledged up to 900.</summary>
    [Theory]
    [InlineData(1000u, true)]
    [InlineData(900u, true)]
    [InlineData(898u, false)]
    [InlineData(950u, false)]
    [InlineData(0u, false)]
    public void Reset_IsPassedOn_AndCountsOnlyAtAnExpectedNumber(uint number, bool counts) => WithKernel(kernel =>
    {
        var packet = Plain(Packet.Rst) with { Sequence = number };
        Splice(kernel, packet, new Side { Sequence = 1000, Flags = SideFlags.Placed }, KernelState.Spliced);
        kernel[Place].Server.Acked = 900;
        Assert.Equal(Redirect, Run(kernel, packet.ToFrame()).Verdict);
        Assert.Equal((counts, 1000u), (kernel.Next(out _), kernel[Place].Client.Sequence));
    });

    [Fact]
    public void StrayPacket_EndsAndCountsNothing() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Payload = new byte[10] };
        Splice(kernel, packet, new Side { Sequence = 1, Flags = SideFlags.Placed }, KernelState.Spliced);
        _ = Run(kernel, (packet with { Sequence = 1 << 30, Flags = Packet.AckFlag | Packet.Fin }).ToFrame());
        _ = Run(kernel, (packet with { Payload = [] }).ToFrame());
        _ = Run(kernel, packet.ToFrame());
        Assert.Equal((false, 11u, 10ul),
            (kernel.Next(out _), kernel[Place].Client.Sequence, kernel[Place].Client.Bytes));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ForeignPacket_GoesOnDownTheChain(bool leaves) => WithKernel(kernel =>
    {
        byte[] frame = Plain(Packet.AckFlag).ToFrame();
        var (verdict, after) = Run(kernel, frame, leaves);
        Assert.Equal(GoOn, verdict);
        Assert.Equal(frame, after);
    });

    [Theory]
    [InlineData(0, Drop)]
    [InlineData(1024, GoOn)]
    public void Reset_OfTheNodesOwnTcp_NeverLeaves(ushort window, int verdict) => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag);
        Splice(kernel, packet, default, KernelState.Spliced);
        var reset = new Packet(packet.To, packet.From, packet.ToPort, packet.FromPort, 1, 0, Packet.Rst, window);
        Assert.Equal(verdict, Run(kernel, reset.ToFrame(), leaves: true).Verdict);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Ecn_ThatOnlyOneEndKnows_IsTakenOut_AndAMarkBecomesALoss(bool six) => WithKernel(kernel =>
    {
        var packet = new Packet(Client(six), Front(six), 40000, 443, 1, 1, Packet.AckFlag | Packet.Ece | Packet.Cwr, 9)
        {
            Ecn = 2,
        };
        Splice(kernel, packet, default, KernelState.Spliced);
        kernel[Place].Manners = KernelOptions.StripsEcn;
        Assert.Equal(Moved(packet with { Ecn = 0, Flags = Packet.AckFlag }, default).ToString(),
            Packet.Read(Run(kernel, packet.ToFrame()).Frame).ToString());
        Assert.Equal(Drop, Run(kernel, (packet with { Ecn = 3 }).ToFrame()).Verdict);
    });

    [Theory]
    [InlineData(64, true, "0402080A0000000100000000")]
    [InlineData(73, true, "010104020101010101010101")]
    [InlineData(74, true, "0101080A0000000100000000")]
    [InlineData(75, true, "010101010101010101010101")]
    [InlineData(75, false, "0402080A0000000100000000")]
    public void Syn_FromTheFloatingIP_OffersWhatItsTtlAsks(int ttl, bool floating, string options) =>
        WithKernel(kernel =>
    {
        var syn = new Packet(Source(false), Server(false), 20001, 8443, 1, 0, Packet.Syn, 64240)
        {
            Hops = ttl, Options = Convert.FromHexString("020405B40402080A000000010000000001030307"),
        };
        kernel.AddFloating(WireAddress.Of(floating ? Source(false) : Front(false)));
        Assert.Equal((syn with { Options = Convert.FromHexString($"020405B4{options}01030307") }).ToFrame(),
            Run(kernel, syn.ToFrame(), leaves: true).Frame);
    });

    [Fact]
    public void Fragments_FollowTheFirstOne() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Payload = [.. Enumerable.Range(0, 200).Select(i => (byte)i)] };
        var constants = new Side { AddSequence = 5, AddAck = 7 };
        Splice(kernel, packet, constants, KernelState.Spliced);
        var (first, second) = Fragments(packet);
        Assert.Equal(GoOn, Run(kernel, second).Verdict);
        var (one, other) = (Run(kernel, first), Run(kernel, second));
        Assert.Equal((Redirect, Redirect), (one.Verdict, other.Verdict));
        Assert.Equal(Fragments(Moved(packet, constants)).First, one.Frame);
        Assert.Equal(Fragments(Moved(packet, constants)).Second, other.Frame);

        // Another connection of the same client uses the id next.
        Assert.Equal(GoOn, Run(kernel, Fragments(packet with { FromPort = 7 }).First).Verdict);
        Assert.Equal(GoOn, Run(kernel, second).Verdict);
    });

    /// <summary>The client has sent up to 3000. For the server that is 3500; it has acknowledged 1500.</summary>
    [Theory]
    [InlineData(false, 1500u, true)]
    [InlineData(true, 2000u, true)]
    [InlineData(false, 1499u, false)]
    [InlineData(true, 3501u, false)]
    public void TooBig_AboutASegmentInFlight_IsToldInTheSendersNumbers(bool six, uint number, bool told) =>
        WithKernel(kernel =>
    {
        var packet = new Packet(Client(six), Front(six), 40000, 443, 1, 1, Packet.AckFlag, 9);
        Splice(kernel, packet, new Side { Sequence = 3000, AddSequence = 500 }, KernelState.Spliced);
        kernel[Place].Server.Acked = 1500;
        var back = FlowOf(packet with { From = Server(six), FromPort = 8443, To = Source(six), ToPort = 20001 });
        Assert.True(kernel.Add(back, Place, 1));
        byte[] quoted = Moved(packet with { Sequence = number }, default).ToFrame()[14..];
        byte[] error = [.. packet.ToFrame()[..(six ? 54 : 34)], .. six ? [2, 0] : (byte[])[3, 4], 0, 0, 0, 0, 5, 120,
            .. quoted];
        error[six ? 20 : 23] = (byte)(six ? 58 : 1);
        Assert.Equal(GoOn, Run(kernel, error).Verdict);
        Assert.Equal(told, kernel.Next(out var what));
        Assert.Equal(told ? (new KernelEvent(Place, 77, 1, SideFlags.TooBig, number - 500), 1400u) : default,
            (what, (uint)kernel[Place].Client.Mtu));
    });

    [Theory]
    [InlineData(960, 0x40)]
    [InlineData(961, 0)]
    public void Sender_ThatIgnoresThePathsMtu_MayBeFragmented(int payload, int flags) => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Payload = new byte[payload] };
        Splice(kernel, packet, new Side { Mtu = 1000 }, KernelState.Spliced);
        byte[] frame = Run(kernel, packet.ToFrame()).Frame;
        Assert.Equal((flags, payload), (frame[20], Packet.Read(frame).Payload.Length));
    });

    /// <summary>The server has room up to 1100.</summary>
    [Theory]
    [InlineData(100, Redirect)]
    [InlineData(101, GoOn)]
    public void Overlap_WhatTheReceiverHasNoRoomFor_GoesToTheLocalSocket(int payload, int verdict) =>
        WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Sequence = 1000, Ack = 700, Payload = new byte[payload] };
        Splice(kernel, packet, new Side { Expected = 1000, SentTo = 600 }, KernelState.Overlap);
        (kernel[Place].Server.Acked, kernel[Place].Server.Window) = (900, 200);
        Assert.Equal(verdict, Run(kernel, packet.ToFrame()).Verdict);

        // Nor does that socket promise more.
        var ack = new Packet(packet.To, packet.From, 443, 40000, 600, 1000, Packet.AckFlag, 60000);
        Assert.Equal(100, Packet.Read(Run(kernel, ack.ToFrame(), leaves: true).Frame).Window);
    });

    [Theory]
    [InlineData("0101080A0000000100000002", 0, false)]
    [InlineData("1E0800000000000001010101", 0, true)]
    [InlineData("0101080A0000000100000002", 1, true)]
    public void Learning_UnknownOptionsAndAccurateEcn_AreNoted(string options, byte bit, bool odd) =>
        WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Options = Convert.FromHexString(options) };
        Splice(kernel, packet, default, KernelState.Learning);
        byte[] frame = packet.ToFrame();
        frame[34 + 12] |= bit;
        _ = Run(kernel, frame);
        Assert.Equal(odd, kernel[Place].Client.Has(SideFlags.OddOptions));
    });

    [Theory]
    [InlineData(KernelState.Learning, GoOn)]
    [InlineData(KernelState.Overlap, GoOn)]
    [InlineData(KernelState.Spliced, Drop)]
    public void SynAck_ThatIsRepeated_NeverReachesTheOtherPeer(KernelState state, int verdict) => WithKernel(kernel =>
    {
        var packet = Plain(Packet.Syn | Packet.AckFlag);
        Splice(kernel, packet, default, state);
        Assert.Equal((verdict, SideFlags.None), (Run(kernel, packet.ToFrame()).Verdict, kernel[Place].Client.Flags));
    });

    [Fact]
    public void Frame_ForAnotherMacAddress_IsLeftAlone() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag);
        Splice(kernel, packet, default, KernelState.Spliced);
        Assert.Equal(GoOn, Run(kernel, [2, .. packet.ToFrame()[1..]]).Verdict);
    });

    [Fact]
    public void Overlap_AckAndClockOfTheLocalSocket_AreTheRealPeers() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag);
        Splice(kernel, packet, default, KernelState.Overlap);
        kernel[Place].Server = new Side
        {
            Ack = 5000, Acked = 5000, AddAck = 7, Window = 300, Clock = 80, AddClock = 9,
        };
        var ack = new Packet(packet.To, packet.From, 443, 40000, 600, 1000, Packet.AckFlag, 9) { Clock = (70, 1) };
        Assert.Equal((ack with { Ack = 5007, Window = 300, Clock = (89, 1) }).ToFrame(),
            Run(kernel, ack.ToFrame(), leaves: true).Frame);
        Assert.Equal(1000u, kernel[Place].Client.Expected);
    });

    /// <summary>The server has room up to 1100, and the socket had promised the client more.</summary>
    [Theory]
    [InlineData(KernelState.Overlap)]
    [InlineData(KernelState.Spliced)]
    public void Nothing_IsPassedOnBeyondTheReceiversWindow_UntilThePromiseIsKept(KernelState state) =>
        WithKernel(kernel =>
    {
        var ack = Plain(Packet.AckFlag) with { Sequence = 3000, Ack = 700 };
        var data = ack with { Payload = [1] };
        Splice(kernel, ack, new Side { Expected = 1000, Promise = 1, Flags = SideFlags.Passed }, state);
        (kernel[Place].Server.Acked, kernel[Place].Server.Window) = (900, 200);
        Assert.Equal(1099u, Packet.Read(Run(kernel, ack.ToFrame()).Frame).Sequence);
        Assert.Equal(Drop, Run(kernel, data.ToFrame()).Verdict);
        Assert.True(kernel.Next(out var what) && what.What == SideFlags.Probe);
        kernel[Place].Server.Window = 5000;
        Assert.Equal(Redirect, Run(kernel, data.ToFrame()).Verdict);
        Assert.Equal(state == KernelState.Spliced, kernel[Place].Client.Promise == 0);
    });

    [Fact]
    public void Packet_ThatWasOvertaken_TakesNoAckBack() => WithKernel(kernel =>
    {
        var packet = Plain(Packet.AckFlag) with { Ack = 700 };
        Splice(kernel, packet, default, KernelState.Spliced);
        foreach (var next in (Packet[])[packet, packet with { Ack = 600, Window = 0 }])
        {
            _ = Run(kernel, next.ToFrame());
            Assert.Equal((700u, 500u), (kernel[Place].Client.Acked, kernel[Place].Client.Window));
        }
    });

    private static (byte[] First, byte[] Second) Fragments(Packet packet)
    {
        const int headers = 34, cut = 96;
        byte[] whole = packet.ToFrame();
        return (Part(whole[headers..(headers + cut)], 0x2000), Part(whole[(headers + cut)..], cut / 8));

        byte[] Part(byte[] bytes, ushort where)
        {
            byte[] frame = [.. whole[..headers], .. bytes];
            BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(16), (ushort)(20 + bytes.Length));
            BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(20), where);
            BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(24), 0);
            BinaryPrimitives.WriteUInt16BigEndian(frame.AsSpan(24), Packet.Sum(frame[14..headers]));
            return frame;
        }
    }
}
