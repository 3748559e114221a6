namespace Buoy.Replication.Tests;

/// <summary>Nodes with a balancer each. Nothing travels between them, and no time passes, until a test says.</summary>
internal sealed class SimulatedCluster : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory();
    private readonly bool _sums;
    private long _now;

    /// <param name="active">So many of the first nodes are.</param>
    public SimulatedCluster(int count, int active = 1, bool sums = false, Random? random = null)
    {
        (Ring, _sums) = (new SimulatedRing(random ?? new Random(1)), sums);
        (Hubs, Rosters, Nodes) = (new ReplicaHub[count], new BalancerRoster[count], new SimulatedBalancer[count]);
        for (int i = 0; i < count; i++)
        {
            Boot(i);
            Rosters[i].SetActive(i < active);
        }

        Meet();
    }

    public SimulatedRing Ring { get; }

    public ReplicaHub[] Hubs { get; }

    public BalancerRoster[] Rosters { get; }

    public SimulatedBalancer[] Nodes { get; }

    /// <summary>More lines of the backend, for the balancers that start from now on.</summary>
    public string MoreServers { get; set; } = "";

    public bool FollowsReloads { get; set; } = true;

    /// <summary>How many repairs the rosters have asked for.</summary>
    public int Repairs { get; private set; }

    public SimulatedBalancer this[int node] => Nodes[node];

    public string StateFile(int node) => Path.Combine(_directory.FullName, $"{node}.state");

    public string Configuration(int node)
    {
        string file = Path.Combine(_directory.FullName, $"{node}.cfg");
        File.WriteAllText(file, $$"""
            global
              nbthread 1
              server-state-file {{StateFile(node)}}
            frontend f
              mode http
              bind :80
              stick-table type string size 100k expire 1h store gpt0,gpc0,http_req_cnt,http_req_rate(1h)
              http-request deny if { path -f virt@a } { path,map(virt@m) -m found }
            backend b
              balance roundrobin
              load-server-state-from-file global
              server s1 192.0.2.1:80
              server s2 192.0.2.2:80 weight 10
              server s3 192.0.2.3:80 disabled
              {{MoreServers}}

            """);
        return file;
    }

    /// <summary>The node has lost its memory, and is alone until <see cref="Meet"/>.</summary>
    public void Boot(int node)
    {
        Hubs[node] = new ReplicaHub(node) { Self = (uint)node + 1, IsEncrypted = true };
        Rosters[node] = new BalancerRoster(Hubs[node], "");
        Restart(node);
    }

    public void Restart(int node, bool isReload = false)
    {
        Nodes[node]?.Dispose();
        Nodes[node] = new SimulatedBalancer(Configuration(node), Hubs[node], Rosters[node], _sums, isReload);
    }

    public void SaveState(int node) => File.WriteAllText(StateFile(node), this[node].Run("show servers state"));

    public void Reload(int node)
    {
        Hubs[node].Publish(new Frame(FrameKind.Entry, "", Hubs[node][""].NextStamp(DateTimeOffset.UtcNow)));
        Restart(node, isReload: true);
        Settle();
    }

    public void Move(int from, int to)
    {
        Rosters[from].SetActive(false);
        Rosters[to].SetActive(true);
        Settle();
    }

    public void CutOff(int node)
    {
        Ring.Form([Hubs[node]], [.. Hubs.Where(hub => hub != Hubs[node])]);
        Settle();
    }

    public void Meet()
    {
        Ring.Form(Hubs);
        Ring.Carry();
        Array.ForEach(Nodes, static n => n.Exchange(mayAsk: true));
        Settle();
    }

    public void Settle()
    {
        // The second quiet round shows that the first has left no stick entry to send.
        for (int quiet = 0; quiet < 2; quiet = Ring.Carry() ? 0 : quiet + 1)
        {
            for (int i = 0; i < Nodes.Length; i++)
            {
                this[i].Exchange();
                if (this[i].IsOutdated && FollowsReloads)
                {
                    Restart(i);
                }
            }
        }
    }

    public void Pass(int seconds)
    {
        for (; seconds > 0; seconds--)
        {
            _now += 1000;
            Array.ForEach(Nodes, static n => n.Tick());
            Settle();
            foreach (var (roster, node) in Rosters.Zip(Nodes))
            {
                var repairs = roster.Compare(_now).ToList();
                repairs.ForEach(node.Send);
                Repairs += repairs.Count;
            }

            Settle();
        }
    }

    public void Dispose()
    {
        Array.ForEach(Nodes, static n => n.Dispose());
        _directory.Delete(recursive: true);
    }
}
