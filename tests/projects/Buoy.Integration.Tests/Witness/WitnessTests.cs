using System.Diagnostics;
using System.Globalization;
using Buoy.Integration.Tests;

namespace Buoy.Integration.Tests;

/// <summary>
/// Two real nodes with <c>buoy witness</c> on a third host; a fourth asks every 4 ms who answers for the address. H
/// has it at first, O is the other node. <c>BUOY_ROUNDS</c> says how often each story is played; the output has the
/// outages. Only the first round has a client during the faults: its handshakes cost five times what the cluster does.
/// </summary>
public sealed class WitnessTests
{
    private const int TokenMs = 300, LongestHangMs = 1200;
    private const string Host = "dns-01";

    private static int Rounds => int.TryParse(Environment.GetEnvironmentVariable("BUOY_ROUNDS"),
        CultureInfo.InvariantCulture, out int rounds) ? rounds : 1;

    [Theory]
    [InlineData("H crashes", "O")]
    [InlineData("O crashes", "H")]
    [InlineData("ring cut", "H")]
    [InlineData("all cut", "H")]
    [InlineData("H isolated", "O")]
    [InlineData("O isolated", "H")]
    [InlineData("W dies", "H")]
    [InlineData("H hangs", "O")]
    [InlineData("H killed", "O")]
    [Long(Tier.RealTime)]
    public void Fault_WithAWitness_LeavesOneOwner(string faults, string owner) => PlayRounds(faults, owner);

    [Theory]
    [InlineData("H-W cut", "H")]
    [InlineData("O-W cut", "H")]
    [Long(Tier.Soak)]
    public void Cut_OfTheWayToTheWitness_ChangesNothing(string faults, string owner) => PlayRounds(faults, owner);

    [Fact]
    [Long(Tier.RealTime)]
    public void Remove_OnANodeWithoutTheRight_LetsItServe()
    {
        using var c = LabCluster.Running(LabCluster.WithToken(1000));
        string state = Directory.CreateTempSubdirectory("buoy-witness").FullName;
        try
        {
            var witness = Begin(c, state);
            c.World.Buoy(c.First, null, "crm", "configure", "property", "quorum-witness-lost=stop").Require("property");
            string h = c.Holder(), o = c.Other(h);
            Make(c, "W dies", h, o, witness, state);
            c.World.Crash(h);
            c.WaitFor(() => c.Status(o).Contains("does not reach it, and may not serve", StringComparison.Ordinal),
                "the other node says that it may not serve");
            Assert.DoesNotContain(o, c.World.OwnerNodes());
            c.World.Buoy(o, null, "crm", "cluster", "witness", "remove").Require("witness remove");
            Assert.True(c.Client!.WaitUp(20_000), c.Logs());
            Assert.Equal([o], c.World.OwnerNodes());
        }
        finally
        {
            Directory.Delete(state, recursive: true);
        }
    }

    internal static void PlayRounds(string faults, string owner)
    {
        for (int round = 0; round < Rounds; round++)
        {
            Play(faults, owner, hasClient: round == 0);
        }
    }

    /// <summary>Starts a witness and has the cluster ask it.</summary>
    internal static Process Begin(LabCluster c, string state)
    {
        var witness = Witness(c, state);
        string code = Code(witness);
        c.World.Buoy(c.First, null, "crm", "cluster", "witness", "add", c.World.Network.Dns, code)
            .Require("witness add");
        c.WaitFor(() => c.World.Nodes.All(
            n => c.Status(n).Contains("both nodes reach it", StringComparison.Ordinal)), "both reach the witness");
        return witness;
    }

