using System.Buffers.Binary;
using System.Text;

namespace Buoy.Membership.Qnetd;

/// <summary>Messages between corosync-qdevice and corosync-qnetd.</summary>
public enum QnetdType : ushort
{
    Preinit, PreinitReply, StartTls, Init, InitReply, ServerError, SetOption, SetOptionReply, EchoRequest, EchoReply,
    NodeList, NodeListReply, AskForVote, AskForVoteReply, VoteInfo, VoteInfoReply, HeuristicsChange,
    HeuristicsChangeReply,
}

/// <summary>What a message may carry.</summary>
public enum QnetdOption : ushort
{
    Counter, ClusterName, Tls, ClientCertificate, Messages, Options, Error, LongestRequest, LongestReply, NodeId,
    Algorithms, Algorithm, Heartbeat, Ring, ConfigVersion, DataCentre, NodeState, Node, ListType, Vote, Quorate,
    TieBreaker, Heuristics, KeepPartition,
}

/// <summary>Why a request was refused.</summary>
public enum QnetdError : ushort
{
    None, MessageNeeded, OptionNeeded, TlsRequired, UnknownMessage, TooLong, PreinitFirst, OptionMissing, Unexpected,
    Unreadable, Internal, InitFirst, UnknownAlgorithm, HeartbeatRange, NotInAlgorithm, TieBreakerDiffers,
    AlgorithmDiffers, NodeIsThere, WrongConfigurationList, WrongMembershipList,
}

/// <summary>The server's vote for a client.</summary>
public enum QnetdVote : byte
{
    None, Ack, Nack, AskLater, WaitForReply, NoChange,
}

/// <summary>The algorithm by which the server decides its votes.</summary>
public enum QnetdAlgorithm : ushort
{
    Test, FiftyFifty, TwoNodes, LastManStanding,
}

/// <summary>The kind of a node list.</summary>
public enum QnetdList : byte
{
    FirstConfiguration, ChangedConfiguration, Membership, Quorum,
}

/// <summary>
/// A qnetd message: <c>type:2 length:4</c>, then options of <c>type:2 length:2 value</c>, all big-endian. Unknown
/// options are ignored.
/// </summary>
public sealed class QnetdMessage(QnetdType type)
{
    /// <summary>Bytes before the options.</summary>
    public const int HeaderBytes = 6;

    /// <summary>
    /// The maximum size of a message, including its header, until both sides have agreed on a larger one.
    /// </summary>
    public const int MaxBytes = 32_768;

    private const int OptionHeaderBytes = 4, RingBytes = 12;
    private readonly List<(QnetdOption Option, byte[] Value)> _options = [];

    public QnetdType Type => type;

    /// <summary>The sequence number of a request, which its reply repeats.</summary>
    public uint Counter => Number(QnetdOption.Counter) ?? 0;

    /// <summary>Adds a numeric option of the given size in bytes.</summary>
    public QnetdMessage Add(QnetdOption option, ulong value, int bytes)
    {
        byte[] number = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(number, value);
        return Add(option, number[^bytes..]);
    }

    /// <summary>Adds an option with a list of 16-bit numbers.</summary>
    public QnetdMessage Add<T>(QnetdOption option, IEnumerable<T> values)
        where T : struct, Enum => Add(option, [.. values.SelectMany(static v =>
            {
                ushort n = Convert.ToUInt16(v, System.Globalization.CultureInfo.InvariantCulture);
                return (byte[])[(byte)(n >> 8), (byte)n];
            })]);

    /// <summary>Adds a text.</summary>
    public QnetdMessage Add(QnetdOption option, string text) => Add(option, Encoding.UTF8.GetBytes(text));

    /// <summary>Adds the id of a ring.</summary>
    public QnetdMessage Add(RingId ring)
    {
        byte[] value = new byte[RingBytes];
        BinaryPrimitives.WriteUInt32BigEndian(value, ring.Rep);
        BinaryPrimitives.WriteUInt64BigEndian(value.AsSpan(4), ring.Seq);
        return Add(QnetdOption.Ring, value);
    }

