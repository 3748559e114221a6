using Buoy.Balancer.Language;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Health;

/// <summary><c>option spop-check</c>: the opening of a <see cref="SpopSession"/> as a health check.</summary>
internal static class SpopReply
{
    /// <summary>What the status codes mean (SPOE.txt, 3.5).</summary>
    private static readonly string[] Errors =
    [
        "normal", "I/O error", "a timeout occurred", "frame is too big", "invalid frame received",
        "version value not found", "max-frame-size value not found", "capabilities value not found",
        "unsupported version", HaproxyTexts.BadFrameSize, "fragmentation not supported",
        "invalid interlaced frames", "frame-id not found", "resource allocation error",
    ];

    public static byte[] Hello(int bufferSize)
    {
        var output = new ByteQueue();
        Session(output, bufferSize).SendHello([]);
        return output.Bytes.ToArray();
    }

    /// <summary>Returns the check's result, or null if more bytes are needed.</summary>
    public static CheckReport? Read(ReadOnlySpan<byte> data, bool closed, int bufferSize)
    {
        var session = Session(new(), bufferSize);
        _ = session.NextAck(ref data, out _, out _);
        return session switch
        {
            { IsOpen: true } => new(CheckStatus.L7Ok, 0, "SPOA server is ok"),
            { Status: null } when !closed => null,

            // The first bytes of another protocol look like a huge length.
            { Status: null or SpopStatus.TooBig, Message: null } => Bad(Errors[SpopStatus.Invalid]),
            { Status: SpopStatus.Unknown } => Bad("an unknown error occurred"),
            _ => Bad(Errors.ElementAtOrDefault(session.Status!.Value) ?? session.Message!),
        };
    }

    private static SpopSession Session(ByteQueue output, int bufferSize) => new(output, bufferSize - 4, false);

    private static CheckReport Bad(string why) => new(CheckStatus.L7Response, 0, why);
}
