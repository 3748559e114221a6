using Buoy.Features.Demo.Lab;

namespace Buoy.Integration.Tests;

/// <summary>
/// The example's cluster for the default tier, where any process may stall for seconds. The token outlasts a stall.
/// The lease, early takeover and the balancer's hang watch keep their short timers, so a stall may mute the floating
/// IP, put it on both nodes for a moment, or restart the balancer. Such failures ban no node here, and tests assert
/// only the state that the cluster must reach in the end.
/// </summary>
internal sealed class SmokeCluster : IDisposable
{
    private const int TokenMs = 10_000, PatienceMs = 60_000, RequestPatienceMs = 10_000, RequestEveryMs = 200;

    private readonly LabObserver _client;

    /// <summary>Returns when both nodes are online and the floating IP is served.</summary>
    /// <param name="sections">Added to haproxy.cfg.</param>
    /// <param name="prepare">Runs when the daemons are online, before they get their resources.</param>
    public SmokeCluster(string sections = "", Action<LabCluster>? prepare = null)
    {
        var files = LabCluster.WithToken(TokenMs);
        Lab = LabCluster.Bare(files with { HaproxyCfg = files.HaproxyCfg + sections });
        try
        {
            Lab.StartServers();
            Lab.StartDaemons();
            Lab.AwaitAllOnline();
            prepare?.Invoke(Lab);
            Lab.Configure("property start-failure-is-fatal=false\n"
                + files.ClusterCrm.Replace(" meta migration-threshold=2", "", StringComparison.Ordinal));
            _client = new LabObserver(World, Lab.Program, streams: 0, RequestPatienceMs, RequestEveryMs);
            Active = AwaitServedBy(World.Nodes);
        }
        catch
        {
            Lab.Dispose();
            throw;
        }
    }

    public LabCluster Lab { get; }

    public LabWorld World => Lab.World;

    /// <summary>The node that served first.</summary>
    public string Active { get; }

    public string Passive => Lab.Other(Active);

    /// <summary>
    /// Waits until one of the nodes runs both resources and alone has the floating IP, and a new request is answered.
    /// </summary>
    /// <returns>That node.</returns>
    public string AwaitServedBy(params IReadOnlyList<string> nodes) => AwaitServedBy(World.OwnerNodes, nodes);

    /// <summary>The nodes that answer the client's ARP request for the floating IP.</summary>
    public IReadOnlyList<string> Answering()
    {
        string[] macs = World.InHost("client", ["python3", "-c", """
            import select, socket, sys, time
            s = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x806))
            s.bind(("eth0", 0x806))
            address = socket.inet_aton(sys.argv[1])
            request = bytes.fromhex("0001080006040001") + s.getsockname()[4] + bytes(10) + address
            s.sendto(request, ("eth0", 0x806, 0, 0, bytes([255] * 6)))
            time.sleep(0.2)
            while select.select([s], [], [], 0)[0]:
                reply = s.recv(64)
                if reply[7] == 2 and reply[14:18] == address:
                    print(reply[8:14].hex(":"))
            """, $"{World.Network.Vip}"]).Require("ARP").Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return [.. World.Nodes.Where(n => macs.Any(World.InNode(n, ["ip", "link"]).Require("link").Output.Contains))];
    }

    public string AwaitServedBy(Func<IReadOnlyList<string>> owners, IReadOnlyList<string> nodes)
    {
        string active = "";
        Await(() => owners() is [var only] && nodes.Contains(active = only)
            && Lab.Status(only).Split($"Started {only}").Length == 3, $"{string.Join(" or ", nodes)} alone is active");
        if (!_client.WaitUp(PatienceMs))
        {
            Assert.Fail($"the client is {_client.State}\n{Lab.Logs()}");
        }

        return active;
    }

    public void Await(Func<bool> condition, string what) => Lab.WaitFor(condition,
        () => $"{what}\n{string.Join('\n', World.Nodes.Select(Lab.Status))}", PatienceMs);

    public void Dispose()
    {
        _client.Dispose();
        Lab.Dispose();
    }
}
