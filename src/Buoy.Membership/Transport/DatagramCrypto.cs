using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Buoy.Membership.Configuration;

namespace Buoy.Membership.Transport;

/// <summary>
/// The envelope of every datagram. Its contents are not read until the envelope has passed all checks.
/// <code>
/// magic:4 version:1 protection:1 zero:2 cluster:8 sender:4 incarnation:8 counter:8 | iv:16 | ciphertext | tag
/// </code>
/// A <see cref="DatagramKey"/> protects it. During a key rotation there are several keys, and any of them is accepted.
/// Replays are then detected by the sender's incarnation, which identifies one run of its process and supersedes older
/// ones, and by its counter, each value of which is accepted once.
/// </summary>
public sealed class DatagramCrypto : IDisposable
{
    /// <summary>Bytes of the plain header.</summary>
    public const int HeaderSize = 36;

    /// <summary>The minimum size of the key file, which is what corosync-keygen has always written.</summary>
    public const int MinKeySize = 128;

    /// <summary>
    /// The drop reason for a datagram that is authentic and was not seen before, but comes from an incarnation that a
    /// newer one has replaced. A recorded datagram looks the same, so this alone does not prove that the sender is
    /// alive. The message is decrypted all the same.
    /// </summary>
    public const string Superseded = "drop.superseded-incarnation";

    /// <summary>
    /// The most senders that are remembered: the protocol's limit of members, and as many non-members.
    /// </summary>
    private const int MaxSenders = 1024;

    private const uint Magic = 0x594f5542; // "BUOY"
    private const byte Version = 1;

    /// <summary>
    /// The envelope version of a heartbeat. It makes members that predate heartbeats drop them, because a heartbeat's
    /// counter would push their replay window past all ordinary datagrams.
    /// </summary>
    private const byte HeartbeatVersion = 2;

    /// <summary>
    /// Set in the counter of a heartbeat. Heartbeats are prepared long before they are sent, so they are counted
    /// separately.
    /// </summary>
    private const ulong HeartbeatBit = 1UL << 63;

    private readonly ulong _cluster;
    private readonly uint _myId;
    private readonly ulong _myIncarnation;
    private readonly long _deadAfter;
    private readonly List<DatagramKey> _keys = [];
    private readonly Dictionary<uint, Sender> _senders = [];
    private ulong _counter;
    private ulong _heartbeats;

    /// <summary>
    /// The replay state of one incarnation of a node, with a link to the incarnation that it replaced.
    /// </summary>
    private sealed class Sender(ulong incarnation, long since, Sender? replaced)
    {
        public ulong Incarnation { get; } = incarnation;
        private readonly ReplayWindow _window = new();
        private ulong _lastHeartbeat;
        public long Since { get; } = since;
        public long LastSeen { get; set; } = since;

        /// <summary>
        /// The previous incarnation. Its replay window is kept, so that a recording of it is not taken for a sign of
        /// life.
        /// </summary>
        public Sender? Replaced { get; set; } = replaced;

        /// <summary>True if two running processes use this node ID. Both are then refused.</summary>
        public bool Refused { get; set; }

        /// <summary>
        /// Returns true only once for each counter. Heartbeats must arrive in order, because one that was overtaken is
        /// useless.
        /// </summary>
        public bool Accept(ulong counter)
        {
            if ((counter & HeartbeatBit) == 0)
            {
                return _window.Accept(counter);
            }

            bool later = counter > _lastHeartbeat;
            _lastHeartbeat = Math.Max(_lastHeartbeat, counter);
            return later;
        }
    }

