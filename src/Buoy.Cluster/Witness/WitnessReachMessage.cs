using System.Buffers.Binary;
using Buoy.Membership.Witness;

namespace Buoy.Cluster.Witness;

/// <summary>The ring message in which a member reports whether it reaches the witness, and its token timeout.</summary>
internal static class WitnessReachMessage
{
    public const byte KindByte = (byte)RingMessageKind.WitnessReach;

    private const int TokenAt = 2, Bytes = TokenAt + sizeof(int);

    public static byte[] Write(ReportReach report)
    {
        byte[] word = new byte[Bytes];
        word[0] = KindByte;
        word[1] = report.Reaches ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt32BigEndian(word.AsSpan(TokenAt), report.TokenMs);
        return word;
    }

    /// <summary>Returns null if the message is too short.</summary>
    public static MemberReaches? Read(uint sender, ReadOnlySpan<byte> word)
    {
        if (word.Length < TokenAt)
        {
            return null;
        }

        return new(sender, word[1] == 1,
            word.Length < Bytes ? 0 : BinaryPrimitives.ReadInt32BigEndian(word[TokenAt..]));
    }
}
