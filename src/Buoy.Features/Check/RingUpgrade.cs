using System.Net;
using System.Net.Sockets;
using Buoy.Cib;
using Buoy.Control;
using Buoy.Features.Floor;
using Buoy.Membership.Configuration;
using Buoy.Membership.Host;
using Buoy.Shell.Cluster;

namespace Buoy.Features.Check;

/// <summary>Finds out whether this node would meet the others again after a restart with this program.</summary>
internal static class RingUpgrade
{
    /// <summary>Returns why it would not, with the cure, or null.</summary>
    public static string? Obstacle(RunningService daemon)
    {
        CorosyncConfig config;
        try
        {
            string file = daemon.FileOption("--config", "-c") ?? NodeFiles.Corosync;
            config = CorosyncConfig.Load(file) with { File = daemon.NameOf(file) };
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException)
        {
            // The check of the daemon's configuration has named the error.
            return null;
        }

        string? given = daemon.FileOption("--authkey") ?? daemon.PathOf(config.KeyFile);
        if (Cause(config, given) is not { } cause)
        {
            return null;
        }

        return WithCure(cause, config, daemon.NameOf(given ?? NodeFiles.Key));
    }

    /// <summary>The same for a node whose daemon was stopped for the upgrade. It asks the other nodes.</summary>
    public static string? ObstacleWhileStopped()
    {
        CorosyncConfig config;
        List<RunningMember> members;
        try
        {
            config = CorosyncConfig.Load(NodeFiles.Corosync);
            if (config.Nodes.Count == 1 || config is { IsKeyImplied: false, AdmitsAnyone: false })
            {
                return null;
            }

            members = RingInquiry.Ask(config with { Crypto = new CryptoSettings(0, "none") }, key: []);
        }
        catch (Exception e) when (e is CorosyncConfigException or IOException)
        {
            // This machine is no node, or Corosync has the ring's port.
            return null;
        }

        string key = config.KeyFile ?? NodeFiles.Key;
        if (members.Find(static member => member.Description is not null) is { } keyless)
        {
            return WithCure($"{keyless.Name} runs without a key, and this version uses one.", config, key);
        }

        if (members.Count == 0)
        {
            Console.Error.WriteLine($"WARNING: {config.File} sets no cipher, and no other node responds. Before you "
                + $"start them, give all nodes this version, the same {key}, and crypto_cipher: aes256 with "
                + "crypto_hash: sha256");
        }

        return null;
    }

    private static string WithCure(string cause, CorosyncConfig config, string key)
    {
        // The running ring may split if a reload repeats a key that only some members had at the last one.
        return $"""
            After a restart with Buoy {ThisProgram.Version}, this node would not be in the cluster:
            {cause}
            Give the running ring a new key first. Clients do not notice that. If you must try again, begin with 1.
              1. On one node: buoy corosync-keygen -k {key}
                 Copy that file to all other nodes, with mode 400.
              2. On all nodes, have these lines in totem of {config.File}, and no other crypto_cipher or crypto_hash:
                   crypto_cipher: aes256
                   crypto_hash: sha256
              3. On one node that runs: buoy corosync-cfgtool -R
            """;
    }

    private static string? Cause(CorosyncConfig config, string? keyFile)
    {
        byte[] key;
        try
        {
            key = Authkey.Read(config, keyFile);
        }
        catch (IOException e)
        {
            return e.Message;
        }

        if (config.Nodes.Count == 1)
        {
            return null;
        }

        // A node that is offline counts too, since it comes back with the program that it has.
        var ring = AskDaemon();
        if (config.IsKeyImplied && ring?.IsKeyless is null)
        {
            return $"{config.File} has no crypto_cipher. The running ring has no key then, and this version uses one.";
        }

        return ring is null ? null : RefusedMember(config, key, ring);
    }

    private static string? RefusedMember(CorosyncConfig config, byte[] key, MembershipReport ring)
    {
        var others = ring.Members.Where(static member => member is { Present: true, Local: false }).ToList();
        if (others.Count == 0)
        {
            return null;
        }

        HashSet<IPAddress> listed = config.Crypto.Enabled ? [] : Resolve(config.Nodes.SelectMany(n => n.Addresses));
        bool IsUnlisted(MemberReport member) => !listed.Overlaps(Resolve(member.Addresses));
        if (!config.Crypto.Enabled && others.Find(IsUnlisted) is { } unlisted)
        {
            return $"{unlisted.Name} is not in the nodelist, and a ring without a key admits no other address.";
        }

        if (Listen(config, key, ring.NodeId, [.. others.Select(static m => m.NodeId)], listed) is not { } sender)
        {
            return null;
        }

        if (!config.Crypto.Enabled && !listed.Contains(sender))
        {
            return $"A node sends from {sender}, and a ring without a key admits only the addresses of its nodelist.";
        }

        return $"{sender} does not send with the key, cipher and cluster_name of this node's files. They are not "
            + "reloaded, or differ between the nodes.";
    }

    private static IPAddress? Listen(
        CorosyncConfig config, byte[] key, uint self, HashSet<uint> others, HashSet<IPAddress> listed)
    {
        try
        {
            return RingTap.FindRefused(config, key, self, others, listed);
        }
        catch (SocketException e)
        {
            // A container may forbid raw sockets, which must not block every upgrade there.
            Console.Error.WriteLine($"WARNING: cannot check that the ring runs with these files: {e.Message}");
            return null;
        }
    }

    /// <summary>The interface of a link-local address is left out, as in <see cref="RingTap"/>.</summary>
    private static HashSet<IPAddress> Resolve(IEnumerable<string> hosts) =>
        [.. hosts.SelectMany(HostText.Resolve).Select(static a => new IPAddress(a.GetAddressBytes()))];

    /// <summary>Returns null if no daemon responds.</summary>
    public static MembershipReport? AskDaemon()
    {
        using var daemon = new ControlConnection(null, TimeSpan.FromSeconds(30));
        try
        {
            return daemon.Membership();
        }
        catch (CibException)
        {
            return null;
        }
    }
}