    private static void Play(string faults, string owner, bool hasClient)
    {
        string state = Directory.CreateTempSubdirectory("buoy-witness").FullName;
        try
        {
            // The witness ends with the world, before the folder that it writes to is removed.
            using var c = LabCluster.Running(LabCluster.WithToken(TokenMs));
            var witness = Begin(c, state);

            // For a token after its start a witness grants nothing (W2), and no sign tells the end of that.
            Thread.Sleep(TokenMs);

            // Until the witness is added a holder that is late shares the address with the standby for a moment.
            c.WaitFor(() => c.World.OwnerNodes().Count == 1, "one holder");
            string h = c.Holder(), o = c.Other(h);
            c.WaitFor(() => c.World.InNode(o, ["ss", "-Hltn", "sport = :6443"]).Output.Length > 0,
                "the passive node's balancer is ready, also with a short token");
            using var owners = new GuardTests.Owners(c);
            c.Client!.EndInterval("faults");
            if (!hasClient)
            {
                c.Client.Dispose();
            }

            string active = "H";
            bool cut = false;
            var tooLong = new List<string>();
            foreach (string fault in faults.Split(", "))
            {
                string expected = fault == faults.Split(", ")[^1] ? owner : "";
                witness = Make(c, fault, h, o, witness, state);
                Thread.Sleep(Settled);
                if (fault == "H isolated")
                {
                    // If they were joined before that, H would rightly keep the address.
                    c.WaitFor(() => c.World.OwnerNodes().Contains(o), "the other node has the address");
                }

                if (!hasClient)
                {
                    continue;
                }

                if (expected.Length > 0)
                {
                    Assert.True(c.Client.WaitUp(20_000), c.Logs());
                }

                var interval = c.Client.EndInterval(fault);
                TestContext.Current.TestOutputHelper?.WriteLine(string.Create(CultureInfo.InvariantCulture,
                    $"{fault}: outage {interval.OutageMs:F0} ms, {interval.Failed} of {interval.Requests} failed"));
                int longest = LongestOutageMs(fault, active, cut);
                if (interval.OutageMs > longest)
                {
                    tooLong.Add($"{fault}: an outage of {interval.OutageMs} ms, more than {longest}");
                }

                cut |= fault is "all cut" or "ring cut";
                active = longest > 0 ? "O" : active;
            }

            if (!hasClient)
            {
                c.StartClient(0);
                Assert.True(c.Client.WaitUp(20_000), c.Logs());
            }

            string end = owner == "H" ? h : o;
            Assert.Contains(end, c.World.OwnerNodes());
            owners.AssertOneAtATime();
            Assert.True(tooLong.Count == 0, $"{string.Join('\n', tooLong)}\n{c.Logs()}");
        }
        finally
        {
            Directory.Delete(state, recursive: true);
        }
    }

    /// <summary>
    /// No request fails unless the active node does. Then the bound is what <c>buoy check</c> gives for this token,
    /// and a token more when the nodes were cut apart before (design/witness.md).
    /// </summary>
    private static int LongestOutageMs(string fault, string active, bool cut) => fault.Split(' ') switch
    {
        [var node, "hangs"] when node == active => LongestHangMs,
        [var node, "crashes" or "isolated" or "killed"] when node == active =>
            LabCluster.LongestTakeoverMs + (cut ? TokenMs : 0),
        _ => 0,
    };

    /// <summary>Longer than anything that a fault sets in motion takes; what is measured is measured by the
    /// client.</summary>
    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(4);

    private static Process Make(LabCluster c, string fault, string h, string o, Process witness, string state)
    {
        switch (fault)
        {
            case "H crashes":
                c.World.Crash(h);
                break;
            case "O crashes":
                c.World.Crash(o);
                break;
            case "ring cut":
                foreach (string node in c.World.Nodes)
                {
                    c.World.InNode(node, [LabTools.Self, "cut", "5405"]).Require("cut");
                }

                break;
            case "all cut":
                c.World.Split(true);
                break;
            case "H isolated":
                c.World.Block(h, true);
                break;
            case "O isolated":
                c.World.Block(o, true);
                break;
            case "H-W cut" or "O-W cut":
                c.World.InNode(fault[0] == 'H' ? h : o, ["ip", "route", "add", "blackhole", c.World.Network.Dns])
                    .Require("route");
                break;
            case "joined":
                c.World.Split(false);
                c.World.Block(h, false);
                c.World.Block(o, false);
                break;
            case "W dies":
                Kill(witness);
                break;
            case "W restarts":
                Kill(witness);
                return Witness(c, state);
            case "H killed":
                Signal(c, h, "KILL");
                break;
            case "H hangs":
                Signal(c, h, "STOP");
                Thread.Sleep(Settled);
                c.WaitFor(() => c.World.OwnerNodes().Contains(o), "the other node has the address");
                Signal(c, h, "CONT");
                break;
            default:
                throw new ArgumentException(fault);
        }

        return witness;
    }

    /// <summary>
    /// Returns when the witness's folder and port are free. The process that was started is nsenter: left alone, it
    /// ends after its child, the witness.
    /// </summary>
    private static void Kill(Process witness)
    {
        string children = File.ReadAllText($"/proc/{witness.Id}/task/{witness.Id}/children");
        using var child = Process.GetProcessById(int.Parse(children.Trim(), CultureInfo.InvariantCulture));
        child.Kill();
        Assert.True(witness.WaitForExit(30_000), "the witness does not end");
    }

    private static void Signal(LabCluster c, string node, string signal) => c.World.Signal(node, signal,
        c.World.InNode(node, ["cat", "/run/buoy/cluster.pid"]).Require("pid file").Output.Trim()).Require(signal);

    private static Process Witness(LabCluster c, string state) =>
        c.World.StartInHost(Host, [c.Program, "witness", "--state", state]);

    /// <summary>The last word of the command that it prints.</summary>
    private static string Code(Process witness)
    {
        while (witness.StandardOutput.ReadLine() is { } line)
        {
            if (line.Contains("witness add", StringComparison.Ordinal))
            {
                return line.Split(' ')[^1];
            }
        }

        throw new InvalidOperationException($"no code: {witness.StandardError.ReadToEnd()}");
    }
}
