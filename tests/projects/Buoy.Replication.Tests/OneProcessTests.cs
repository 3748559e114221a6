namespace Buoy.Replication.Tests;

/// <summary>
/// The rule: after any commands and faults, each balancer is as one process that got the same commands and
/// never died. More seeds: BUOY_SEEDS=n, BUOY_SEED_FROM=n. tests/cluster/e2e/pair does it with real nodes and HAProxy.
/// </summary>
public sealed class OneProcessTests
{
    private const int Steps = 60;

    /// <summary>The number of the single process's files.</summary>
    private const int Single = 9;

    private readonly List<string> _story = [];
    private SimulatedBalancer _single = null!;
    private SimulatedCluster _cluster = null!;
    private Random _random = null!;
    private int _active;
    private int? _cutOff;
    private bool _allActive;

    private int[] Reached => [.. Enumerable.Range(0, _cluster.Nodes.Length).Where(n => n != _cutOff)];

    [Theory]
    [InlineData(2, false, 30)]
    [InlineData(3, false, 5)]
    [InlineData(3, true, 5)]
    public void Cluster_AfterRandomCommandsAndFaults_IsAsOneProcess(int nodes, bool allActive, int seeds)
    {
        int first = Number("BUOY_SEED_FROM", 1);
        for (int seed = first; seed < first + Number("BUOY_SEEDS", seeds); seed++)
        {
            Begin(seed, nodes, allActive);
            for (int step = 0; step < Steps; step++)
            {
                _story.Add(_random.Next(6) == 0 ? Fault() : Operate(step));
                Compare();
            }

            _cluster.Pass(4);
            Assert.Equal(0, _cluster.Repairs);
            End();
        }
    }

    [Fact]
    public void Journal_OfBansThatComeAndGo_StaysSmall()
    {
        Begin(1, 2, allActive: false);
        Do("add acl virt@a kept");
        for (int i = 0; i < 3 * Balancer.Control.Replication.ListSnapshots.CompactAfter / 2; i++)
        {
            Do($"add acl virt@a {i}");
            Do($"del acl virt@a {i}");
            if (i % 100 == 0)
            {
                Compare();
            }
        }

        Assert.InRange(
            _cluster.Hubs[0][""].Entries.Count, 1, Balancer.Control.Replication.ListSnapshots.CompactAfter / 2);
        _cluster.Restart(1);
        Compare();
        End();

        void Do(string command) => Assert.Equal(_single.Run(command), _cluster[0].Run(command));
    }

    private static int Number(string name, int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable(name), out int n) ? n : otherwise;

    private void Begin(int seed, int nodes, bool allActive)
    {
        (_random, _active, _cutOff, _allActive) = (new Random(seed), 0, null, allActive);
        _story.Clear();
        _story.Add($"seed {seed}");
        _cluster = new SimulatedCluster(nodes, allActive ? nodes : 1, random: new Random(seed));
        _single = new SimulatedBalancer(_cluster.Configuration(Single), null);
    }

    private void End()
    {
        _single.Dispose();
        _cluster.Dispose();
    }

    private void Compare()
    {
        _cluster.Settle();
        string expected = _single.State;
        foreach (var node in Reached.Select(n => _cluster[n]))
        {
            string state = node.State;
            Assert.True(state == expected, $"{string.Join('\n', _story)}\n{state}\nexpected\n{expected}\n"
                + string.Join('\n', node.Said));
        }
    }

    private string Fault()
    {
        int count = _cluster.Nodes.Length, node = _random.Next(count);
        int other = (_active + _random.Next(1, count)) % count;
        if (_cutOff is not null)
        {
            // The nodes meet, and the view changes again while they catch up.
            _cutOff = null;
            _cluster.Ring.Form(_cluster.Hubs);
            _cluster.Ring.Carry(_random.Next(10));
            _cluster.Meet();
            return "the nodes meet";
        }

        switch (_random.Next(10))
        {
            case (0 or 9) and var kind:
                string saved = kind == 0 ? "" : _single.Run("show servers state");
                File.WriteAllText(_cluster.StateFile(_active), saved);
                File.WriteAllText(_cluster.StateFile(Single), saved);
                _cluster.Reload(_active);
                _single.Dispose();
                _single = new SimulatedBalancer(_cluster.Configuration(Single), null);
                return kind == 0 ? "reload" : "reload with a state file";
            case 1 or 2:
                Activate(other);
                return $"move to {other}";
            case 3 or 4:
                _cluster.Restart(node);
                return $"the balancer of node {node} is killed";
            case 5 or 6:
                _cluster.CutOff(node);
                Activate(node == _active ? other : _active);
                _cluster.Boot(node);
                _cluster.Meet();
                _cluster.Rosters[node].SetActive(_allActive);
                return $"node {node} crashes and returns";
            default:
                _cutOff = other;
                _cluster.CutOff(other);
                return $"node {other} is cut off";
        }
    }

    private void Activate(int node)
    {
        _cluster.Rosters[_active].SetActive(_allActive);
        _cluster.Rosters[_active = node].SetActive(true);
    }

    private string Operate(int n)
    {
        string server = $"b/s{_random.Next(1, 6)}", key = $"k{_random.Next(3)}";
        int nth = _random.Next(9);
        string[][] scripts =
        [
            [$"set server {server} state {Any("ready", "drain", "maint")}"],
            [$"{Any("enable", "disable")} server {server}"],
            [$"set server {server} weight {Any("0", "7", "50%")}"], [$"set server {server} health {Any("up", "down")}"],
            [$"set server {server} addr 192.0.2.{n}{Any("", $" port {n + 1}")}"],
            [$"add server {server} 192.0.2.9:{n + 1}", $"enable server {server}"],
            [$"disable server {server}", $"del server {server}"],
            [$"add map virt@m {key} v{n}"], [$"set map virt@m {key} w{n}"], [$"del map virt@m {key}"],
            ["clear map virt@m", $"add map virt@m {key} x{n}"], [$"add acl virt@a {key}.{n}"], ["clear acl virt@a"],
            ["prepare map virt@m", $"add map @VERSION virt@m {key} p{n}", "commit map @VERSION virt@m"],
            [Any("del map virt@m #NUMBER", $"set map virt@m #NUMBER e{n}")],
        ];
        int choice = _random.Next(scripts.Length);
        int[] targets = Reached;
        _random.Shuffle(targets);
        targets = choice >= scripts.Length - 2 || _random.Next(2) == 0 ? targets[..1] : targets;
        foreach (var target in targets.Select(i => _cluster[i]).Prepend(_single))
        {
            string version = "";
            foreach (string command in scripts[choice])
            {
                string[] lines = target.Run("show map virt@m").Split('\n');
                string response = target.Run(command.Replace("VERSION", version, StringComparison.Ordinal)
                    .Replace("NUMBER", lines[nth % lines.Length].Split(' ')[0], StringComparison.Ordinal));
                version = version.Length > 0 ? version : response.Split(' ')[^1].Trim();
                _cluster.Settle();
            }
        }

        return $"on {string.Join(" and ", targets)}: {string.Join("; ", scripts[choice])}";
    }

    private string Any(params string[] words) => words[_random.Next(words.Length)];
}
