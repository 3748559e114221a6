using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Linux.Files;
using Buoy.Linux.Sockets;
using Buoy.Membership.Configuration;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Setup;

/// <summary>
/// <c>buoy invite</c>: prints a one-time code, and gives the node that knows it the cluster's files.
/// </summary>
internal static class InviteCommand
{
    private const int IoTimeoutMs = 10_000, PartnerPolls = 20, PartnerPollMs = 250;

    /// <summary>The command exits with 0 if a node joined, and with 1 if none did in time.</summary>
    public static Command Create()
    {
        var wait = new Option<int>("--wait")
        {
            Description = "for how long the code is good", DefaultValueFactory = static _ => 600, HelpName = "SECONDS",
        };
        var root = new Command("invite",
            "Prints the command with which a node joins, and waits for it. The node gets corosync.conf, the key, "
                + "haproxy.cfg and the files that it names, encrypted with the code.") { wait };
        root.SetAction(p => Invite(TimeSpan.FromSeconds(p.GetValue(wait))));
        return root;
    }

    private static int Invite(TimeSpan wait)
    {
        foreach (string file in (string[])[NodeFiles.Corosync, NodeFiles.Key])
        {
            try
            {
                InputFile.Open(file).Dispose();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return Fail(e switch
                {
                    FileNotFoundException or DirectoryNotFoundException =>
                        $"{file}: no such file; buoy init makes a first node",
                    UnauthorizedAccessException => $"{file}: permission denied; run this as root",
                    _ => e.Message,
                });
            }
        }

        var code = JoinCode.Create();
        using var listener = TcpListener.Create(JoinWire.Port);
        try
        {
            listener.Start();
        }
        catch (SocketException e)
        {
            return Fail($"port {JoinWire.Port}: {e.Message}");
        }

        string host = OwnAddress() ?? HostName.Full;
        Console.WriteLine($"On the new node, with buoy installed, run within {wait.TotalMinutes:0} minutes:\n\n"
            + $"  buoy join {host} {code}\n");
        using var end = new CancellationTokenSource(wait);
        try
        {
            while (true)
            {
                using var client = listener.AcceptTcpClientAsync(end.Token).AsTask().GetAwaiter().GetResult();
                if (Serve(client, code, end.Token, out bool isSpent) is { } joined)
                {
                    Scale.ScaleCommand.Welcome(joined);
                    Console.WriteLine($"{joined} joined");
                    return 0;
                }

                if (isSpent)
                {
                    return Fail("that machine got the cluster's key but did not finish joining, and the code is used "
                        + "up; buoy invite prints a new one");
                }
            }
        }
        catch (OperationCanceledException)
        {
            return Fail("no node joined in time; buoy invite prints a new code");
        }
    }

    /// <summary>
    /// Returns this node's address from corosync.conf's node list, or else one of its interfaces. Returns null if it
    /// has only loopback.
    /// </summary>
    private static string? OwnAddress()
    {
        var own = UdpInterfaces.List();
        return CorosyncConfig.Load(NodeFiles.Corosync).Nodes.Select(n => n.Addresses[0])
            .FirstOrDefault(a => UdpAddress.Parse(a) is { } ip && own.Any(i => i.Address.IsSame(ip)))
            ?? NodeAddress.Choose(own, null)?.ToString();
    }

