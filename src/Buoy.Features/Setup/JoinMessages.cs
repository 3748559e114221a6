using System.Buffers.Binary;
using System.Text.Json.Serialization;

namespace Buoy.Features.Setup;

/// <summary>The request in which a new node describes itself.</summary>
/// <param name="Addresses">The addresses of all its interfaces.</param>
/// <param name="TakesVersions">Always true. An inviting node may send no versions of files without it.</param>
internal sealed record JoinRequest(string Node, string[]? Addresses = null, bool TakesVersions = false);

/// <summary>The response to a new node: its files, or why it is refused.</summary>
internal sealed record JoinResponse(string? Problem, byte[] CorosyncConf, byte[] Authkey, byte[] HaproxyCfg)
{
    /// <summary>The daemon's environment file, or null if there is none.</summary>
    public byte[]? Environment { get; init; }

    /// <summary>The balancer's environment file, if it sets any variable.</summary>
    public byte[]? BalancerVariables { get; init; }

    /// <summary>BIRD's configuration, where <c>buoy init --bgp</c> has written one.</summary>
    public string? BirdConf { get; init; }

    /// <summary>The units of <c>buoy init --service</c>.</summary>
    public string[]? Services { get; init; }

    /// <summary>For each balancer, the files that its configuration names.</summary>
    public List<byte[]>? Versions { get; init; }

    /// <summary>The files' modes by path.</summary>
    public Dictionary<string, UnixFileMode>? Modes { get; init; }

    /// <summary>The group of haproxy.cfg.</summary>
    public string? BalancerGroup { get; init; }
}

[JsonSerializable(typeof(JoinRequest))]
[JsonSerializable(typeof(JoinResponse))]
internal sealed partial class JoinJson : JsonSerializerContext;

/// <summary>The framing of the join protocol: four bytes of length, then the message.</summary>
internal static class JoinWire
{
    /// <summary>The number of random bytes that each side sends first.</summary>
    public const int SaltLength = 32;

    /// <summary>The port of <c>buoy invite</c>, beside those of the ring (5405 and up) and the address guard
    /// (5415).</summary>
    public const int Port = 5416;

    /// <summary>The size limit of the response, which carries the files. The other messages are small.</summary>
    public const int MaxResponseBytes = 256 << 20;

    public static void Send(Stream stream, byte[] message)
    {
        byte[] length = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(length, message.Length);
        stream.Write([.. length, .. message]);
        stream.Flush();
    }

    /// <summary>Throws <see cref="IOException"/> where the other side does not keep to the protocol.</summary>
    public static byte[] Receive(Stream stream, int longest = 1 << 20)
    {
        byte[] length = new byte[4];
        stream.ReadExactly(length);
        int n = BinaryPrimitives.ReadInt32BigEndian(length);
        if (n < 0 || n > longest)
        {
            throw new IOException("the peer does not use Buoy's join protocol");
        }

        byte[] message = new byte[n];
        stream.ReadExactly(message);
        return message;
    }
}
