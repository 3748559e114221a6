using Buoy.Membership;
using Buoy.Membership.Configuration;
using Buoy.Membership.Links;
using Buoy.Membership.Totem;
using Buoy.Membership.Transport;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>A datagram of the ring, before and after decryption. A message that is read can be forwarded.</summary>
internal sealed class RingTarget : IFuzzTarget, IDisposable
{
    private static readonly RingId Ring = new(4, 1);

    private readonly DatagramCrypto _seal = Seal(1);
    private readonly byte[] _plain = new byte[1 << 16];

    public IEnumerable<byte[]> Examples()
    {
        var ids = NodeSet.Of([1u, 2u]);
        TotemMessage[] messages =
        [
            new TokenMessage { RingId = Ring, TokenSeq = 9, Seq = 5, Aru = 4 },
            new JoinMessage { SenderId = 2, ProcSet = ids, FailSet = ids, RingSeq = 4, HeardSet = ids },
            new CommitTokenMessage { RingId = Ring, Hop = 1, Members = [new CommitEntry(1, Ring, 0, 0, true, true)] },
            new ProbeMessage { SenderId = 2, Number = 1, State = 0, RingId = Ring, Echoes = [new ProbeEcho(1, 1, 1)] },
            new MergeDetectMessage(2, Ring), new HoldCancelMessage(2, Ring),
            new RegularMessage { SenderId = 2, RingId = Ring, Seq = 1, Contents = new byte[] { 1, 3, 1, 0, 7 } },
        ];
        using var stranger = Seal(2);
        return
        [
            .. messages.Select(Encode), _plain[..new LinkMessage(false, 0, 1).Encode(_plain, 20)],
            _plain[..stranger.Protect(Encode(messages[0]), _plain)],
        ];
    }

    public byte[] Grow(byte[] input, Random random) => [.. input, 1, (byte)random.Next(4), 4, 0, 3, 0, 0, 0];

    public void Check(byte[] input)
    {
        var bytes = Guarded.Copy(input);
        Assert.NotNull(_seal.Open(0, bytes, _plain, out _, out _, out _));
        Assert.True(LinkMessage.Decode(bytes) is not { Link: > 7 });
        _ = new MessageAssembler().OnContents(2, bytes, (_, _, whole) => Assert.True(whole.Length < input.Length));
        if (MessageCodec.Decode(bytes) is { } message)
        {
            byte[] written = Encode(message);
            Assert.True(written.SequenceEqual(Encode(MessageCodec.Decode(written)!)), "forwarding changes it");
        }
    }

    public void Dispose() => _seal.Dispose();

    /// <summary>Each node has another key.</summary>
    private static DatagramCrypto Seal(byte node) => new(
        new CryptoSettings(256, "sha256"), [.. Enumerable.Repeat(node, DatagramCrypto.MinKeySize)], "c", node, 1, 600);

    private static byte[] Encode(TotemMessage message)
    {
        byte[] room = new byte[MessageCodec.MaxSize(message)];
        return room[..MessageCodec.Encode(message, room)];
    }
}
