using System.CommandLine;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Processes;
using Buoy.Linux.Sockets;

namespace Buoy.Features.Setup;

/// <summary>
/// <c>buoy join HOST CODE</c>: gets the cluster's files from a node that runs <c>buoy invite</c>, and starts the
/// service.
/// </summary>
internal static class JoinCommand
{
    private const int TimeoutMs = 20_000;

    /// <summary>The command exits with 0 if the node runs, and with 2 if it has started but not joined.</summary>
    public static Command Create()
    {
        var host = new Argument<string>("host") { Description = "a node that runs buoy init or buoy invite" };
        var code = new Argument<string?>("code")
        {
            Description = "the one-time code that it printed (asked for if left out)",
            DefaultValueFactory = static _ => null,
        };
        var force = new Option<bool>("--force") { Description = "replace files and resources of another cluster" };
        var root = new Command("join",
            "Makes this machine a node of an existing cluster: gets corosync.conf, the key, haproxy.cfg and its "
                + "files from one of the nodes, and starts the service.") { host, code, force };
        root.SetAction(p => Join(p.GetValue(host)!, p.GetValue(code), p.GetValue(force)));
        return root;
    }

    private static int Join(string host, string? typed, bool force)
    {
        if (ProcessControl.EffectiveUser != 0)
        {
            return Fail("only root can write /etc and start services");
        }

        if (!force && File.Exists(NodeFiles.Key) && ExistingCluster.Find().HasPeer(host))
        {
            Console.WriteLine($"this machine is already configured for a cluster with {host}; no file was changed");
            if (ExistingCluster.Find().IsAlone)
            {
                Console.Error.WriteLine("WARNING: it reaches no other node. If it was removed from that cluster, join "
                    + "again with --force");
            }

            return ClusterStart.Service("join") ? 0 : 1;
        }

        if (!force && File.Exists(NodeFiles.Key))
        {
            return Fail($"{NodeFiles.Key} exists: this machine belongs to a cluster (--force replaces its files)");
        }

        if (typed is null)
        {
            Console.Write("Code: ");
            typed = Console.ReadLine() ?? "";
        }

        if (JoinCode.Parse(typed) is not { } code)
        {
            return Fail("this is no code: expected the 20 letters and digits that buoy init or buoy invite printed");
        }

        List<byte[]> versions = [];
        byte[] formerKey = File.Exists(NodeFiles.Key) ? File.ReadAllBytes(NodeFiles.Key) : [];
        try
        {
            using var client = new TcpClient();
            if (!client.ConnectAsync(host, JoinWire.Port).Wait(TimeoutMs))
            {
                return Fail($"{host} does not respond on port {JoinWire.Port}");
            }

            client.SendTimeout = TimeoutMs;
            client.ReceiveTimeout = TimeoutMs;
            using var stream = client.GetStream();
            if (Exchange(stream, code, versions) is { } problem)
            {
                return Fail(problem);
            }
        }
        catch (AggregateException e) when (e.InnerException is SocketException s)
        {
            return Fail($"{host}, port {JoinWire.Port}: {s.Message}. Does buoy invite run there?");
        }
        catch (IOException e)
        {
            return Fail(
                $"{host} closed the connection ({e.Message}): is the code right? buoy invite prints a new one");
        }

        bool isNewCluster = !formerKey.AsSpan().SequenceEqual(File.ReadAllBytes(NodeFiles.Key));
        if (isNewCluster && FormerCluster.SetAside("join") is { } left)
        {
            return Fail(left);
        }

        versions.ForEach(Install);
        if (Control.ControlClient.Absence() is null)
        {
            Console.WriteLine("the cluster daemon still runs with the previous files; to join: systemctl restart buoy");
            return 0;
        }

        if (!ClusterStart.Service("join"))
        {
            return 1;
        }

        return Buoy.Features.Machine.MachineSetup.HasSystemd ? DailyTask.Run("join", AwaitMembership) : 0;
    }

    private static void AwaitMembership(DailyTask task)
    {
        task.HasBegun = true;
        const string Pending = "the other nodes; a firewall must let their UDP ports pass";
        DailyTask.Await(
            static () => ExistingCluster.Find().OtherMembers.Count > 0 ? null : Pending, TimeoutMs / 1000);
        task.AwaitIdle();
        task.Finish(settles: StatusQuery.Ask().FloatingIps.Count > 0);
    }

