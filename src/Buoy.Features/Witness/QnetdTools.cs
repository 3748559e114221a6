using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Buoy.Control;
using Buoy.Linux;

namespace Buoy.Features.Witness;

/// <summary>
/// The Unix socket on which a witness serves corosync-qnetd-tool. Each request is one line, and the response is text.
/// </summary>
internal sealed class QnetdToolSocket : IDisposable
{
    private const int MaxBytes = 1024;
    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
    private readonly string _path;

    public QnetdToolSocket(EventLoop loop, string directory, Func<string, string> reply)
    {
        _path = PathIn(directory);
        File.Delete(_path);
        _socket.Bind(new UnixDomainSocketEndPoint(_path));
        _socket.Listen();
        _ = Serve(loop, reply);
    }

    /// <summary>Returns the socket's path in a witness's state directory.</summary>
    public static string PathIn(string directory) => Path.Combine(directory, "tool");

    /// <inheritdoc/>
    public void Dispose()
    {
        _socket.Dispose();
        File.Delete(_path);
    }

    private async Task Serve(EventLoop loop, Func<string, string> reply)
    {
        while (!_socket.SafeHandle.IsClosed)
        {
            try
            {
                using var client = await _socket.AcceptAsync();
                byte[] query = new byte[MaxBytes];
                int n = await client.ReceiveAsync(query);
                var response = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
                loop.Post(() => response.SetResult(reply(Encoding.UTF8.GetString(query, 0, n).TrimEnd('\n'))));
                _ = await client.SendAsync(Encoding.UTF8.GetBytes(await response.Task));
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The tool disconnected, no descriptor is free, or the witness is exiting.
                await Task.Delay(EventLoop.AcceptPauseMs);
            }
        }
    }
}

/// <summary>corosync-qnetd-tool and corosync-qdevice-tool, as subcommands of this program.</summary>
internal static class QnetdTools
{
    private const string ServerUsage = "usage: corosync-qnetd-tool [-hlsv] [-c cluster_name] [-p socket]";
    private const string DeviceUsage = "usage: corosync-qdevice-tool [-hsv]";

    /// <summary>Runs corosync-qnetd-tool, which queries the <c>buoy witness</c> on this machine.</summary>
    public static int Server(string[] args)
    {
        string flags = "", cluster = "", socket = QnetdToolSocket.PathIn(WitnessCommand.DefaultDirectory);
        for (int i = 0; i < args.Length; i++)
        {
            bool hasValue = i + 1 < args.Length;
            if (args[i] == "-c" && hasValue)
            {
                cluster = args[++i];
            }
            else if (args[i] == "-p" && hasValue)
            {
                socket = args[++i];
            }
            else if (args[i].Length > 1 && args[i][0] == '-' && args[i].Skip(1).All("hlsv".Contains))
            {
                flags += args[i][1..];
            }
            else
            {
                flags = "h";
                break;
            }
        }

        bool hasOneCommand = flags.Contains('l') ^ flags.Contains('s');
        if (flags.Contains('h') || !hasOneCommand)
        {
            Console.Error.WriteLine(ServerUsage);
            return flags == "h" && args is ["-h"] ? 0 : 2;
        }

        try
        {
            using var client = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            client.Connect(new UnixDomainSocketEndPoint(socket));
            string command = flags.Contains('l') ? "list" : "status";
            string detail = flags.Contains('v') ? "verbose" : "brief";
            client.Send(Encoding.UTF8.GetBytes($"{command} {detail} {cluster}"));
            using var reader = new StreamReader(new NetworkStream(client));
            Console.Write(reader.ReadToEnd());
            return 0;
        }
        catch (SocketException e)
        {
            Console.Error.WriteLine($"corosync-qnetd-tool: {socket}: {e.Message}: does buoy witness run here, and "
                + "serve corosync-qdevice?");
            return 1;
        }
    }

    /// <summary>Runs corosync-qdevice-tool, which queries the cluster daemon on this node.</summary>
    public static int Device(string[] args)
    {
        if (args.Length == 0 || !args.All(static a => a.Length > 1 && a[0] == '-' && a.Skip(1).All("sv".Contains))
            || !args.Any(static a => a.Contains('s')))
        {
            Console.Error.WriteLine(DeviceUsage);
            return args is ["-h"] ? 0 : 2;
        }

        using var client = ControlClient.TryConnect();
        MembershipReport? report = null;
        if (client is not null)
        {
            report = JsonSerializer.Deserialize(
                client.Call(ControlCommand.Membership).Output, ControlJson.Default.MembershipReport);
        }

        if (report?.Device is not { } device)
        {
            Console.Error.WriteLine("corosync-qdevice-tool: " + (report is null ? "no cluster daemon runs on this node"
                : "corosync.conf has no quorum device"));
            return 1;
        }

        Console.Write(args.Any(static a => a.Contains('v')) ? device.Long : device.Short);
        return 0;
    }
}