    /// <summary>Creates the envelope state for one incarnation of this node.</summary>
    /// <param name="authkey">Contents of the key file; empty without crypto.</param>
    /// <param name="deadAfter">
    /// After this many ms of silence from the known incarnation, one that seems older may replace it.
    /// </param>
    public DatagramCrypto(
        CryptoSettings crypto, ReadOnlySpan<byte> authkey, string cluster, uint myId, ulong myIncarnation,
            long deadAfter)
    {
        _myId = myId;
        _myIncarnation = myIncarnation;
        _deadAfter = deadAfter;
        _cluster = BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(cluster)));
        Accept(new DatagramKey(crypto, authkey, cluster));
    }

    /// <summary>Bytes of the tag; 0 without crypto.</summary>
    public int TagSize => _keys[0].TagSize;

    /// <summary>The most bytes that are added to a message, with any of the accepted keys.</summary>
    public int Overhead { get; private set; }

    /// <summary>True while datagrams are accepted that no key protects, also during a change to a key.</summary>
    public bool IsKeyless => _keys.Exists(static key => key.TagSize == 0);

    /// <summary>The key that is used for sending.</summary>
    public DatagramKey Current => _keys[0];

    /// <summary>Called for a datagram that an accepted key other than <see cref="Current"/> authenticates.</summary>
    public Action<DatagramKey>? OtherKeyHeard { get; set; }

    /// <summary>Adds a key to those that received datagrams may use.</summary>
    public void Accept(DatagramKey key)
    {
        _keys.Add(key);
        Overhead = HeaderSize + _keys.Max(k => k.Overhead);
    }

    /// <summary>Sends with a key that was accepted before.</summary>
    public void SendWith(DatagramKey key)
    {
        if (_keys.Remove(key))
        {
            _keys.Insert(0, key);
        }
    }

    /// <summary>Removes a key, so that datagrams that use it are dropped.</summary>
    public void Forget(DatagramKey key)
    {
        if (_keys.Count > 1 && _keys.Remove(key))
        {
            key.Dispose();
            Overhead = HeaderSize + _keys.Max(k => k.Overhead);
        }
    }

    /// <summary>Wraps a message; returns the datagram's length.</summary>
    public int Protect(ReadOnlySpan<byte> message, Span<byte> to) => Protect(message, to, Version, ++_counter);

    /// <summary>
    /// Wraps a heartbeat that the heartbeat process may send later. Heartbeats must be sent in the order in which they
    /// were made.
    /// </summary>
    /// <param name="last">
    /// True for the final heartbeat, whose counter is above all others, whenever they are made. There is one for each
    /// key.
    /// </param>
    public int ProtectHeartbeat(ReadOnlySpan<byte> message, Span<byte> to, bool last = false) =>
        Protect(message, to, HeartbeatVersion, last ? ulong.MaxValue : HeartbeatBit | ++_heartbeats);

    private int Protect(ReadOnlySpan<byte> message, Span<byte> to, byte version, ulong counter)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(to, Magic);
        to[4] = version;
        to[5] = _keys[0].Protection;
        to[6] = 0;
        to[7] = 0;
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], _cluster);
        BinaryPrimitives.WriteUInt32LittleEndian(to[16..], _myId);
        BinaryPrimitives.WriteUInt64LittleEndian(to[20..], _myIncarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(to[28..], counter);
        return _keys[0].Protect(message, to, HeaderSize);
    }

    /// <summary>
    /// Unwraps a datagram. Returns why it is dropped, or null and the message's length in <paramref name="plain"/>.
    /// </summary>
    public string? Open(
        long now, ReadOnlySpan<byte> datagram, Span<byte> plain, out uint sender, out ulong incarnation, out int length)
    {
        sender = 0;
        incarnation = 0;
        length = 0;
        if (datagram.Length < HeaderSize || BinaryPrimitives.ReadUInt32LittleEndian(datagram) != Magic)
        {
            return "drop.not-ours";
        }

        if (datagram[4] is not (Version or HeartbeatVersion))
        {
            return "drop.version";
        }

        if (BinaryPrimitives.ReadUInt64LittleEndian(datagram[8..]) != _cluster)
        {
            return "drop.other-cluster";
        }

        DatagramKey? key = null;
        string drop = "drop.other-crypto";
        foreach (var candidate in _keys)
        {
            if (datagram[5] == candidate.Protection)
            {
                drop = datagram.Length < HeaderSize + candidate.MinOverhead
                    ? "drop.truncated" : "drop.authentication";
                key = drop == "drop.authentication" && candidate.IsAuthentic(datagram) ? candidate : null;
                if (key is not null)
                {
                    break;
                }
            }
        }

        if (key is null)
        {
            return drop;
        }

        if (!ReferenceEquals(key, Current))
        {
            OtherKeyHeard?.Invoke(key);
        }

        sender = BinaryPrimitives.ReadUInt32LittleEndian(datagram[16..]);
        incarnation = BinaryPrimitives.ReadUInt64LittleEndian(datagram[20..]);
        if (sender == 0 || incarnation == 0)
        {
            return "drop.sender-fields";
        }

        if (sender == _myId)
        {
            return incarnation == _myIncarnation ? "drop.own" : "drop.duplicate-node-id";
        }

        string? stale = Stale(now, sender, incarnation, BinaryPrimitives.ReadUInt64LittleEndian(datagram[28..]));
        if (stale is not null && stale != Superseded)
        {
            return stale;
        }

        if (key.TryOpen(datagram[HeaderSize..^key.TagSize], plain, out length))
        {
            return stale;
        }

        return "drop.decryption";
    }

    /// <summary>
    /// Called when a <see cref="Superseded"/> datagram has proved its sender alive by answering a recent probe of this
    /// node. Two daemons then have the same ID. Once that has lasted for deadAfter, both are refused until one of them
    /// has been silent for as long.
    /// </summary>
    public void OnProvenAlive(long now, uint sender)
    {
        if (_senders.TryGetValue(sender, out var known) && known.Replaced is not null)
        {
            known.Refused |= now - known.Since > _deadAfter;
        }
    }

    /// <summary>Frees the keys.</summary>
    public void Dispose() => _keys.ForEach(k => k.Dispose());

    /// <summary>
    /// Checks an authentic datagram for replay. Returns the drop reason, or null if it is fresh. A newer incarnation,
    /// which means a restart, replaces the known one at once. If the replaced one is still alive
    /// (<see cref="OnProvenAlive"/>), two daemons have the same ID, and both are refused until one of them has been
    /// silent for deadAfter.
    /// </summary>
    private string? Stale(long now, uint id, ulong incarnation, ulong counter)
    {
        _senders.TryGetValue(id, out var known);
        if (known?.Replaced is { } old && incarnation == old.Incarnation)
        {
            if (!old.Accept(counter))
            {
                return "drop.replay";
            }

            old.LastSeen = now;
            if (now - known.LastSeen < _deadAfter)
            {
                return known.Refused ? "drop.duplicate-node-id" : Superseded;
            }

            old.Replaced = null;
            _senders[id] = old;
            return null;
        }

        if (known is null || incarnation != known.Incarnation)
        {
            bool newer = known is null || incarnation > known.Incarnation || now - known.LastSeen >= _deadAfter;
            if (!newer || (known is null && _senders.Count >= MaxSenders))
            {
                return "drop.replay";
            }

            if (known is not null)
            {
                known.Replaced = null;
            }

            known = new Sender(incarnation, now, known);
            _senders[id] = known;
        }

        if (!known.Accept(counter))
        {
            return "drop.replay";
        }

        known.LastSeen = now;
        if (known is { Refused: true, Replaced: { } other } && now - other.LastSeen < _deadAfter)
        {
            return "drop.duplicate-node-id";
        }

        known.Refused = false;
        return null;
    }
}
