using System.Buffers.Binary;

namespace Buoy.Http.Http2;

/// <summary>Frames that wait to be sent.</summary>
public sealed class FrameBuffer(SpareBuffers? spare = null) : ByteQueue(spare)
{
    /// <summary>A frame with its payload.</summary>
    public void Write(FrameType type, FrameFlags flags, int stream, ReadOnlySpan<byte> payload)
    {
        var room = Reserve(FrameHeader.Size + payload.Length);
        new FrameHeader(payload.Length, type, flags, stream).Write(room);
        payload.CopyTo(room[FrameHeader.Size..]);
        Add(room.Length);
    }

    /// <summary>Writes a frame whose payload is one number, as in RST_STREAM and WINDOW_UPDATE.</summary>
    public void Write(FrameType type, int stream, int number)
    {
        Span<byte> payload = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(payload, number);
        Write(type, FrameFlags.None, stream, payload);
    }

    public void WriteGoAway(int lastStream, ErrorCode code)
    {
        Span<byte> payload = stackalloc byte[8];
        BinaryPrimitives.WriteInt32BigEndian(payload, lastStream);
        BinaryPrimitives.WriteInt32BigEndian(payload[4..], (int)code);
        Write(FrameType.GoAway, FrameFlags.None, 0, payload);
    }

    public void WriteSettings(params ReadOnlySpan<(Setting Name, int Value)> settings)
    {
        Span<byte> payload = stackalloc byte[6 * settings.Length];
        for (int i = 0; i < settings.Length; i++)
        {
            BinaryPrimitives.WriteUInt16BigEndian(payload[(6 * i)..], (ushort)settings[i].Name);
            BinaryPrimitives.WriteInt32BigEndian(payload[((6 * i) + 2)..], settings[i].Value);
        }

        Write(FrameType.Settings, FrameFlags.None, 0, payload);
    }
}
