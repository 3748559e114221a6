using System.Net;
using Buoy.Balancer.Extensions.Quic;
using Buoy.Balancer.Tests.Fuzz;
using Buoy.Http.Http3;
using Buoy.Linux;
using Buoy.Linux.Sockets;
using CsCheck;

namespace Buoy.Balancer.Tests.Extensions;

/// <summary>The parts of HTTP/3 and QUIC that need no connection. tests/balancer/http3 has those that do.</summary>
public sealed unsafe class Http3Tests
{
    private const string Get = "01080000d1d7c1500161", PostOf2 = "010b0000d4d7c1500161540132", Trailers = "01030000c2";

    private static readonly QuicTokens Tokens = new([1, 2, 3]);

    [Theory]
    [InlineData("c2197c5eff14e88c", 151288809941952652)]
    [InlineData("9d7f3e7d", 494878333)]
    [InlineData("7bbd", 15293)]
    [InlineData("25", 37)]
    public void VarInt_OfRfc9000_IsReadAndWritten(string hex, long value)
    {
        ReadOnlySpan<byte> input = Convert.FromHexString(hex);
        byte[] room = new byte[8];
        Assert.True(default(VarInt).Read(ref input, out long read));
        Assert.Equal((value, hex), (read, Convert.ToHexStringLower(room[..VarInt.Write(room, value)])));
    }

    [Theory]
    [InlineData(PostOf2 + "000161" + "2100" + "000162" + Trailers, Http3Error.None)]
    [InlineData(PostOf2 + "000161", Http3Error.Message)]
    [InlineData(PostOf2 + "0003616263", Http3Error.Message)]
    [InlineData(PostOf2 + Trailers, Http3Error.Message)]
    [InlineData(Get + Get, Http3Error.Message)]
    [InlineData("01050000d1d7c1", Http3Error.Message)]
    [InlineData(Get + Trailers + "000161", Http3Error.FrameUnexpected)]
    [InlineData(Get + Trailers + Trailers, Http3Error.FrameUnexpected)]
    [InlineData(Get + "0400", Http3Error.FrameUnexpected)]
    [InlineData(Get + "0800", Http3Error.FrameUnexpected)]
    [InlineData(Get + "40", Http3Error.Frame)]
    [InlineData("01020100", Http3Error.Decompression)]
    [InlineData("01040000ff24", Http3Error.Decompression)]
    public void Request_GetsTheErrorOfRfc9114(string hex, Http3Error error) =>
        Assert.Equal(error, new Http3Target().AsRequest(Convert.FromHexString(hex), 3).Error);

    [Theory]
    [InlineData("00 04022100 2100 0d0105 070105 070104", Http3Error.None)]
    [InlineData("21 ffff", Http3Error.None)]
    [InlineData("03 7f8001 44", Http3Error.None)]
    [InlineData("00 070100", Http3Error.MissingSettings)]
    [InlineData("00 0400 0400", Http3Error.FrameUnexpected)]
    [InlineData("00 0400 0000", Http3Error.FrameUnexpected)]
    [InlineData("00 04020200", Http3Error.Settings)]
    [InlineData("00 040406000600", Http3Error.Settings)]
    [InlineData("00 040106", Http3Error.Frame)]
    [InlineData("00 0400 070104 070105", Http3Error.Id)]
    [InlineData("00 0400 030100", Http3Error.Id)]
    [InlineData("01", Http3Error.StreamCreation)]
    [InlineData("02 21", Http3Error.EncoderStream)]
    [InlineData("03 80", Http3Error.DecoderStream)]
    public void ControlStream_GetsTheErrorOfRfc9114(string hex, Http3Error error) =>
        Assert.Equal(error, Http3Target.AsControl(Convert.FromHexString(hex.Replace(" ", "")), 2));

    [Fact]
    public void ControlStream_IsTheOnlyOneAndNeverEnds()
    {
        var (streams, idle) = (new ControlStreams(), 0);
        Assert.Equal(Http3Error.None, streams.Read(2, [0], false, ref idle));
        Assert.Equal(Http3Error.StreamCreation, streams.Read(6, [0], false, ref idle));
        Assert.Equal(Http3Error.ClosedCriticalStream, streams.Read(2, [], true, ref idle));
    }

    [Fact]
    public void Body_InAnyFramesAndPieces_IsTheSameBytes() =>
        Gen.Select(Gen.Byte.Array[0, 200].Array[0, 6], Gen.Int[1, 90]).SampleFixed(static (parts, size) =>
        {
            var (target, head) = (new Http3Target(), Convert.FromHexString(Get));
            Assert.Equal(
                $"{target.AsRequest(head, size).Message.Trim()}{string.Concat(parts.Select(Convert.ToHexString))} ",
                target.AsRequest([.. head, .. parts.SelectMany(static p => Http3Target.Frame(0, p))], size).Message);
        });