    /// <summary>
    /// Runs the join protocol on one connection. Returns the new node's name, or null if the code was wrong or the join
    /// failed.
    /// </summary>
    /// <param name="isSpent">Whether the cluster's key was sent, so that the code must not be accepted again.</param>
    private static string? Serve(TcpClient client, JoinCode code, CancellationToken expiry, out bool isSpent)
    {
        isSpent = false;
        var from = ((IPEndPoint)client.Client.RemoteEndPoint!).Address;
        string address = (from.IsIPv4MappedToIPv6 ? from.MapToIPv4() : from).ToString();
        try
        {
            client.SendTimeout = IoTimeoutMs;
            client.ReceiveTimeout = IoTimeoutMs;
            using var stream = client.GetStream();
            byte[] own = RandomNumberGenerator.GetBytes(JoinWire.SaltLength);
            JoinWire.Send(stream, own);
            byte[] salt = [.. own, .. JoinWire.Receive(stream)];
            if (code.Open("request", salt, JoinWire.Receive(stream)) is not { } text
                || JsonSerializer.Deserialize(text, JoinJson.Default.JoinRequest) is not { Node.Length: > 0 } request)
            {
                Console.Error.WriteLine($"buoy invite: {address} tried a wrong code");
                return null;
            }

            expiry.ThrowIfCancellationRequested();
            string before = File.ReadAllText(NodeFiles.Corosync);
            string after = StarterFiles.WithNode(before, request.Node, address);
            string? problem = Objection(request, before, after);

            // The files of the user's own service are not the cluster's to replace.
            string[] services = ExternalService.Units;
            var reply = new JoinResponse(problem, Encoding.UTF8.GetBytes(after), File.ReadAllBytes(NodeFiles.Key),
                services is [] && File.Exists(NodeFiles.Balancer) ? File.ReadAllBytes(NodeFiles.Balancer) : [])
            {
                Environment = File.Exists(NodeFiles.Environment) ? File.ReadAllBytes(NodeFiles.Environment) : null,
                Services = services,
                Versions = problem is null ? PackBalancerFiles(request) : null,
                BalancerVariables = services is [] ? ReadBalancerVariables() : null,
                BirdConf = BirdFile.For(IPAddress.Parse(address)),
                Modes = ((string[])[NodeFiles.Corosync, NodeFiles.Balancer, NodeFiles.Environment])
                    .Append(NodeFiles.BalancerVariables)
                    .Where(File.Exists).ToDictionary(static path => path, NodeFiles.ModeOf),
                BalancerGroup = File.Exists(NodeFiles.Balancer) ? FilePermissions.Of(NodeFiles.Balancer).Group : null,
            };
            isSpent = problem is null;
            JoinWire.Send(stream, code.Encrypt("answer", salt,
                JsonSerializer.SerializeToUtf8Bytes(problem is null ? reply : new JoinResponse(problem, [], [], []),
                    JoinJson.Default.JoinResponse)));
            if (problem is not null)
            {
                Console.Error.WriteLine($"buoy invite: {address} was refused: {problem}");
                return null;
            }

            // The node is added to the cluster only after it has confirmed that its files are written.
            if (code.Open("ready", salt, JoinWire.Receive(stream)) is null)
            {
                return null;
            }

            Adopt(before, after);
            JoinWire.Send(stream, code.Encrypt("go", salt, []));
            return request.Node;
        }
        catch (Exception e) when (e is IOException or SocketException or JsonException)
        {
            Console.Error.WriteLine($"buoy invite: {address}: {e.Message}");
            return null;
        }
    }

    /// <summary>Returns why the node cannot join, given corosync.conf without and with it, or null if it can.</summary>
    private static string? Objection(JoinRequest request, string before, string after)
    {
        if (request.Node == HostName.Full)
        {
            return $"both nodes are called {request.Node}: rename one (hostnamectl set-hostname NAME)";
        }

        if (after == before)
        {
            return OtherAddress(before, request);
        }

        return Invalid(after, request.Node) ?? ThirdVote();
    }

    private static byte[]? ReadBalancerVariables()
    {
        bool setsAny = UnitVariables.Read([NodeFiles.BalancerVariables]).Count > 0;
        return setsAny ? File.ReadAllBytes(NodeFiles.BalancerVariables) : null;
    }

