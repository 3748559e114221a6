using System.CommandLine;
using System.Globalization;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Replication;
using Buoy.Service.Verdicts;
using static Buoy.Features.Floor.DailyTask;

namespace Buoy.Features.Holds;

/// <summary><c>buoy block</c> and <c>buoy unblock</c>.</summary>
internal static class BlockCommand
{
    private const int MaxNamed = 5;

    public static Command Block()
    {
        var (clients, file) = Networks();
        var time = new Option<string>("--for") { Description = "such as 30m, 1h or 7d, up to 365d", HelpName = "TIME" };
        var force = Force("also if that holds a node or most recent clients");
        var list = new Option<bool>("--list") { Description = "list the blocks" };
        var json = Json();
        var command = Describe("block", "Refuses some clients on all nodes for a time, and closes their connections. "
            + ExitCodes, "block 203.0.113.0/24 --for 1h");
        command.Add(clients);
        Array.ForEach<Option>([time, file, force, list, json], command.Add);
        command.SetAction(p => Run("block", task =>
        {
            bool changes = p.GetValue(clients) is [_, ..] || (p.GetValue(file) ?? p.GetValue(time)) is not null;
            if (!p.GetValue(list) && !p.GetValue(json))
            {
                Block(task, Read(p.GetValue(clients), p.GetValue(file)), p.GetValue(time), p.GetValue(force));
                return;
            }

            if (changes || !p.GetValue(list))
            {
                throw Refusal("--list takes only --json, and --json needs --list");
            }

            List(task, p.GetValue(json));
        }));
        return command;
    }

    public static Command Unblock()
    {
        var (clients, file) = Networks();
        clients.CompletionSources.Add(static _ => Offer(static task =>
            task.Daemon.Membership().Holds?.LatestBlocks.Select(static block => block.Network) ?? []));
        var command = Describe("unblock", $"Ends a block before its time. {ExitCodes}", "unblock 203.0.113.0/24");
        command.Add(clients);
        command.Add(file);
        command.SetAction(p => Run("unblock", task => Unblock(task, Read(p.GetValue(clients), p.GetValue(file)))));
        return command;
    }

    private static (Argument<string[]> Clients, Option<string> File) Networks() => (
        new("client")
        {
            Description = "IP address, or network as in 203.0.113.0/24", Arity = ArgumentArity.ZeroOrMore,
            HelpName = "client",
        },
        new("--file") { Description = "a list with one address or network per line", HelpName = "FILE" });

    private static List<ClientNetwork> Read(string[]? typed, string? file)
    {
        if (typed is null or [] && file is null)
        {
            throw Refusal("name an IP address or a network, or a list of them with --file");
        }

        var listed = file is null ? [] : HoldInput.NetworksOf(InputFile.ReadLines(file), file);
        return [.. (typed ?? []).Select(static text => HoldInput.NetworkOf(text, "the client")).Union(listed)];
    }

    private static void Block(DailyTask task, List<ClientNetwork> networks, string? time, bool isForced)
    {
        uint seconds = HoldInput.SecondsOf(time ?? throw Refusal("say for how long, as in --for 1h"));
        var ring = HoldTask.Begin(task);
        bool mayOverflow = ring.Holds!.Blocks + networks.Count > BlockList.MaxBlocks;
        if (mayOverflow && Stored(task).Keys.Union(networks).Count() is > BlockList.MaxBlocks and int all)
        {
            throw Refusal($"that would make {all} blocks, and a cluster has at most {BlockList.MaxBlocks}");
        }

        if (!isForced && BlockGuard.Objection(task, ring, networks) is { } objection)
        {
            throw Refusal($"{objection}, so nothing was blocked. If that is intended, add --force");
        }

        var now = DateTimeOffset.Now;
        Store(task, networks, seconds);
        Console.WriteLine($"{Subject(networks)} blocked {HoldText.Until(now.AddSeconds(seconds), now)}");
    }

    private static void Unblock(DailyTask task, List<ClientNetwork> networks)
    {
        _ = HoldTask.Begin(task);
        var stored = Stored(task).Keys.ToHashSet();
        var ended = networks.FindAll(stored.Remove);
        if (ended.Count > 0)
        {
            Store(task, ended, seconds: 0);
            Console.WriteLine($"{Subject(ended)} unblocked");
        }

        var left = new NetworkSet(stored);
        var covered = networks.Where(network => left.Contains(network.First)).Take(MaxNamed).ToList();
        foreach (var network in covered)
        {
            var wider = stored.Where(other => other.Contains(network)).ToList();
            if (wider.Count > 0)
            {
                throw Refusal($"{network} stays blocked with {wider[0]}; to end that: buoy unblock {wider[0]}");
            }
        }

        if (networks.Except(ended).ToList() is [_, ..] unknown)
        {
            Console.WriteLine($"{Subject(unknown)} not in the list of blocks");
        }
    }

    private static string Subject(List<ClientNetwork> networks) => networks.Count switch
    {
        1 => $"{networks[0]} is",
        > 1 and <= MaxNamed => $"{string.Join(", ", networks)} are",
        _ => $"{networks.Count} addresses and networks are",
    };

    /// <summary>A request for each bucket keeps the daemon's turns short, and rewrites each entry once.</summary>
    private static void Store(DailyTask task, List<ClientNetwork> networks, uint seconds)
    {
        foreach (var bucket in networks.GroupBy(BlockList.BucketOf))
        {
            task.Daemon.Call(HoldCommand.Block, string.Join('\n', bucket), ("seconds", $"{seconds}"));
            task.HasBegun = true;
        }

        HoldTask.AwaitAllNodes(task);
    }

    private static Dictionary<ClientNetwork, DateTimeOffset> Stored(DailyTask task)
    {
        Dictionary<ClientNetwork, DateTimeOffset> blocks = [];
        for (int bucket = 0; bucket < BlockList.Buckets; bucket++)
        {
            string lines = task.Daemon.Call(HoldCommand.ListBlocks, null, ("bucket", $"{bucket}"));
            foreach (string line in lines.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            {
                string[] words = line.Split(' ');
                long until = long.Parse(words[1], CultureInfo.InvariantCulture);
                blocks[ClientNetwork.Parse(words[0])] = DateTimeOffset.FromUnixTimeSeconds(until).ToLocalTime();
            }
        }

        return blocks;
    }

    private static void List(DailyTask task, bool asJson)
    {
        var blocks = Stored(task).OrderBy(static block => block.Key)
            .Select(static block => new BlockedNetwork($"{block.Key}", block.Value));
        Print([.. blocks], asJson ? CommandJson.Default.ListBlockedNetwork : null, ["CLIENT", "UNTIL"],
            static (BlockedNetwork block) => [block.Network, $"{block.Until:yyyy-MM-dd HH:mm:ss}"]);
    }
}
