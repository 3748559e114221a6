using System.Security.Cryptography;
using Buoy.Network.Floating;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>What nodes send each other about floating IPs. A datagram counts only if it is signed, and once.</summary>
internal sealed class HeartbeatTarget : IFuzzTarget
{
    private const int SumBytes = 16;
    private static readonly byte[] Key = new byte[Heartbeats.KeyBytes];

    private readonly Heartbeats _receiver = new(Key);

    public IEnumerable<byte[]> Examples()
    {
        var (sender, room) = (new Heartbeats(Key), new byte[Heartbeats.MaxBytes]);
        sender.SetKey(1, Key);
        int length = sender.Write(room, 2, 1, true, [(7, new AddressStatus())], 5);
        byte[] report = NewClients.Write(sender, 2, 7, [default], true);
        return [room[..(length - SumBytes)], report[..^SumBytes], new byte[99]];
    }

    public byte[] Grow(byte[] input, Random random) => [.. input, .. random.GetItems<byte>([0, 1, 255], 8)];

    public void Check(byte[] input)
    {
        // Another key resets what is known of the node.
        _receiver.SetKey(2, [1]);
        _receiver.SetKey(2, Key);
        var plain = Guarded.Copy(input);
        var signed = Guarded.Copy([.. input, .. HMACSHA256.HashData(Key, input)[..SumBytes]]);
        Assert.False(Read(plain) || NewClients.Read(plain, _receiver) is not null, "it is not signed");
        Assert.False(Read(signed) && Read(signed), "a recording counts");
        Assert.False(NewClients.Read(signed, _receiver)?.Flows.Length > input.Length);
        _ = StatusMessage.Read(plain);
        _ = ClientListMessage.Read(plain);
    }

    private bool Read(ReadOnlySpan<byte> datagram) =>
        _receiver.Read(datagram, 1, 9, static (node, _, _, _) => Assert.Equal(2u, node));
}
