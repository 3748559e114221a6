using System.Security.Cryptography;
using Buoy.Cluster.Witness;
using Buoy.Features.Witness.Protocol;
using Buoy.Membership;
using Buoy.Membership.Qnetd;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>The witness's datagrams, and the messages of corosync-qnetd. What is read can be written again.</summary>
internal sealed class WitnessTarget : IFuzzTarget
{
    private const int TagBytes = 16;
    private static readonly byte[] Key = new byte[WitnessCodec.KeyBytes];

    public IEnumerable<byte[]> Examples()
    {
        byte[] request = new byte[WitnessCodec.Size], response = new byte[WitnessCodec.Size];
        WitnessCodec.Write(request, new WitnessRequest(1, 2, new(3, 4), 1000, true), Key);
        WitnessCodec.Write(response, new WitnessResponse(2, new(3, 4), WitnessVerdict.NotYet, false), Key);
        return
        [
            request[..^TagBytes], response[..^TagBytes],
            new QnetdMessage(default).Add(QnetdOption.Counter, 1, 4).Add(new RingId(4, 1)).AddNode(2, 1).Encode(),
        ];
    }

    public byte[] Grow(byte[] input, Random random) => input.Length < QnetdMessage.HeaderBytes ? [0, .. input]
        : [.. input[..5], (byte)(input[5] + 5), .. input[6..], 0, (byte)random.Next(24), 0, 1, 1];

    public void Check(byte[] input)
    {
        var plain = Guarded.Copy(input);
        var signed = Guarded.Copy([.. input, .. HMACSHA256.HashData(Key, input)[..TagBytes]]);
        Assert.True(WitnessCodec.ReadRequest(plain, Key) is null && WitnessCodec.ReadResponse(plain, Key) is null);
        Assert.True(WitnessCodec.ReadResponse(signed, Key) is not { } response || Enum.IsDefined(response.Verdict));
        Assert.True(WitnessCodec.ReadRequest(signed, Key) is not { TokenMs: < 1 });
        try
        {
            if (QnetdMessage.Read(plain, out int used) is { } message)
            {
                var again = QnetdMessage.Read(message.Encode(), out _)!;
                Assert.True(used <= input.Length && (again.Counter, again.Ring) == (message.Counter, message.Ring));
                Assert.True(again.Nodes.SequenceEqual(message.Nodes));
            }
        }
        catch (IOException)
        {
            // That is how a message is refused.
        }
    }
}
