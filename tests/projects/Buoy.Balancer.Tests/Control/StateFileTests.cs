using System.Text.RegularExpressions;
using Buoy.Balancer.Loading;
using CsCheck;

namespace Buoy.Balancer.Tests.Control;

/// <summary>State files: what one program wrote, both read alike.</summary>
public sealed class StateFileTests
{
    private static readonly string[] Commands =
    [
        "set server b/w weight 5", "set server b/d state drain", "set server b/m state maint",
        "set server b/a addr 127.0.0.7 port 99",
        "set server b/x health down", "set server b/st health stopping", "set server b/on state ready",
        "set server b/t2 weight 3",
        "set server b/ag agent-addr 127.0.0.8", "disable agent b/ag", "disable health b/ch",
    ];

    private static string Backend(string state) => $"""
        backend b
        {state}
          server n 127.0.0.1:1
          server pa 127.0.0.1:1 port 80 addr 127.0.0.3
          server pb 127.0.0.1:1 port 80 agent-port 90
          server w 127.0.0.1:1 weight 10
          server d 127.0.0.1:1
          server m 127.0.0.1:1
          server a 127.0.0.1:1
          server x 127.0.0.1:1
          server st 127.0.0.1:1
          server off 127.0.0.1:1 disabled
          server on 127.0.0.1:1 disabled
          server-template t 1-2 127.0.0.1:5 weight 7
          server ag 127.0.0.1:1 agent-check agent-port 1 agent-inter 60s
          server ch 127.0.0.1:1 check inter 60s
        """;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Long(Tier.Compare)]
    public void State_WrittenByOne_IsReadAlikeByBoth(int writer)
    {
        using var folder = new Scratch();
        using (var first = new ConfigPair(_ => Backend("")))
        {
            foreach (string command in Commands)
            {
                first.Ask(command);
            }

            string[] states = [.. first.Ask("show servers state").Select(Timeless)];
            Assert.Equal(states[0], states[1]);
            File.WriteAllText(folder["states"], first.Ask("show servers state")[writer]);
        }

        foreach (string how in (string[])["global", "local"])
        {
            string lines = how == "global" ? "  load-server-state-from-file global"
                : $"  load-server-state-from-file local\n  server-state-file-name {folder["states"]}";
            using var second = new ConfigPair(_ => Backend(lines), $"  server-state-file {folder["states"]}");
            string[] states = [.. second.Ask("show servers state").Select(Timeless)];
            Assert.Equal(states[0], states[1]);
            Assert.Contains(" w 127.0.0.1 2 0 5 10 ", states[1], StringComparison.Ordinal);
        }
    }

    /// <summary>Servers, as they were and as the changed configuration has them.</summary>
    private static readonly (string Name, string Before, string After)[] Edited =
    [
        ("moved", "127.0.0.1:1", "127.0.0.2:1"), ("set", "127.0.0.1:1", "127.0.0.1:1"),
        ("last", "127.0.0.1:1 init-addr last", "127.0.0.2:1 init-addr last"),
        ("numbered", "localhost:1", "127.0.0.3:1"), ("port", "127.0.0.1:1", "127.0.0.1:2"),
        ("weight", "127.0.0.1:1 weight 10", "127.0.0.1:1 weight 20"),
        ("disabled", "127.0.0.1:1", "127.0.0.1:1 disabled"),
        ("enabled", "127.0.0.1:1 disabled check inter 60s", "127.0.0.1:1 check inter 60s"),
        ("maint", "127.0.0.1:1", "127.0.0.1:1"),
        ("readied", "127.0.0.1:1 disabled", "127.0.0.1:1"),
    ];

    [Fact]
    [Long(Tier.Compare)]
    public void State_OfAChangedConfiguration_IsComparedWithItOnBoth()
    {
        string saved = Save(Edited, "set server b/set addr 127.0.0.9", "set server b/last addr 127.0.0.9",
            "set server b/maint state maint", "set server b/readied state ready");
        string[] states = After(Edited, saved);
        Assert.Equal(states[0], states[1]);
        Assert.Contains(" moved 127.0.0.2 2 0 ", states[1], StringComparison.Ordinal);
        Assert.Contains(" enabled 127.0.0.1 0 0 ", states[1], StringComparison.Ordinal);
    }

    [Fact]
    public void Address_OfAName_IsKeptWhileTheServerHasThatName()
    {
        using var folder = new Scratch();
        File.WriteAllText(folder["states"], "1\n# names\n"
            + "2 b 1 same 127.0.0.9 2 0 1 1 2 1 0 2 0 0 0 0 A.test 80 - 0 0 - - 0\n"
            + "2 b 2 renamed 127.0.0.9 2 0 1 1 2 1 0 2 0 0 0 0 a.test 80 - 0 0 - - 0\n"
            + "2 b 3 set 127.0.0.9 2 64 1 1 2 1 0 2 0 0 0 0 a.test 80 - 0 0 - - 0\n");
        File.WriteAllText(folder["cfg"], $"""
            global
              server-state-file {folder["states"]}
            defaults
              load-server-state-from-file global
            backend b
              server same a.test:80
              server renamed b.test:80
              server set b.test:80

            """);
        var config = ConfigurationLoader.Load([folder["cfg"]]).Config!;
        var found = InitialAddresses.Resolve(config, static _ => [System.Net.IPAddress.Parse("127.0.0.5")]);
        Assert.Equal(["127.0.0.9", "127.0.0.5", "127.0.0.9"], found.Addresses.Select(a => a!.ToString()));
    }

    [Theory]
    [InlineData("127.0.0.1:8080 check port 81", 8080, 0)]
    [InlineData("127.0.0.1:8443 check port 81", 8443, 2)]
    [InlineData("127.0.0.2:8080 check port 81", 8080, 2)]
    [InlineData("127.0.0.1:8080 check", 8080, 2)]
    public void State_InACluster_YieldsToTheLine(string line, int port, int state)
    {
        using var folder = new Scratch();
        File.WriteAllText(folder["states"], "1\n2 b 1 s 127.0.0.1 0 0 7 1 2 8 2 0 6 0 0 0 - 8080 - 0 81 - - 0\n");
        File.WriteAllText(folder["cfg"], $"global\n server-state-file {folder["states"]}\n"
            + $"backend b\n load-server-state-from-file global\n server s {line}\n");
        var saved = ServerStateFile.YieldToLines(ConfigurationLoader.Load([folder["cfg"]]).Config!)[("b", "s")];
        Assert.Equal((port, 0, state, 7), (saved.Port, saved.CheckPort, saved.State, saved.UserWeight));
    }

    /// <summary>HAProxy leaves these down for ever.</summary>
    [Fact]
    [Long(Tier.Compare)]
    public void State_ThatNothingCouldEnd_IsNotRestored()
    {
        (string Name, string Before, string After)[] servers =
        [
            ("enabled", "127.0.0.1:1 disabled", "127.0.0.1:1"),
            ("unchecked", "127.0.0.1:1 check inter 100ms fall 1", "127.0.0.1:1"),
        ];
        string state = After(servers, Save(servers))[1];
        Assert.Contains(" enabled 127.0.0.1 2 0 ", state, StringComparison.Ordinal);
        Assert.Contains(" unchecked 127.0.0.1 2 0 ", state, StringComparison.Ordinal);
    }

    /// <summary>The states of the servers before, as HAProxy writes them after some commands.</summary>
    private static string Save((string Name, string Before, string After)[] servers, params string[] commands)
    {
        using var pair =
            new ConfigPair(_ => "backend b\n" + string.Concat(servers.Select(s => $"  server {s.Name} {s.Before}\n")));
        foreach (string command in commands)
        {
            pair.Ask(command);
        }

        bool waits = servers.Any(s => s.Before.Contains("fall 1", StringComparison.Ordinal));
        return CliClient.AskUntil(pair.Sockets(0), "show servers state", t => !waits || t.Contains(
            " unchecked 127.0.0.1 0 0 ", StringComparison.Ordinal));
    }

    private static string[] After((string Name, string Before, string After)[] servers, string saved)
    {
        using var folder = new Scratch();
        File.WriteAllText(folder["states"], saved);
        using var pair = new ConfigPair(_ => "backend b\n  load-server-state-from-file global\n"
            + string.Concat(servers.Select(s => $"  server {s.Name} {s.After}\n")),
            $"  server-state-file {folder["states"]}");

        // Up to the weights: HAProxy counts the health of servers without checks as well, which nobody reads.
        return [.. pair.Ask("show servers state")
            .Select(t => string.Join('\n', t.Split('\n').Skip(2).Where(l => l.Length > 0)
            .Select(l => string.Join(' ', l.Split(' ')[2..9]) + " " + l.Split(' ')[18])))];
    }

    [Fact]
    public void Parse_OfAnything_NeverFails() =>
        Gen.OneOf(Gen.String, Gen.Select(Gen.Int[-5, 300].Array[25], n => string.Join(' ', n)),
                Gen.Select(Gen.Int[0, 4].Array[15, 27], n => string.Join(' ', n)))
            .SampleFixed(line => ServerStateFile.Parse(line) is null
                or { State: >= 0 and <= 3, UserWeight: >= 0 and <= 256 });

    /// <summary>Without times, and without what a check under way changes.</summary>
    private static string Timeless(string text) => Regex.Replace(
        string.Join('\n', text.Split('\n').Where(l => !Regex.IsMatch(l, @"^\d+ b \d+ (ag|ch) "))),
        @"^((?:\S+ ){9})-?\d+ ", "$1T ", RegexOptions.Multiline);
}