    /// <summary>
    /// Returns a message if corosync.conf lists the node at another address. Returns null if it has an address of that
    /// machine, or a host name that may be one.
    /// </summary>
    private static string? OtherAddress(string text, JoinRequest request)
    {
        var nodes = CorosyncConfig.Parse(text, NodeFiles.Corosync).Nodes;
        bool MayBeOwn(string listed) => UdpAddress.Parse(listed) is not { } ip
            || request.Addresses?.Any(own => UdpAddress.Parse(own)?.IsSame(ip) == true) != false;
        if (nodes.Count == 0 || nodes.SelectMany(static n => n.Addresses).OfType<string>().Any(MayBeOwn))
        {
            return null;
        }

        return $"corosync.conf has {request.Node} at another address. If that machine is gone for good, run this on "
            + $"{HostName.Full} and join again: buoy node remove {request.Node} --force";
    }

    /// <summary>
    /// Returns why the extended corosync.conf is invalid, or null. Only one address of the node is known here, and a
    /// cluster with several links needs all.
    /// </summary>
    private static string? Invalid(string text, string node)
    {
        try
        {
            _ = CorosyncConfig.Parse(text, NodeFiles.Corosync);
            return null;
        }
        catch (CorosyncConfigException e)
        {
            return $"{e.Message}. Add {node} with all its addresses to that file on {HostName.Full}, run "
                + "corosync-cfgtool -R there, and join again";
        }
    }

    /// <summary>Returns why a pair must not get a third node now, or null if it may.</summary>
    private static string? ThirdVote()
    {
        // The partner may have been invited a moment ago.
        for (int polls = 1; ExistingCluster.Find().AbsentPartner is { } partner; polls++)
        {
            if (polls == PartnerPolls)
            {
                return $"{partner} has a vote in corosync.conf, but is not online. With three votes no node could "
                    + $"serve alone. Start {partner}. If it is gone for good, run this on {HostName.Full} and join "
                    + $"again: buoy node remove {partner} --force";
            }

            Thread.Sleep(PartnerPollMs);
        }

        return null;
    }

    private static void Adopt(string before, string after)
    {
        if (after == before)
        {
            return;
        }

        void Write() =>
            NodeFiles.Write(NodeFiles.Corosync, Encoding.UTF8.GetBytes(after), NodeFiles.ModeOf(NodeFiles.Corosync));
        int nodes = CorosyncConfig.Parse(after, NodeFiles.Corosync).Nodes.Count;
        using var daemon = new ControlConnection(null, TimeSpan.FromMilliseconds(IoTimeoutMs));
        if (nodes <= 2)
        {
            Write();
            if (daemon.IsUp)
            {
                _ = ToolSet.Run("corosync-cfgtool", "-R");
            }

            return;
        }

        if (new SharedFiles(daemon, Console.Out).ChangeRingFile(NodeFiles.Corosync, Write))
        {
            Console.WriteLine($"all nodes have loaded the new {NodeFiles.Corosync}");
        }
        else
        {
            Console.WriteLine(
                $"copy {NodeFiles.Corosync} to the other nodes as well, then run: buoy corosync-cfgtool -R");
        }

        Console.WriteLine($"{nodes} nodes serve only while most of them are online, also with serve-alone");
    }

    /// <summary>
    /// Packs the files that the balancers' configurations name. Returns null if they cannot be sent, and the node then
    /// joins without them.
    /// </summary>
    private static List<byte[]>? PackBalancerFiles(JoinRequest request)
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromMilliseconds(IoTimeoutMs));
        try
        {
            if (daemon.IsUp)
            {
                var files = new SharedFiles(daemon, Console.Out);
                return [.. from resource in new CibResources(new LiveCibSource(daemon).Query().Root).Primitives
                           where resource.IsBalancer
                           let packed = files.Pack(FileCommand.Pack, new(resource.Id) { WithKeys = true }).Packed
                           select new JoinFiles(ThisProgram.StateDirectory).Read(packed.Version!)];
            }
        }
        catch (Exception e) when (e is CibException or IOException)
        {
            Console.Error.WriteLine($"WARNING: only haproxy.cfg is sent: {e.Message}");
        }

        Console.WriteLine("if haproxy.cfg names certificates or maps, send them from here: buoy apply");
        return null;
    }

    private static int Fail(string message)
    {
        Console.Error.WriteLine($"buoy invite: {message}");
        return 1;
    }
}
