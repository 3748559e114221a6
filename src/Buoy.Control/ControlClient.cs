using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text.Json;

namespace Buoy.Control;

/// <summary>The tools' side of the control socket: one blocking call at a time.</summary>
public sealed class ControlClient : IDisposable
{
    /// <summary>Largest message either side takes, in bytes: a CIB of thousands of resources fits.</summary>
    public const int MaxMessage = 64 << 20;

    private const string Denied = "Permission denied";

    private readonly Socket _socket;

    private ControlClient(Socket socket) => _socket = socket;

    /// <summary>Connects to the daemon of this node, or returns null where none answers.</summary>
    /// <param name="patience">
    /// The longest wait for a response. Zero waits forever, since some responses come only when the work is done.
    /// </param>
    public static ControlClient? TryConnect(string? path = null, TimeSpan patience = default)
    {
        var s = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            s.ReceiveTimeout = (int)patience.TotalMilliseconds;
            s.Connect(new UnixDomainSocketEndPoint(path ?? ControlPaths.Socket));
            return new ControlClient(s);
        }
        catch (SocketException e)
        {
            s.Dispose();
            bool mayBeReader = path is null && e.SocketErrorCode == SocketError.AccessDenied;
            return mayBeReader ? TryConnect(ControlPaths.ReadSocket, patience) : null;
        }
    }

    /// <summary>
    /// The client names under which <c>buoy move</c> and <c>buoy drill</c> change the CIB. The failover history
    /// recognizes their moves by these names.
    /// </summary>
    public const string Move = "buoy-move", Drill = "buoy-drill";

    /// <summary>Whether this user has no permission to connect to the daemon.</summary>
    public static bool IsDenied(string? path = null) => Knock(path ?? ControlPaths.Socket) == SocketError.AccessDenied;

    /// <summary>Why a connection has failed, in the words of strerror(3).</summary>
    public static string ConnectError() => IsDenied() ? Denied : "Connection refused";

    /// <summary>Returns one line that says why no daemon answers and what to do, or null if one does answer.</summary>
    public static string? Absence(string? path = null)
    {
        path ??= ControlPaths.Socket;
        return Knock(path) switch
        {
            SocketError.Success => null,
            SocketError.AccessDenied => $"{Denied} for {path}: run this as root or as a member of the group haclient",
            _ when ControlPaths.IsPod => "The cluster daemon does not run on this node; the pod's log says why",
            _ => "The cluster daemon does not run on this node; to start it: systemctl start buoy",
        };
    }

    private static SocketError Knock(string path)
    {
        using var s = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            s.Connect(new UnixDomainSocketEndPoint(path));
            return SocketError.Success;
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode;
        }
    }

    /// <summary>
    /// Sends a request and waits for its response. The status is <see cref="ControlStatus.NotConnected"/> if the
    /// connection to the daemon is lost.
    /// </summary>
    public ControlResponse Call(ControlRequest request)
    {
        try
        {
            byte[] body = JsonSerializer.SerializeToUtf8Bytes(request, ControlJson.Default.ControlRequest);
            byte[] head = new byte[4];
            BinaryPrimitives.WriteInt32BigEndian(head, body.Length);
            SendAll(head);
            SendAll(body);
            ReceiveAll(head);
            int length = BinaryPrimitives.ReadInt32BigEndian(head);
            if (length is < 0 or > MaxMessage)
            {
                return new ControlResponse(ControlStatus.Error, "",
                    $"the daemon's response has an impossible length of {length}");
            }

            byte[] reply = new byte[length];
            ReceiveAll(reply);
            return JsonSerializer.Deserialize(reply, ControlJson.Default.ControlResponse)
                ?? new ControlResponse(ControlStatus.Error, "", "the daemon's response is empty");
        }
        catch (SocketException e)
        {
            return new ControlResponse(ControlStatus.NotConnected, "", $"not connected to the cluster: {e.Message}");
        }
    }

    /// <summary>Shorthand for <see cref="Call(ControlRequest)"/> with named arguments.</summary>
    public ControlResponse Call(string command, string? body = null, params (string Name, string Value)[] arguments) =>
        Call(new ControlRequest(command, arguments.ToDictionary(a => a.Name, a => a.Value), body));

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private void SendAll(ReadOnlySpan<byte> data)
    {
        while (!data.IsEmpty)
        {
            data = data[_socket.Send(data)..];
        }
    }

    private void ReceiveAll(Span<byte> data)
    {
        while (!data.IsEmpty)
        {
            int n = _socket.Receive(data);
            if (n == 0)
            {
                throw new SocketException((int)SocketError.ConnectionReset);
            }

            data = data[n..];
        }
    }
}
