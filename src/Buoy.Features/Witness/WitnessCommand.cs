using System.CommandLine;
using Buoy.Features.Setup;
using Buoy.Features.Witness.Protocol;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Witness;

/// <summary>
/// <c>buoy witness</c> runs on a third machine and decides which of two nodes keeps serving when they lose contact. One
/// process serves any number of clusters.
/// </summary>
internal static class WitnessCommand
{
    /// <summary>The default directory for the clusters' state.</summary>
    public static readonly string DefaultDirectory = Path.Combine(
        Environment.GetEnvironmentVariable("BUOY_STATE") is { Length: > 0 } state ? state : "/var/lib/buoy", "witness");

    /// <summary>
    /// Creates the command. Its exit code is 0 after an orderly shutdown, or when a witness that already runs here will
    /// accept the new code.
    /// </summary>
    public static Command Create()
    {
        var port = new Option<ushort>("--port")
        {
            Description = "UDP port to listen on",
            DefaultValueFactory = static _ => WitnessCodec.Port,
            HelpName = "PORT",
        };
        var directory = new Option<string>("--state")
        {
            Description = "directory for the witness's state, one file per cluster",
            DefaultValueFactory = static _ => DefaultDirectory,
            HelpName = "DIR",
        };
        var keys = new Option<string?>("--key")
        {
            Description = "file with the lines that crm cluster witness key printed: these clusters need no code",
            HelpName = "FILE",
        };
        var noCode = new Option<bool>("--no-code") { Description = "print no code for another cluster" };
        var plain = new Option<bool>("--plain")
        {
            Description = "also serve corosync-qdevice of real Corosync clusters (TCP), without TLS: their requests "
                + "are not authenticated",
        };
        var certificates = new Option<bool>("--certificates")
        {
            Description = "create certificates for corosync-qdevice and exit; it is then served with TLS",
        };
        var sign = new Option<string?>("--sign")
        {
            Description = "sign the request that corosync-qdevice-net-certutil -r wrote, and exit", HelpName = "FILE",
        };
        var cluster = new Option<string>("--cluster")
        {
            Description = "with --sign: the cluster that made the request",
            HelpName = "NAME",
            DefaultValueFactory = static _ => "",
        };
        var root = new Command("witness",
            "Prevents split brain: decides which of two nodes serves in a network partition. Prints the command that "
                + "adds this witness to a cluster, with a one-time code that is valid for ten minutes. If a witness "
                + "already runs on this machine, that one accepts the code.") 
        {
            port, directory, keys, noCode, plain, certificates, sign, cluster,
        };
        root.SetAction(p =>
        {
            if (p.GetValue(certificates) || p.GetValue(sign) is not null)
            {
                return Certify(p.GetValue(directory)!, p.GetValue(sign), p.GetValue(cluster)!);
            }

            return Run(
                p.GetValue(port), p.GetValue(directory)!, p.GetValue(keys), !p.GetValue(noCode), p.GetValue(plain));
        });
        return root;
    }

    private static int Certify(string directory, string? request, string cluster)
    {
        try
        {
            Directory.CreateDirectory(directory);
            if (request is null)
            {
                Console.WriteLine(QnetdCertificates.Make(directory));
                return 0;
            }

            if (cluster.Length == 0)
            {
                return Fail("--sign needs --cluster NAME: cluster_name of corosync.conf");
            }

            Console.WriteLine(QnetdCertificates.SignFor(directory, cluster, request));
            return 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException
            or System.Security.Cryptography.CryptographicException)
        {
            return Fail(e.Message);
        }
    }

    private static int Run(ushort port, string directory, string? keys, bool printsCode, bool plain)
    {
        try
        {
            using var store = WitnessStore.Open(directory);
            if (keys is not null)
            {
                store?.Learn(keys, InputFile.ReadLines(keys));
            }

            // The port is open before the code is printed: a script uses it at once.
            using var server = store is null ? null : new WitnessServer(port, store, plain);
            if (printsCode)
            {
                var code = JoinCode.Create();
                WitnessEnrolment.Expect(directory, code);
                string host = NodeAddress.Choose(UdpInterfaces.List(), null)?.ToString() ?? HostName.Full;
                string at = host;
                if (port != WitnessCodec.Port)
                {
                    at = host.Contains(':') ? $"[{host}]:{port}" : $"{host}:{port}";
                }

                Console.WriteLine($"On a node of the cluster, within {WitnessEnrolment.GoodForMinutes} minutes:\n\n"
                    + $"  crm cluster witness add {at} {code}\n");
            }

            if (server is null)
            {
                if (!printsCode || keys is not null)
                {
                    return Fail($"cannot lock {directory}: a witness already runs on this machine");
                }

                Console.WriteLine("The witness that runs here takes it.");
                return 0;
            }

            Threads.Reserve(static line => Console.Error.WriteLine($"buoy witness: {line}"));
            _ = SystemdNotifier.Send("READY=1\n");
            server.Run();
            return 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException
            or System.Net.Sockets.SocketException)
        {
            return Fail(e.Message);
        }
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy witness: {message}");
        return 1;
    }
}
