using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Extensions.Quic;
using Buoy.Http.Http2;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Tests.Channels;

/// <summary>Events are edge-triggered, so a link must stay readable while a read would give anything.</summary>
public sealed unsafe class ReadinessTests
{
    /// <summary>Every channel, so a new one fails here until it has a peer. A carrier has no bytes.</summary>
    public static TheoryData<string> Channels => [.. typeof(IChannel).Assembly.GetTypes()
        .Where(static t => !t.IsAbstract && t.IsAssignableTo(typeof(IChannel)) && t != typeof(Http3Connection))
        .Select(static t => (t.DeclaringType ?? t).Name), "TlsChannel FastCgiChannel"];

    [Theory]
    [MemberData(nameof(Channels))]
    public void Bytes_InAnyPiecesBetweenReadsOfAnySize_AllComeOut(string layers)
    {
        using var rig = new ChannelRig(layers.Split(' '));
        int first = int.TryParse(Environment.GetEnvironmentVariable("BUOY_SEED_FROM"), out int from) ? from : 0;
        byte[] buffer = new byte[1 << 17];
        for (int seed = first; seed < first + 300; seed++)
        {
            var (random, expected, travelling) = (new Random(seed), new ByteQueue(), new ByteQueue());
            for (int parts = random.Next(1, 9); parts > 0; parts--)
            {
                byte[] part = new byte[Size(random)];
                random.NextBytes(part);
                expected.Append(part);
                travelling.Append(rig.Encode(part));
            }

            while (travelling.Length > 0 || rig.Link->Has(LinkFlags.ReadReady))
            {
                if (travelling.Length > 0 && (!rig.Link->Has(LinkFlags.ReadReady) || random.Next(2) == 0))
                {
                    int piece = Math.Min(Size(random), travelling.Length);
                    rig.Arrive(travelling.Bytes[..piece]);
                    travelling.Skip(piece);
                    rig.Link->Flags |= LinkFlags.ReadReady;
                }
                else if (rig.Read(buffer.AsSpan(0, Size(random))) is not -EAGAIN and var read)
                {
                    Assert.True(read > 0 && expected.Bytes.StartsWith(buffer.AsSpan(0, read)), $"seed {seed}: {read}");
                    expected.Skip(read);
                }
            }

            Assert.True(expected.Length == 0, $"seed {seed}: {expected.Length} bytes wait for an event");
        }
    }

    [Theory]
    [InlineData("TlsChannel", 0)]
    [InlineData("FastCgiChannel", -ECONNRESET)]
    [InlineData("TlsChannel FastCgiChannel", -ECONNRESET)]
    public void End_ThatArrivesWithAPartOfARecord_IsRead(string layers, int expected)
    {
        using var rig = new ChannelRig(layers.Split(' '));
        rig.Arrive(rig.Encode([1]).AsSpan(0, 3));
        rig.EndSending();
        rig.Link->Flags |= LinkFlags.ReadReady | LinkFlags.ReadHangUp;
        Assert.Equal(expected, rig.Read(new byte[100]));
    }

    /// <summary>Half of the sizes are powers of two, because those fill a buffer exactly.</summary>
    private static int Size(Random random) => 1 << random.Next(18) is var most && random.Next(2) == 0
        ? most : random.Next(1, most + 1);
}
