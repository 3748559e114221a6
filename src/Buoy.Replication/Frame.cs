using System.Text;

namespace Buoy.Replication;

/// <summary>What a <see cref="Frame"/> is. Released values never change; unknown ones are skipped.</summary>
public enum FrameKind : byte
{
    /// <summary>An entry of a <see cref="Journal"/>.</summary>
    Entry = 1,

    /// <summary>An event for the current receivers. It is not stored.</summary>
    Event = 2,

    /// <summary>Asks for <see cref="Synced"/> with the same stamp, once everything before it has arrived.</summary>
    Sync = 3,

    Synced = 4,

    /// <summary>
    /// A daemon takes part in this view. If a balancer sends it, the key holds the balancer's source addresses.
    /// </summary>
    Hello = 5,

    /// <summary>A daemon has sent all its entries.</summary>
    Complete = 6,

    /// <summary>To a balancer: its node is active (stamp 1), or is not. The body has its roles.</summary>
    Role = 7,

    /// <summary>From a balancer: <see cref="CheckOutcome"/>s, and whether it is out of descriptors (stamp 1).</summary>
    Checks = 8,

    /// <summary>From a balancer: <see cref="PartDigest"/>s. The stamp is a <see cref="DigestScope"/>.</summary>
    Digests = 9,

    /// <summary>
    /// To a balancer: another balancer differs in the part that the key names. The stamp is that balancer's digest.
    /// </summary>
    Repair = 10,

    /// <summary>From a balancer: it still has runtime changes that a reload on another node has dropped.</summary>
    Outdated = 11,

    /// <summary>From a balancer: <see cref="QuicChange"/>s. The first frame has all its connections.</summary>
    QuicClients = 12,

    /// <summary>To a balancer: close the QUIC connections of the key's address. Stamp 1: only idle ones.</summary>
    QuicClose = 13,

    /// <summary>From a balancer with QUIC binds: the key says why one does not listen, or is empty.</summary>
    QuicBinds = 14,

    /// <summary>From a balancer: a <see cref="TrafficFrame"/>.</summary>
    Traffic = 20,

    /// <summary>From a balancer: its <see cref="Replication.Inventory"/>.</summary>
    Inventory = 21,

    /// <summary>To a balancer: the <see cref="ProbeFlows"/>.</summary>
    Probes = 22,

    /// <summary>From a balancer: what its clients have got since its last such frame.</summary>
    Counts = 23,

    /// <summary>To a balancer: another process has replaced it, so it may send only its counts from now on.</summary>
    Replaced = 24,

    /// <summary>From a balancer that was replaced: a <see cref="TrafficFrame"/> with its last clients.</summary>
    LastTraffic = 25,

    /// <summary>To a balancer: a <see cref="ServerStateOverride"/>.</summary>
    Held = 30,

    /// <summary>To a balancer: an entry of <see cref="ClientHolds"/>. The stamp numbers these frames.</summary>
    Hold = 31,

    /// <summary>From a balancer: its shards obey each <see cref="Hold"/> up to the one with this stamp.</summary>
    HoldsObeyed = 32,

    /// <summary>To a balancer: another process is about to replace it, and needs <see cref="FailedServers"/>.</summary>
    FailedServersRequest = 40,

    /// <summary>From a balancer to its successor: the servers that its checks have taken out.</summary>
    FailedServers = 41,
}

/// <summary>The unit of replication, between a balancer and its daemon and between daemons.</summary>
/// <param name="Key">Parts that each end in <see cref="Journal.Separator"/>.</param>
/// <param name="Stamp">For a journal entry, nanoseconds since 1970. No two entries have the same stamp.</param>
public sealed record Frame(FrameKind Kind, string Key = "", long Stamp = 0, ReadOnlyMemory<byte> Body = default)
{
    /// <summary>The largest frame, in bytes.</summary>
    public const int MaxLength = 80 << 20;

    private const int SecretBit = 1, LocalBit = 2;

    /// <summary>
    /// The journal that the frame belongs to: the name of a balancer resource, or empty for the cluster's.
    /// </summary>
    public string Scope { get; init; } = "";

    /// <summary>
    /// An entry replaces only keys that sort before this one. If it is empty, the entry replaces all keys that begin
    /// with its own. A snapshot has its <see cref="VersionVector"/> here.
    /// </summary>
    public string Until { get; init; } = "";

    /// <summary>Whether the frame holds a private key, and so is sent only through an encrypted ring.</summary>
    public bool IsSecret { get; init; }

    /// <summary>
    /// Whether the frame reaches only the daemon and later balancer processes of its own node, and no other node.
    /// </summary>
    public bool IsLocal { get; init; }

    /// <summary>The approximate size of the frame in memory, in bytes.</summary>
    public int Size => Body.Length + (2 * Key.Length) + 128;

    /// <summary>
    /// Returns the bytes that precede <see cref="Body"/> on the wire. They begin with the length of the rest.
    /// </summary>
    public byte[] Header()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes, Encoding.UTF8);
        w.Write(0);
        w.Write((byte)Kind);
        int bits = IsSecret ? SecretBit : 0;
        bits |= IsLocal ? LocalBit : 0;
        w.Write((byte)bits);
        w.Write(Stamp);
        w.Write(Scope);
        w.Write(Key);
        w.Write(Until);
        bytes.Position = 0;
        w.Write((int)bytes.Length - sizeof(int) + Body.Length);
        return bytes.ToArray();
    }

    /// <summary>Parses the bytes that follow a frame's length. Returns null if they are malformed.</summary>
    internal static Frame? Read(byte[] bytes)
    {
        using var r = new BinaryReader(new MemoryStream(bytes), Encoding.UTF8);
        try
        {
            var kind = (FrameKind)r.ReadByte();
            byte bits = r.ReadByte();
            long stamp = r.ReadInt64();
            string scope = r.ReadString();
            string key = r.ReadString();
            string until = r.ReadString();
            return new Frame(kind, key, stamp, bytes.AsMemory((int)r.BaseStream.Position))
            {
                Scope = scope, Until = until, IsSecret = (bits & SecretBit) != 0, IsLocal = (bits & LocalBit) != 0,
            };
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            return null;
        }
    }
}