    private static void Install(byte[] version)
    {
        try
        {
            new JoinFiles(ThisProgram.StateDirectory)
                .Install(version, Path.GetDirectoryName(NodeFiles.Balancer)!, Console.WriteLine);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LinuxException)
        {
            Console.Error.WriteLine($"WARNING: the balancer's files are not complete: {e.Message}. Correct that, and "
                + "run buoy apply on another node");
        }
    }

    /// <summary>
    /// Runs the join protocol. Returns null once the files are written and the cluster knows this node, or else the
    /// error.
    /// </summary>
    /// <param name="versions">
    /// Receives the balancer's further files. They are written later, because writing thousands takes longer than the
    /// peer waits.
    /// </param>
    private static string? Exchange(Stream stream, JoinCode code, List<byte[]> versions)
    {
        byte[] theirs = JoinWire.Receive(stream);
        byte[] own = RandomNumberGenerator.GetBytes(JoinWire.SaltLength);
        byte[] salt = [.. theirs, .. own];
        var request = new JoinRequest(
            HostName.Full, [.. UdpInterfaces.List().Select(static i => $"{i.Address}")], TakesVersions: true);
        JoinWire.Send(stream, own);
        JoinWire.Send(stream, code.Encrypt("request", salt,
            JsonSerializer.SerializeToUtf8Bytes(request, JoinJson.Default.JoinRequest)));
        if (code.Open("answer", salt, JoinWire.Receive(stream, JoinWire.MaxResponseBytes)) is not { } text
            || JsonSerializer.Deserialize(text, JoinJson.Default.JoinResponse) is not { } reply)
        {
            return "the response was not authenticated with this code";
        }

        if (reply.Problem is { } problem)
        {
            return problem;
        }

        try
        {
            Store(reply);
            versions.AddRange(reply.Versions ?? []);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"cannot write the cluster's files: {e.Message}. The code is used up; buoy invite prints a new one";
        }

        JoinWire.Send(stream, code.Encrypt("ready", salt, []));
        if (code.Open("go", salt, JoinWire.Receive(stream)) is null)
        {
            return "the cluster did not take this node";
        }

        return null;
    }

    /// <summary>
    /// Writes the received files. The key comes last, because a machine that has it counts as a member, and a retry
    /// would need --force.
    /// </summary>
    private static void Store(JoinResponse reply)
    {
        void Write(string path, byte[] content, string? group = null) => NodeFiles.Write(
            path, content, reply.Modes?.GetValueOrDefault(path, NodeFiles.Public) ?? NodeFiles.Public, group);

        if (reply.HaproxyCfg.Length > 0)
        {
            if (File.Exists(NodeFiles.Balancer)
                && !File.ReadAllBytes(NodeFiles.Balancer).AsSpan().SequenceEqual(reply.HaproxyCfg))
            {
                File.Move(NodeFiles.Balancer, NodeFiles.Balancer + ".before-join", overwrite: true);
                Console.WriteLine($"kept the previous one as {NodeFiles.Balancer}.before-join");
            }

            Write(NodeFiles.Balancer, reply.HaproxyCfg, reply.BalancerGroup);
            Console.WriteLine($"wrote {NodeFiles.Balancer}");
        }

        if (reply.Environment is { Length: > 0 } environment && !File.Exists(NodeFiles.Environment))
        {
            Write(NodeFiles.Environment, environment);
            Console.WriteLine($"wrote {NodeFiles.Environment}");
        }

        // A machine's own values, such as its address, stay. A file that was not sent arrives as an empty one.
        if (reply.BalancerVariables is { Length: > 0 } variables && UnitVariables.OfBalancer().Count == 0)
        {
            Write(NodeFiles.BalancerVariables, variables);
            Console.WriteLine($"wrote {NodeFiles.BalancerVariables}");
        }

        if (reply.BirdConf is { } bird)
        {
            // Without BIRD the node joins all the same, and the status names the fault.
            _ = BirdFile.Install("join", bird);
        }

        if (reply.Services is [_, ..] services)
        {
            _ = ExternalService.Install("join", services);
        }

        Write(NodeFiles.Corosync, reply.CorosyncConf);
        NodeFiles.Write(NodeFiles.Key, reply.Authkey, NodeFiles.Secret);
        Console.WriteLine($"wrote {NodeFiles.Corosync} and {NodeFiles.Key}");
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy join: {message}");
        return 1;
    }
}
