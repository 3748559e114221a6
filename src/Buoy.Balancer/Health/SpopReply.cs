using System.Buffers.Binary;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Health;

/// <summary>
/// <c>option spop-check</c>: a HAPROXY-HELLO frame that asks for a health check, and the AGENT-HELLO or
/// AGENT-DISCONNECT that answers it. A frame: 4 bytes of length, its type, 4 bytes of flags, stream and frame number as
/// varints, then pairs of a name (varint length, bytes) and a typed value.
/// </summary>
internal static class SpopReply
{
    private const int AgentHello = 101;
    private const int AgentDisconnect = 102;
    private const ulong UnknownError = 99;
    private const int MinFrame = 256;
    private const int MaxFrame = 16380;

    /// <summary>The question.</summary>
    public static byte[] Hello { get; } =
    [
        0, 0, 0, 0x4E, 1, 0, 0, 0, 1, 0, 0,
        .. Text("supported-versions"), 8, .. Text("2.0"),
        .. Text("max-frame-size"), 3, 0xFC, 0xF0, 6,
        .. Text("capabilities"), 8, 0,
        .. Text("healthcheck"), 0x11,
    ];

    /// <summary>The verdict; null = more bytes are needed.</summary>
    public static CheckReport? Read(ReadOnlySpan<byte> data, bool closed)
    {
        if (data.Length < 4)
        {
            return closed ? Bad("invalid frame received") : null;
        }

        long length = BinaryPrimitives.ReadUInt32BigEndian(data);
        if (length <= MaxFrame && data.Length < length + 4 && !closed)
        {
            return null;
        }

        if (length < 7 || data.Length < length + 4 || data[4] is not (AgentHello or AgentDisconnect))
        {
            return Bad("invalid frame received");
        }

        var flags = BinaryPrimitives.ReadUInt32BigEndian(data[5..]);
        if ((flags & 1) == 0)
        {
            return Bad("fragmentation not supported");
        }

        var frame = new SpopReader(data.Slice(9, (int)length - 5));
        _ = (frame.Number(), frame.Number());
        return frame.HasFailed ? Bad("invalid frame received") : Judge(data[4], frame);
    }

    /// <summary>What the status codes of a disconnection mean (SPOE specification 3.3).</summary>
    private static readonly string[] Errors =
    [
        "normal", "I/O error", "a timeout occurred", "frame is too big", "invalid frame received", NoVersion, NoSize,
        "capabilities value not found", OtherVersion, WrongSize, "fragmentation not supported",
        "invalid interlaced frames",
        "frame-id not found", "resource allocation error",
    ];

    private const string NoVersion = "version value not found", OtherVersion = "unsupported version",
        NoSize = "max-frame-size value not found", WrongSize = "max-frame-size too big or too small";

    /// <summary>
    /// Each value is judged where it stands: the first that is wrong is named, and what is missing only at the end.
    /// </summary>
    private static CheckReport Judge(byte type, SpopReader frame)
    {
        string? message = null;
        bool version = false, size = false;
        ulong? status = null;
        while (!frame.Rest.IsEmpty)
        {
            var name = frame.Text();
            var value = frame.Value();
            string? text = value.Type is SampleType.Str or SampleType.Bin ? ByteText.Of(value.Bytes) : null;
            ulong? number = value.Type == SampleType.Sint ? (ulong)value.Number : null;
            if (frame.HasFailed)
            {
                return Bad("invalid frame received");
            }

            string key = ByteText.Of(name);
            if (type == AgentDisconnect)
            {
                status = key == "status-code" ? number : status;
                message = key == "message" ? text : message;
            }
            else if (key is "version" or "max-frame-size" && (key == "version" ? text is null : number is null))
            {
                return Bad("invalid frame received");
            }
            else if (key == "version" && !IsSupported(text!))
            {
                return Bad(OtherVersion);
            }
            else if (key == "max-frame-size" && number is < MinFrame or > MaxFrame)
            {
                return Bad(WrongSize);
            }

            version |= key == "version";
            size |= key == "max-frame-size";
        }

        return type == AgentDisconnect
            ? Bad(status < (ulong)Errors.Length ? Errors[(int)status.Value]
                : status == UnknownError ? "an unknown error occurred" : message ?? "")
            : !version ? Bad(NoVersion) : !size ? Bad(NoSize)
            : new CheckReport(CheckStatus.L7Ok, 0, "SPOA server is ok");
    }

    /// <summary>2.0, which may be written as 2.00.</summary>
    private static bool IsSupported(string version) => version.Trim().Split('.') is [var major, var minor]
        && int.TryParse(major, out int m) && m == 2 && int.TryParse(minor, out int n) && n == 0;

    private static CheckReport Bad(string why) => new(CheckStatus.L7Response, 0, why);

    private static byte[] Text(string text) => [(byte)text.Length, .. ByteText.Bytes(text)];
}
