using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Buoy.Features.Setup;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux.Files;

namespace Buoy.Features.Witness;

/// <summary>
/// Adds a cluster to a witness. A node sends the cluster's key and name, encrypted and authenticated with a one-time
/// code. The witness responds only to a valid request.
/// <code>
/// "BUOYW" version:1 kind:1 zero:1 | salt:32 | encrypted: key:32 name       the node's request
/// "BUOYW" version:1 kind:1 zero:1 | salt:32 | encrypted: nothing           the witness's response
/// </code>
/// </summary>
internal sealed class WitnessEnrolment(string directory)
{
    /// <summary>How long a code is valid.</summary>
    public const int GoodForMinutes = 10;

    private const int HeaderBytes = 8, SaltBytes = 32, Tries = 5, WaitMs = 1000, MaxName = 255;
    private const byte Version = 1, Request = 3, Response = 4;
    private const string FileName = "code", FromNode = "witness add", FromWitness = "witness added";

    /// <summary>
    /// The last valid request and its response, which is sent again if the node repeats the request after a loss.
    /// </summary>
    private (byte[] Request, byte[] Response)? _last;

    private static ReadOnlySpan<byte> Magic => "BUOYW"u8;

    /// <summary>
    /// Stores the code that the witness with this state directory will accept. It replaces any earlier code.
    /// </summary>
    public static void Expect(string directory, JoinCode code)
    {
        AtomicFile.Write(Path.Combine(directory, FileName), $"{code}\n", AtomicFile.OwnerOnly);
    }

    /// <summary>Whether a datagram is a node's request.</summary>
    public static bool IsRequest(ReadOnlySpan<byte> datagram) => IsOfKind(datagram, Request);

    /// <summary>
    /// Handles a request on the witness. Returns the cluster (null for a repeated request) and the response, or null if
    /// the request is invalid.
    /// </summary>
    public (StoredCluster? Cluster, byte[] Response)? Take(byte[] request)
    {
        if (_last is { } last && last.Request.AsSpan().SequenceEqual(request))
        {
            return (null, last.Response);
        }

        string path = Path.Combine(directory, FileName);
        if (!File.Exists(path)
            || DateTime.UtcNow - File.GetLastWriteTimeUtc(path) > TimeSpan.FromMinutes(GoodForMinutes)
            || JoinCode.Parse(File.ReadAllText(path)) is not { } code)
        {
            return null;
        }

        byte[] salt = request[HeaderBytes..(HeaderBytes + SaltBytes)];
        if (code.Open(
            FromNode, salt, request[(HeaderBytes + SaltBytes)..]) is not { Length: > WitnessCodec.KeyBytes } text)
        {
            return null;
        }

        File.Delete(path);
        byte[] reply = [.. Header(Response), .. salt, .. code.Encrypt(FromWitness, salt, [])];
        _last = (request, reply);
        return (new StoredCluster(Encoding.UTF8.GetString(text.AsSpan(WitnessCodec.KeyBytes)).ReplaceLineEndings(" "),
            text[..WitnessCodec.KeyBytes], WitnessRecord.Nobody), reply);
    }

    /// <summary>
    /// Sends the cluster's key from a node to the witness. Returns an error message, or null on success.
    /// </summary>
    public static string? Ask(string witness, string typed, string name, byte[] key)
    {
        if (!WitnessAddress.TryParse(witness, out string host, out ushort port))
        {
            return $"'{witness}' is not an address: expected NAME, ADDRESS or one of them with :PORT";
        }

        if (JoinCode.Parse(typed) is not { } code)
        {
            return $"'{typed}' is not a code: expected the 20 letters and digits that buoy witness printed";
        }

        byte[] salt = RandomNumberGenerator.GetBytes(SaltBytes), text = Encoding.UTF8.GetBytes(name);
        byte[] request = [.. Header(Request), .. salt,
            .. code.Encrypt(FromNode, salt, [.. key, .. text.Take(MaxName)])];
        try
        {
            var address = Linux.HostAddresses.Resolve(host)[0];
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.ReceiveTimeout = WaitMs;
            socket.Connect(address, port);
            byte[] reply = new byte[request.Length];
            for (int i = 0; i < Tries; i++)
            {
                socket.Send(request);
                if (Receive(socket, reply) is { } n && IsOfKind(reply.AsSpan(0, n), Response)
                    && reply.AsSpan(HeaderBytes, SaltBytes).SequenceEqual(salt)
                    && code.Open(FromWitness, salt, reply[(HeaderBytes + SaltBytes)..n]) is not null)
                {
                    return null;
                }
            }

            return $"no response from {host} on UDP port {port}. Check that buoy witness runs there, that no firewall "
                + $"blocks the port, and that the code is its newest one. buoy witness prints a new code";
        }
        catch (SocketException e)
        {
            return $"{host}, UDP port {port}: {e.Message}. Does buoy witness run there?";
        }
    }

    private static int? Receive(Socket socket, byte[] into)
    {
        try
        {
            return socket.Receive(into);
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.TimedOut or SocketError.WouldBlock)
        {
            return null;
        }
    }

    private static byte[] Header(byte kind) => [.. Magic, Version, kind, 0];

    private static bool IsOfKind(ReadOnlySpan<byte> datagram, byte kind) =>
        datagram.Length > HeaderBytes + SaltBytes && datagram.StartsWith(Magic) && datagram[5] == Version
        && datagram[6] == kind;
}
