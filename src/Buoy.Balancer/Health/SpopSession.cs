using System.Buffers.Binary;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Health;

/// <summary>The status codes of SPOP (SPOE.txt, 3.5).</summary>
internal static class SpopStatus
{
    public const int Normal = 0, InputOutput = 1, TooBig = 3, Invalid = 4, NoVersion = 5, NoFrameSize = 6,
        BadVersion = 8, BadFrameSize = 9, Fragmented = 10, Unknown = 99;
}

/// <summary>The protocol of one connection to an agent, without I/O. Each request is a stream of one frame.</summary>
internal sealed class SpopSession(ByteQueue output, int frameSize, bool pipelines)
{
    public const int MinFrame = 256;
    private const byte Hello = 1, Disconnect = 2, Notify = 3, AgentHello = 101, AgentDisconnect = 102, Ack = 103;
    private readonly ByteQueue _header = new();

    public bool IsOpen { get; private set; }

    public int FrameSize { get; private set; } = frameSize;

    public bool Pipelines { get; private set; } = pipelines;

    /// <summary>The SPOP status code with which the session has ended, or null while it has not.</summary>
    public int? Status { get; private set; }

    /// <summary>The message in the agent's DISCONNECT frame, or null if it has sent none.</summary>
    public string? Message { get; private set; }

    /// <param name="engineId">Empty for a health check.</param>
    public void SendHello(ReadOnlySpan<byte> engineId)
    {
        var pairs = new ByteQueue();
        SpopWriter.Pair(pairs, "supported-versions"u8, new SpopValue(SampleType.Str, 0, "2.0"u8));
        SpopWriter.Pair(pairs, "max-frame-size"u8, FrameSize);
        SpopWriter.Pair(pairs, "capabilities"u8, new SpopValue(SampleType.Str, 0, Pipelines ? "pipelining"u8 : []));
        if (engineId.IsEmpty)
        {
            SpopWriter.Pair(pairs, "healthcheck"u8, new SpopValue(SampleType.Bool, 1));
        }
        else
        {
            SpopWriter.Pair(pairs, "engine-id"u8, new SpopValue(SampleType.Str, 0, engineId));
        }

        _ = Send(Hello, 0, pairs.Bytes);
    }

    public void SendDisconnect()
    {
        var pairs = new ByteQueue();
        SpopWriter.Pair(pairs, "status-code"u8, SpopStatus.Normal);
        SpopWriter.Pair(pairs, "message"u8, new SpopValue(SampleType.Str, 0, "normal"u8));
        _ = Send(Disconnect, 0, pairs.Bytes);
        Status = SpopStatus.Normal;
    }

    /// <summary>Returns false, and sends nothing, if the frame would be too big for the agent.</summary>
    public bool SendNotify(ulong stream, ReadOnlySpan<byte> messages) => Send(Notify, stream, messages);

    private bool Send(byte type, ulong stream, ReadOnlySpan<byte> payload)
    {
        _header.Clear();
        _header.Append([type, 0, 0, 0, 1]);
        SpopWriter.Number(_header, stream);
        SpopWriter.Number(_header, Math.Min(stream, 1));
        if (_header.Length + payload.Length > FrameSize)
        {
            return false;
        }

        BinaryPrimitives.WriteInt32BigEndian(output.Reserve(4), _header.Length + payload.Length);
        output.Add(4);
        output.Append(_header.Bytes);
        output.Append(payload);
        return true;
    }

    /// <summary>
    /// Consumes complete frames from the input, up to the next ACK. Returns false if there is no ACK.
    /// </summary>
    public bool NextAck(scoped ref ReadOnlySpan<byte> input, out ulong stream, out ReadOnlySpan<byte> actions)
    {
        while (Status is null && BinaryPrimitives.TryReadUInt32BigEndian(input, out uint length))
        {
            Status = length > FrameSize ? SpopStatus.TooBig : null;
            if (Status is not null || input.Length - 4 < length)
            {
                break;
            }

            var frame = new SpopReader(input.Slice(4, (int)length));
            input = input[(4 + (int)length)..];
            byte type = frame.Byte();
            bool isWhole = frame.Take(4) is [.., var flags] && (flags & 3) == 1;
            stream = frame.Number();
            ulong number = frame.Number();

            // AGENT-HELLO must be the first frame, and must not come again.
            bool isOutOfOrder = (type == AgentHello) == IsOpen;
            if (frame.HasFailed)
            {
                Status = SpopStatus.Invalid;
            }
            else if (type == AgentDisconnect)
            {
                Status = ReadDisconnect(frame);
            }
            else if (isOutOfOrder)
            {
                Status = SpopStatus.Invalid;
            }
            else if (!isWhole)
            {
                Status = SpopStatus.Fragmented;
            }
            else if (type == AgentHello)
            {
                Status = ReadHello(frame);
            }

            IsOpen |= Status is null;
            if (Status is null && type == Ack && number == 1)
            {
                actions = frame.Rest;
                return true;
            }
        }

        stream = 0;
        actions = default;
        return false;
    }

    /// <summary>
    /// Returns an error status, or null if the agent's HELLO is valid. The first wrong value decides the status, and
    /// takes precedence over a missing one.
    /// </summary>
    private int? ReadHello(SpopReader frame)
    {
        bool hasVersion = false;
        long? size = null;
        var capabilities = "";
        while (!frame.Rest.IsEmpty)
        {
            string name = ByteText.Of(frame.Text());
            var value = frame.Value();
            switch (name)
            {
                case var _ when frame.HasFailed:
                case "version" when value.Type is not (SampleType.Str or SampleType.Bin):
                case "max-frame-size" when value.Type != SampleType.Sint:
                    return SpopStatus.Invalid;
                case "version" when !IsSupported(ByteText.Of(value.Bytes)):
                    return SpopStatus.BadVersion;
                case "max-frame-size" when value.Number < MinFrame || value.Number > FrameSize:
                    return SpopStatus.BadFrameSize;
            }

            hasVersion |= name == "version";
            if (name == "max-frame-size")
            {
                size = value.Number;
            }

            if (name == "capabilities")
            {
                capabilities = ByteText.Of(value.Bytes);
            }
        }

        Pipelines &= capabilities.Split(',', StringSplitOptions.TrimEntries).Contains("pipelining");
        FrameSize = (int)(size ?? FrameSize);
        if (!hasVersion)
        {
            return SpopStatus.NoVersion;
        }

        if (size is null)
        {
            return SpopStatus.NoFrameSize;
        }

        return null;
    }

    /// <summary>Accepts only version 2.0, which may be written as 2.00.</summary>
    private static bool IsSupported(string version) => Version.TryParse(version, out var v) && v == new Version(2, 0);

    private int ReadDisconnect(SpopReader frame)
    {
        int status = SpopStatus.Unknown;
        Message = "";
        while (!frame.Rest.IsEmpty)
        {
            var name = frame.Text();
            var value = frame.Value();
            if (name.SequenceEqual("message"u8))
            {
                Message = ByteText.Of(value.Bytes);
            }

            if (name.SequenceEqual("status-code"u8)
                && value is { Type: SampleType.Sint, Number: >= 0 and <= ushort.MaxValue })
            {
                status = (int)value.Number;
            }
        }

        return status;
    }
}
