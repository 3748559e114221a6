using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Buoy.Network.Guard;

namespace Buoy.Network.Floating;

/// <summary>What a node does with a floating IP.</summary>
public enum AddressRole : byte
{
    Passive,

    /// <summary>The node asks the active node to release the address.</summary>
    Requesting,

    /// <summary>The node probes the segment for another owner of the address.</summary>
    Taking,
    Active,
}

/// <summary>
/// The status of one floating IP that a node sends to the others. It is complete each time, so a lost, late or repeated
/// status needs no special handling.
/// </summary>
public readonly record struct AddressStatus
{
    /// <summary>Size on the wire.</summary>
    public const int Bytes = 28;

    public AddressRole Role { get; init; }

    /// <summary>Whether the node's kernel answers ARP for the address at this moment.</summary>
    public bool AnswersArp { get; init; }

    /// <summary>The cluster has started the resource on this node.</summary>
    public bool IsStarted { get; init; }

    /// <summary>The cluster has stopped the resource on this node and starts it nowhere else.</summary>
    public bool IsStopped { get; init; }

    /// <summary>Whether the node still serves connections from before another node took over.</summary>
    public bool Drains { get; init; }

    /// <summary>Whether the node is in contact with the active node. Reported only if there is a third node.</summary>
    public bool ReachesActive { get; init; }

    /// <summary>
    /// Whether the node has claimed the address, but the router or the provider does not know that yet.
    /// </summary>
    public bool IsUnannounced { get; init; }

    /// <summary>
    /// A number that grows with each takeover. Of two active nodes, the one with the higher epoch stays active.
    /// </summary>
    public ulong Epoch { get; init; }

    /// <summary>What speaks for this node if another one owns the address too.</summary>
    public Standing Standing { get; init; }

    public MacAddress Mac { get; init; }

    /// <summary>The number of the node's last request for the address.</summary>
    public uint Request { get; init; }

    /// <summary>The other node and its request, for which this node has released the address.</summary>
    public (uint Node, uint Request) Released { get; init; }

    /// <summary>Returns the 32-bit hash by which heartbeats identify a resource.</summary>
    public static uint NameOf(string resource) =>
        BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(resource)));

    public static AddressStatus Read(ReadOnlySpan<byte> b) => new()
    {
        Role = (AddressRole)(b[0] & 3),
        Standing = (Standing)((b[0] >> 2) & 7),
        AnswersArp = (b[1] & 1) != 0,
        IsStarted = (b[1] & 2) != 0,
        IsStopped = (b[1] & 4) != 0,
        Drains = (b[1] & 8) != 0,
        ReachesActive = (b[1] & 16) != 0,
        IsUnannounced = (b[1] & 32) != 0,
        Mac = MacAddress.From(b.Slice(2, MacAddress.Bytes)),
        Epoch = BinaryPrimitives.ReadUInt64BigEndian(b[8..]),
        Request = BinaryPrimitives.ReadUInt32BigEndian(b[16..]),
        Released = (BinaryPrimitives.ReadUInt32BigEndian(b[20..]), BinaryPrimitives.ReadUInt32BigEndian(b[24..])),
    };

    public void Write(Span<byte> b)
    {
        BinaryPrimitives.WriteUInt64BigEndian(b, Mac.Value);
        b[0] = (byte)((int)Role | ((int)Standing << 2));
        int flags = AnswersArp ? 1 : 0;
        flags |= IsStarted ? 2 : 0;
        flags |= IsStopped ? 4 : 0;
        flags |= Drains ? 8 : 0;
        flags |= ReachesActive ? 16 : 0;
        flags |= IsUnannounced ? 32 : 0;
        b[1] = (byte)flags;
        BinaryPrimitives.WriteUInt64BigEndian(b[8..], Epoch);
        BinaryPrimitives.WriteUInt32BigEndian(b[16..], Request);
        BinaryPrimitives.WriteUInt32BigEndian(b[20..], Released.Node);
        BinaryPrimitives.WriteUInt32BigEndian(b[24..], Released.Request);
    }
}

/// <summary>
/// The part of a node's status that is too long for a heartbeat. It is sent with the status through the ring.
/// </summary>
public sealed record AddressDetails
{
    public static readonly AddressDetails None = new();

    /// <summary>How much longer the node serves an address that has moved, or 0 if it does not serve one.</summary>
    public long LeftMs { get; init; }

    public int Connections { get; init; }

    /// <summary>The ports that the node's successor must have open.</summary>
    public IReadOnlyCollection<ushort> Ports { get; init; } = [];

    /// <summary>A sample of the node's connections: one each for a few clients.</summary>
    public IReadOnlyList<FlowKey> Clients { get; init; } = [];

    /// <summary>How fast this node could take over.</summary>
    public TakeoverEstimate Outlook { get; init; }

    /// <summary>
    /// A few other hosts on the segment. A node without its own address on the segment cannot find any by itself.
    /// </summary>
    public IReadOnlyList<IPAddress> Neighbours { get; init; } = [];
}

/// <summary>How soon a standby would take over from an active node that dies.</summary>
/// <param name="Ms">The time until the takeover, or 0 if the node is not a standby.</param>
/// <param name="Obstacle">Why the takeover cannot be sooner, or null if nothing delays it.</param>
public readonly record struct TakeoverEstimate(int Ms, string? Obstacle);

/// <summary>A status with its details, as a message of the ring. Bytes after the known ones are ignored.</summary>
public sealed record StatusMessage(string Resource, ulong Number, AddressStatus Status, AddressDetails Details)
{
    public byte[] Write()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes);
        Span<byte> status = stackalloc byte[AddressStatus.Bytes];
        Status.Write(status);
        w.Write(status);
        w.Write(Number);
        w.Write(Resource);
        w.Write(Details.LeftMs);
        w.Write(Details.Connections);
        w.Write(Details.Outlook.Ms);
        w.Write(Details.Outlook.Obstacle ?? "");
        w.Write((ushort)Details.Ports.Count);
        foreach (ushort port in Details.Ports)
        {
            w.Write(port);
        }

        w.Write((byte)Details.Clients.Count);
        foreach (var client in Details.Clients)
        {
            w.Write(client.ToBytes(v4: false));
        }

        w.Write(string.Join(' ', Details.Neighbours));
        return bytes.ToArray();
    }

    /// <summary>Parses a message. Returns null if it is malformed.</summary>
    public static StatusMessage? Read(ReadOnlySpan<byte> message)
    {
        using var r = new BinaryReader(new MemoryStream(message.ToArray()));
        try
        {
            var status = AddressStatus.Read(Next(AddressStatus.Bytes));
            ulong number = r.ReadUInt64();
            return new StatusMessage(r.ReadString(), number, status, new AddressDetails
            {
                LeftMs = r.ReadInt64(),
                Connections = r.ReadInt32(),
                Outlook = new(r.ReadInt32(), r.ReadString() is { Length: > 0 } obstacle ? obstacle : null),
                Ports = [.. Enumerable.Range(0, r.ReadUInt16()).Select(_ => r.ReadUInt16())],
                Clients = [.. Enumerable.Range(0, r.ReadByte()).Select(_ => FlowKey.Read(Next(FlowKey.Bytes(false))))],
                Neighbours =
                    [.. r.ReadString().Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPAddress.Parse)],
            });
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            return null;
        }

        byte[] Next(int count)
        {
            byte[] b = r.ReadBytes(count);
            if (b.Length == count)
            {
                return b;
            }

            throw new EndOfStreamException();
        }
    }
}
