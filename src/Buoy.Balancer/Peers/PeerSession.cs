using System.Buffers.Binary;
using Buoy.Balancer.Language;
using Buoy.Balancer.StickTables;

namespace Buoy.Balancer.Peers;

/// <summary>
/// The peers protocol of one connection after the handshake (peers-v2.0.txt, IV). It has no socket: it consumes and
/// produces bytes, and its only side effects are on the stick tables.
/// </summary>
internal sealed class PeerSession
{
    /// <summary>A resync pauses while this many bytes are waiting to be sent.</summary>
    public const int SliceBytes = 64 << 10;

    private const byte Control = 0;
    private const byte Error = 1;
    private const byte Updates = 10;
    private const int WithLength = 128;

    /// <summary>The maximum size of a message. No update of an entry comes near it.</summary>
    private const int MaxMessage = 65536;

    /// <summary>Types of control messages.</summary>
    private enum PeerControlType : byte { ResyncRequest, ResyncFinished, ResyncPartial, ResyncConfirm, Heartbeat }

    /// <summary>Types of messages about tables.</summary>
    private enum TableMessageType : byte
    {
        Update = 0x80, Increment = 0x81, Definition = 0x82, Switch = 0x83, Acknowledge = 0x84, TimedUpdate = 0x85,
        TimedIncrement = 0x86,
    }

    private readonly Func<bool> _complete;
    private readonly List<PeerTable> _tables = [];
    private readonly Dictionary<long, PeerTable?> _theirs = [];
    private readonly PeerDictionary _names = new();
    private readonly List<byte> _in = [], _content = [];
    private (StickWalk Walk, bool OnlyOwn, PeerControlType? End)? _lesson;
    private PeerTable? _current;
    private PeerTable? _announced;

    /// <param name="tables">The tables that both peers share.</param>
    /// <param name="complete">Returns true if this side is synchronized with the other peers.</param>
    public PeerSession(IEnumerable<(StickTable Table, string Name)> tables, Func<bool> complete)
    {
        _complete = complete;
        foreach (var (table, name) in tables)
        {
            _tables.Add(new PeerTable(table, name, _tables.Count + 1));
        }
    }

    public PeerMerge Merge { get; init; }

    /// <summary>The shard whose keys are sent to the other side, or 0 for all keys.</summary>
    public int Shard { get; init; }

    /// <summary>
    /// For each table, the last round of changes that the other side has acknowledged. It outlives the connection,
    /// because sending those entries again would overwrite what the other side has changed since.
    /// </summary>
    public Dictionary<StickTable, long> Acknowledged { get; init; } = [];

    /// <summary>Bytes to be sent.</summary>
    public List<byte> Out { get; } = [];

    /// <summary>True once the other side has finished a full resync, and not only a partial one.</summary>
    public bool Taught { get; private set; }

    /// <summary>The other side has received all entries.</summary>
    public bool Confirmed { get; private set; }

    /// <summary>True while a resync request to the other side is unanswered.</summary>
    public bool Asked { get; private set; }

    /// <summary>Requests a full resync from the other side.</summary>
    public void AskForAll()
    {
        Asked = true;
        SendControl(PeerControlType.ResyncRequest);
    }

    public void SendHeartbeat() => SendControl(PeerControlType.Heartbeat);

    private void SendControl(PeerControlType type) => Out.AddRange([Control, (byte)type]);

    /// <summary>
    /// Starts sending all entries. Only the first slice is written now. With <paramref name="finish"/>, they are
    /// followed by "resync finished", or by "resync partial" if other peers may have more.
    /// </summary>
    public void TeachAll(long now, bool finish, bool own = false)
    {
        var walk = new StickWalk(_tables.Select(static t => t.Table));
        PeerControlType? end = null;
        if (finish)
        {
            end = _complete() ? PeerControlType.ResyncFinished : PeerControlType.ResyncPartial;
        }

        _lesson = (walk, own, end);
        TeachMore(now);
    }

    /// <summary>True while entries remain to be sent by <see cref="TeachMore"/>.</summary>
    public bool IsTeaching => _lesson is not null;

    /// <summary>Writes the next slice of entries.</summary>
    public void TeachMore(long now)
    {
        if (_lesson is not var (walk, onlyOwn, end))
        {
            return;
        }

        walk.Continue(now, e =>
        {
            if (!onlyOwn || (e.Own && e.Round > Acknowledged.GetValueOrDefault(walk.Table)))
            {
                Push(walk.Table, e, now, timed: end is not null);
            }
        }, () => Out.Count < SliceBytes);
        if (walk.IsOver)
        {
            _lesson = null;
        }

        if (walk.IsOver && end is { } type)
        {
            SendControl(type);
        }
    }

    /// <summary>Records that all changes up to this round have been pushed.</summary>
    public void EndRound(long round)
    {
        foreach (var table in _tables)
        {
            var open = table.OpenRounds;
            if (!IsTeaching && (open.Count == 0 || open[^1].Update != table.Sent))
            {
                open.RemoveRange(Math.Min(1, open.Count), Math.Max(0, open.Count - 1));
                open.Add((round, table.Sent));
            }
        }
    }

    private void TakeAcknowledgement(ReadOnlySpan<byte> message)
    {
        if (PeerNumbers.Read(ref message, out long id) && id >= 1 && id <= _tables.Count
            && BinaryPrimitives.TryReadUInt32BigEndian(message, out uint update))
        {
            var table = _tables[(int)id - 1];

            // Update numbers wrap around. An acknowledgement of a number that this connection has not sent is ignored.
            while (table.OpenRounds is [var first, ..] && update - first.Update <= table.Sent - first.Update)
            {
                Acknowledged[table.Table] = first.Round;
                table.OpenRounds.RemoveAt(0);
            }
        }
    }

