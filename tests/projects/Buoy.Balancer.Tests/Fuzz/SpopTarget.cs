using System.Text;
using Buoy.Balancer.Extensions.Spoe;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>
/// An agent's frames give the same actions however they are cut, and each value can be written and read again.
/// </summary>
internal sealed class SpopTarget : IFuzzTarget
{
    private static readonly byte[][] Frames =
    [
        Frame(101, 0, "\u0007version\b\u00032.0\u000emax-frame-size\u0003\u00f0\u0010\fcapabilities\b\npipelining"),
        Frame(103, 1, "\u0001\u0003\u0002\u0001a\b\u0002ok\u0002\u0002\u0001\u0001b"),
        Frame(103, 2, "\u0001\u0003\0\u0001n\u0004\u00ff\u00f0\u00fe\u000e\u0001\u0003\u0004\u0001i\u0006abcd"),
        Frame(102, 0, "\vstatus-code\u0003\r\u0007message\b\u0002no"),
    ];

    private static byte[] Frame(byte type, byte stream, string payload) =>
        [0, 0, 0, (byte)(7 + payload.Length), type, 0, 0, 0, 1, stream, Math.Min(stream, (byte)1),
            .. ByteText.Bytes(payload)];

    public IEnumerable<byte[]> Examples() => Frames.Select(static frame => (byte[])[.. Frames[0], .. frame]);

    public byte[] Grow(byte[] input, Random random) => [.. input, .. Frames[random.Next(Frames.Length)]];

    public void Check(byte[] input)
    {
        Assert.Equal(Read(input, 1 << 20), Read(input, 1 + (input.Length % 5)));
        Assert.NotNull(SpopReply.Read(Guarded.Next(input), closed: true, 16384));
    }

    private static string Read(byte[] input, int step)
    {
        var (session, unread, text) = (new SpopSession(new(), 1000, true), new ByteQueue(), new StringBuilder());
        foreach (byte[] piece in input.Chunk(step))
        {
            unread.Append(piece);
            var rest = Guarded.Next(unread.Bytes);
            while (session.NextAck(ref rest, out ulong stream, out var actions))
            {
                Assert.True(session.IsOpen);
                for (var reader = new SpopReader(actions); AgentAction.Read(ref reader, out var action);)
                {
                    var written = new ByteQueue();
                    SpopWriter.Pair(written, default, action.Value);
                    Assert.Equal(Show(action.Value), Show(new SpopReader(written.Bytes[1..]).Value()));
                    text.Append($"{stream} {action.Scope} {ByteText.Of(action.Name)} {Show(action.Value)}\n");
                }
            }

            unread.Skip(unread.Length - rest.Length);
        }

        Assert.InRange(session.FrameSize, SpopSession.MinFrame, 1000);
        return $"{text}{session.Status} {session.Pipelines}";
    }

    private static string Show(SpopValue value) => $"{value.Type} {value.Number} {Convert.ToHexString(value.Bytes)}";
}
