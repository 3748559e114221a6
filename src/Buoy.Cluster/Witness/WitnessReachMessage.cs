using System.Buffers.Binary;
using Buoy.Cluster.Parts;

namespace Buoy.Cluster.Witness;

/// <summary>The ring message in which a member reports whether it reaches the witness, and its token timeout.</summary>
internal static class WitnessReachMessage
{
    public const byte KindByte = (byte)RingMessageKind.WitnessReach;

    private const int TokenAt = 2, Bytes = TokenAt + sizeof(int);

    public static byte[] Write(ReportReach report)
    {
        byte[] message = new byte[Bytes];
        message[0] = KindByte;
        message[1] = report.Reaches ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(TokenAt), report.TokenMs);
        return message;
    }

    /// <summary>Returns null if the message is too short.</summary>
    public static MemberReaches? Read(uint sender, ReadOnlySpan<byte> message)
    {
        if (message.Length < TokenAt)
        {
            return null;
        }

        return new(sender, message[1] == 1,
            message.Length < Bytes ? 0 : BinaryPrimitives.ReadInt32BigEndian(message[TokenAt..]));
    }
}