    /// <summary>Writes an update message for one entry.</summary>
    public void Push(StickTable table, StickEntry e, long now, bool timed = false)
    {
        foreach (var t in _tables)
        {
            if (t.Table == table && (Shard == 0 || table.Shards?.Of(e.Key) == Shard))
            {
                Push(t, e, now, timed);
            }
        }
    }

    private void Push(PeerTable t, StickEntry e, long now, bool timed)
    {
        var content = _content;
        content.Clear();
        if (_announced != t)
        {
            _announced = t;
            t.WriteDefinition(content);
            Message(TableMessageType.Definition, content);
            content.Clear();
        }

        Number(content, ++t.Sent);
        if (timed)
        {
            Number(content, e.Expires == long.MaxValue ? 0 : (uint)Math.Clamp(e.Expires - now, 0, int.MaxValue));
        }

        t.WriteEntry(content, e, _names, now);
        Message(timed ? TableMessageType.TimedUpdate : TableMessageType.Update, content);
    }

    private static void Number(List<byte> into, uint value)
    {
        Span<byte> bytes = stackalloc byte[4];
        BinaryPrimitives.WriteUInt32BigEndian(bytes, value);
        into.AddRange(bytes);
    }

    private void Message(TableMessageType about, List<byte> content)
    {
        Out.Add(Updates);
        Out.Add((byte)about);
        PeerNumbers.Write(Out, content.Count);
        Out.AddRange(content);
    }

    /// <summary>Processes received bytes. Returns false if the connection must be closed.</summary>
    public bool Take(ReadOnlySpan<byte> bytes, long now)
    {
        _in.AddRange(bytes);
        var all = System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_in);
        ReadOnlySpan<byte> rest = all;
        bool good = true;
        while (good && rest.Length >= 2)
        {
            var content = rest[2..];
            ReadOnlySpan<byte> message = default;
            if (rest[1] >= WithLength)
            {
                if (!PeerNumbers.Read(ref content, out long length) || (ulong)length > (ulong)content.Length)
                {
                    good = (ulong)length <= MaxMessage;
                    break;
                }

                message = content[..(int)length];
                content = content[(int)length..];
            }

            good = rest[0] switch
            {
                Control => OnMessage((PeerControlType)rest[1], now),
                Updates => OnMessage((TableMessageType)rest[1], message, now),
                Error => false,
                _ => Refuse(),
            };
            rest = content;
        }

        _in.RemoveRange(0, _in.Count - rest.Length);
        return good;
    }

    private bool Refuse()
    {
        Out.AddRange([Error, 0]);
        return false;
    }

    private bool OnMessage(PeerControlType type, long now)
    {
        switch (type)
        {
            case PeerControlType.ResyncRequest:
                TeachAll(now, finish: true);
                return true;
            case PeerControlType.ResyncFinished or PeerControlType.ResyncPartial:
                Taught |= type == PeerControlType.ResyncFinished;
                Asked = false;
                SendControl(PeerControlType.ResyncConfirm);
                return true;
            case PeerControlType.ResyncConfirm or PeerControlType.Heartbeat:
                Confirmed |= type == PeerControlType.ResyncConfirm;
                return true;
            default:
                return Refuse();
        }
    }

    private bool OnMessage(TableMessageType about, ReadOnlySpan<byte> message, long now)
    {
        switch (about)
        {
            case TableMessageType.Definition:
                return Define(message) || Refuse();
            case TableMessageType.Switch:
                return (PeerNumbers.Read(ref message, out long id) && _theirs.TryGetValue(id, out _current))
                    || Refuse();
            case TableMessageType.Acknowledge:
                TakeAcknowledgement(message);
                return true;
            case TableMessageType.Update or TableMessageType.TimedUpdate or TableMessageType.Increment
                or TableMessageType.TimedIncrement:
                return Learn(about, message, now) || Refuse();
            default:
                return Refuse();
        }
    }

    private bool Define(ReadOnlySpan<byte> message)
    {
        if (!PeerNumbers.Read(ref message, out long id) || !PeerNumbers.Read(ref message, out long length)
            || (ulong)length > (ulong)message.Length)
        {
            return false;
        }

        string name = ByteText.Of(message[..(int)length]);
        var table = _tables.Find(t => t.Name == name);

        // Updates are ignored for a table that does not exist here or has another key type.
        _current = table is not null && table.ReadDefinition(message[(int)length..]) ? table : null;
        _theirs[id] = _current;
        _currentId = id;
        return true;
    }

    private long _currentId;

    private bool Learn(TableMessageType about, ReadOnlySpan<byte> message, long now)
    {
        if (_current is not { } table)
        {
            return true;
        }

        const int NumberSize = 4;
        if (about is TableMessageType.Update or TableMessageType.TimedUpdate)
        {
            if (message.Length < NumberSize)
            {
                return false;
            }

            table.Received = BinaryPrimitives.ReadUInt32BigEndian(message);
            message = message[NumberSize..];
        }
        else
        {
            table.Received++;
        }

        long left = 0;
        if (about is TableMessageType.TimedUpdate or TableMessageType.TimedIncrement)
        {
            if (message.Length < NumberSize)
            {
                return false;
            }

            left = BinaryPrimitives.ReadUInt32BigEndian(message);
            message = message[NumberSize..];
        }

        if (!table.Learn(message, _names, now, left, Merge))
        {
            return false;
        }

        var content = _content;
        content.Clear();
        PeerNumbers.Write(content, _currentId);
        Number(content, table.Received);
        Message(TableMessageType.Acknowledge, content);
        return true;
    }
}