    /// <summary>Adds a node to a list. With state 0, no state is sent.</summary>
    public QnetdMessage AddNode(uint id, byte state = 0)
    {
        var inner = new QnetdMessage(default).Add(QnetdOption.NodeId, id, 4);
        if (state != 0)
        {
            inner.Add(QnetdOption.NodeState, state, 1);
        }

        return Add(QnetdOption.Node, inner.Encode()[HeaderBytes..]);
    }

    /// <summary>Adds an option as bytes.</summary>
    public QnetdMessage Add(QnetdOption option, byte[] value)
    {
        _options.Add((option, value));
        return this;
    }

    /// <summary>Returns a numeric option, or null if it is missing.</summary>
    public uint? Number(QnetdOption option) => Value(option) switch
    {
        { Length: 1 } v => v[0],
        { Length: 2 } v => BinaryPrimitives.ReadUInt16BigEndian(v),
        { Length: 4 } v => BinaryPrimitives.ReadUInt32BigEndian(v),
        _ => null,
    };

    /// <summary>Returns a text option, or null if it is missing.</summary>
    public string? Text(QnetdOption option) => Value(option) is { } v ? Encoding.UTF8.GetString(v) : null;

    /// <summary>Returns an option's bytes, or null if it is missing.</summary>
    public byte[]? Value(QnetdOption option) => _options.Find(o => o.Option == option).Value;

    /// <summary>The ring ID in the message, or null if it has none.</summary>
    public RingId? Ring
    {
        get
        {
            if (Value(QnetdOption.Ring) is not { Length: RingBytes } v)
            {
                return null;
            }

            return new RingId(
                BinaryPrimitives.ReadUInt64BigEndian(v.AsSpan(4)), BinaryPrimitives.ReadUInt32BigEndian(v));
        }
    }

    /// <summary>Ids of the listed nodes. One that cannot be read is left out.</summary>
    public IReadOnlyList<uint> Nodes => [.. _options.Where(static o => o.Option == QnetdOption.Node)
        .Select(static o => ReadOptions(default, o.Value)?.Number(QnetdOption.NodeId) ?? 0)
        .Where(static id => id != 0)];

    public byte[] Encode()
    {
        int length = _options.Sum(static o => OptionHeaderBytes + o.Value.Length);
        byte[] bytes = new byte[HeaderBytes + length];
        BinaryPrimitives.WriteUInt16BigEndian(bytes, (ushort)type);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(2), length);
        int at = HeaderBytes;
        foreach (var (option, value) in _options)
        {
            BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(at), (ushort)option);
            BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(at + 2), (ushort)value.Length);
            value.CopyTo(bytes, at + OptionHeaderBytes);
            at += OptionHeaderBytes + value.Length;
        }

        return bytes;
    }

    /// <summary>
    /// Reads the first message from the received bytes. Returns null if it is still incomplete. Throws
    /// <see cref="IOException"/> if it is too long or malformed.
    /// </summary>
    /// <param name="used">The number of bytes consumed.</param>
    public static QnetdMessage? Read(ReadOnlySpan<byte> from, out int used)
    {
        used = 0;
        if (from.Length < HeaderBytes)
        {
            return null;
        }

        int length = BinaryPrimitives.ReadInt32BigEndian(from[2..]);
        if (length is < 0 or > MaxBytes - HeaderBytes)
        {
            throw new IOException($"a message of {(uint)length} bytes, expected at most {MaxBytes}");
        }

        if (from.Length < HeaderBytes + length)
        {
            return null;
        }

        used = HeaderBytes + length;
        return ReadOptions((QnetdType)BinaryPrimitives.ReadUInt16BigEndian(from), from[HeaderBytes..used])
            ?? throw new IOException("a message whose options end in the middle");
    }

    private static QnetdMessage? ReadOptions(QnetdType type, ReadOnlySpan<byte> from)
    {
        var message = new QnetdMessage(type);
        while (from.Length > 0)
        {
            if (from.Length < OptionHeaderBytes
                || from.Length < OptionHeaderBytes + BinaryPrimitives.ReadUInt16BigEndian(from[2..]))
            {
                return null;
            }

            int length = BinaryPrimitives.ReadUInt16BigEndian(from[2..]);
            message.Add((QnetdOption)BinaryPrimitives.ReadUInt16BigEndian(from),
                from.Slice(OptionHeaderBytes, length).ToArray());
            from = from[(OptionHeaderBytes + length)..];
        }

        return message;
    }
}
