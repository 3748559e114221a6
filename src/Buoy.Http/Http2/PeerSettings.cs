using System.Buffers.Binary;

namespace Buoy.Http.Http2;

/// <summary>The values of the peer's SETTINGS frames (RFC 9113, 6.5.2).</summary>
public struct PeerSettings()
{
    /// <summary>The initial send window of a new stream.</summary>
    public int Window { get; private set; } = ReceiveWindows.First;

    /// <summary>The number of concurrent streams that the peer allows.</summary>
    public int Streams { get; private set; } = int.MaxValue;

    /// <summary>Whether the peer accepts the extended CONNECT (RFC 8441, 3).</summary>
    public bool TakesUpgrades { get; private set; }

    /// <summary>
    /// Whether the next field block must begin by telling the peer's decoder that no dynamic table is used.
    /// </summary>
    public bool AwaitsTableSize { get; set; }

    /// <summary>Applies the payload of a SETTINGS frame, which has six bytes for each setting.</summary>
    public ErrorCode Take(ReadOnlySpan<byte> payload, bool isServer)
    {
        for (; !payload.IsEmpty; payload = payload[6..])
        {
            uint value = BinaryPrimitives.ReadUInt32BigEndian(payload[2..]);
            switch ((Setting)BinaryPrimitives.ReadUInt16BigEndian(payload))
            {
                case Setting.HeaderTableSize:
                    AwaitsTableSize |= value < HpackTable.SizeLimit;
                    break;
                case Setting.MaxConcurrentStreams:
                    Streams = (int)Math.Min(value, int.MaxValue);
                    break;
                case Setting.EnablePush when value > (isServer ? 0u : 1u):
                case Setting.EnableConnectProtocol when value > 1:
                case Setting.MaxFrameSize when value is < Http2Connection.MaxFrame or > 0xffffff:
                    return ErrorCode.ProtocolError;
                case Setting.InitialWindowSize when value > int.MaxValue:
                    return ErrorCode.FlowControlError;
                case Setting.EnableConnectProtocol:
                    TakesUpgrades = value == 1;
                    break;
                case Setting.InitialWindowSize:
                    Window = (int)value;
                    break;
            }
        }

        return ErrorCode.NoError;
    }
}