    [Fact]
    public void SendBuffer_KeepsEachByteInPlaceUntilItIsAcknowledged() => Gen.Int.SampleFixed(static seed =>
    {
        using var blocks = new SendBlocks();
        var (random, buffer, unsent) = (new Random(seed), default(SendBuffer), new List<byte>());
        var (inFlight, parts) = (new Queue<(nint At, byte[] Bytes)>(), new Ngtcp2.Vector[2]);
        for (int step = 0; step < 60 || buffer.Length > 0; step++)
        {
            byte[] bytes = new byte[1 + random.Next(1 << random.Next(17))];
            int count = buffer.Peek(parts, out bool isAll);
            Assert.Equal(parts[..count].Sum(static p => p.Length) == unsent.Count, isAll);
            if (step < 60 && random.Next(4) == 0)
            {
                random.NextBytes(bytes);
                buffer.Append(bytes, blocks);
                unsent.AddRange(bytes);
            }
            else if (count > 0 && random.Next(2) == 0)
            {
                int length = (int)Math.Min(parts[0].Length, bytes.Length);
                inFlight.Enqueue(((nint)parts[0].Data, [.. unsent[..length]]));
                unsent.RemoveRange(0, length);
                buffer.MarkSent(length);
            }
            else if (inFlight.TryDequeue(out var sent))
            {
                Assert.True(new Span<byte>((byte*)sent.At, sent.Bytes.Length).SequenceEqual(sent.Bytes));
                buffer.Acknowledge(sent.Bytes.Length, blocks);
            }
        }

        Assert.Equal((0, 0, 0), (blocks.InUse, unsent.Count, inFlight.Count));
    });

    private static DatagramAddress At(string text) => DatagramAddress.Of(IPEndPoint.Parse(text));

    [Fact]
    public void RetryToken_HoldsOnlyUnchangedAndInTime() =>
        Gen.Select(Gen.Byte.Array[8, 20], Gen.Int[0, 999]).SampleFixed(static (bytes, bit) =>
        {
            var path = new DatagramPath { Local = At("192.0.2.1:443"), Remote = At("192.0.2.2:5000") };
            ConnectionId original = new(bytes), next = new([9]);
            byte[] token = Tokens.RetryToken(path, original, next, 0);
            Assert.Equal(original, Tokens.Verify(token, path, next, QuicTokens.RetryLifetimeMs));
            Assert.Null(Tokens.Verify(token, path, next, QuicTokens.RetryLifetimeMs + 1));
            Assert.Null(Tokens.Verify(token, path with { Remote = At("192.0.2.3:5000") }, next, 0));
            Assert.Null(Tokens.Verify(token, path, original, 0));
            Assert.Null(Tokens.Verify(token.AsSpan(0, bit % token.Length), path, next, 0));
            token[bit / 8 % token.Length] ^= (byte)(1 << (bit % 8));
            Assert.Null(Tokens.Verify(token, path, next, 0));
        });

    /// <summary>Nodes of different releases must agree on it, so its bytes are fixed.</summary>
    [Theory]
    [InlineData("192.0.2.1:443", true)]
    [InlineData("[::ffff:192.0.2.1]:443", true)]
    [InlineData("192.0.2.1:444", false)]
    [InlineData("192.0.2.2:443", false)]
    public void ResetToken_DependsOnTheAddressOnTheWire(string local, bool isSame)
    {
        byte[] token = new byte[QuicTokens.Length];
        Tokens.WriteResetToken(At(local), new([9]), token);
        Assert.Equal(isSame, Convert.ToHexStringLower(token) == "e37793cf4515888353017b19caf20d5a");
    }

    [Fact]
    public void Retry_IsThatOfRfc9001() => Assert.Equal(
        "ff000000010008f067a5502a4262b5746f6b656e04a265ba2eff4d829058fb3f0f2496ba",
        Convert.ToHexStringLower(StatelessPackets.Retry(
            default, new(Convert.FromHexString("8394c8f03e515708")), new(Convert.FromHexString("f067a5502a4262b5")),
            [.. "token"u8])));

    [Fact]
    public void Reply_ToAnyDatagram_IsShorterAndCausesNoReply() =>
        Gen.Select(Gen.OneOf(Gen.Byte.Array[0, 60], Gen.Byte.Array[1190, 1210]), Gen.Bool).SampleFixed(
            static (rest, isOurs) =>
            {
                byte[] datagram = isOurs ? [0x40, 0xb0, 0x79, .. rest] : rest;
                switch (StatelessPackets.Classify(datagram, out _))
                {
                    case PacketKind.Short:
                        Assert.InRange(StatelessPackets.Reset(datagram.Length).Length, 21, datagram.Length - 1);
                        break;
                    case PacketKind.OtherVersion:
                        byte[] reply = StatelessPackets.VersionNegotiation(datagram);
                        Assert.True(reply.Length < datagram.Length / 2);
                        Assert.Equal(PacketKind.Junk, StatelessPackets.Classify([.. reply, .. datagram], out _));
                        break;
                }
            }, 1000);
}
