using System.Security.Cryptography;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Service.Verdicts;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Levels;

/// <summary>crm cluster witness: a third machine decides which of two nodes continues when they lose contact.</summary>
internal sealed class WitnessCommand(Crm crm)
{
    private const string Host = "quorum-witness", Key = "quorum-witness-password", Authority = "quorum-witness-ca";
    private const int KeyBytes = 32;

    /// <summary>Runs the command. Returns false after printing an error.</summary>
    public bool Run(IReadOnlyList<string> a)
    {
        CibDocument cib = crm.Source.Query();
        switch (a)
        {
            case []:
                return Show(cib);
            case ["add", var host]:
                return IsPair(cib) && Add(cib, host, null);
            case ["add", var host, var code]:
                return IsPair(cib) && Add(cib, host, code);
            case ["lease", var secret, _, ..]:
                return IsPair(cib) && AddLease(cib, secret, [.. a.Skip(2)]);
            case ["remove"]:
                return Remove(cib);
            case ["key"] when cib.Property(Authority) is not null:
                crm.Messages.Error("cluster.witness: a Lease decides here, and has no key: remove it first");
                return false;
            case ["key"]:
                crm.Output.Write($"{Name(cib)} {KeyOf(cib) ?? CreateAndStoreKey()}\n");
                return true;
            default:
                crm.Messages.Error("cluster.witness: expected add HOST [CODE], lease SECRET SERVER..., remove, key, "
                    + "or nothing to see how it stands");
                return false;
        }
    }

    private bool Show(CibDocument cib)
    {
        if (cib.Property(Host) is not { Length: > 0 } host)
        {
            crm.Output.Write("no witness\n");
            return true;
        }

        var m = crm.Connection.Membership();
        string state = m.Witness is { } w ? WitnessText.Line(w, m) : "the daemon does not ask it yet";
        crm.Output.Write($"{host}: {state}\n");
        return true;
    }

    private bool IsPair(CibDocument cib)
    {
        int nodes = cib.Nodes().Count();
        if (nodes > 2)
        {
            crm.Messages.Error($"cluster.witness: a witness decides between two nodes, and this cluster has {nodes}: "
                + "their majority decides");
        }

        return nodes <= 2;
    }

    private bool AddLease(CibDocument cib, string secret, string[] servers)
    {
        // The node names are added because many clusters keep the default name from their package.
        var nodes = cib.Root.Elements("configuration").Elements("nodes").Elements("node")
            .Select(static n => n.NodeName).Order(StringComparer.Ordinal);
        var floating = new CibResources(cib.Root).Primitives.SelectMany(static p => p.Addresses);
        LeaseAccess lease;
        try
        {
            lease = crm.Services.ReserveLease(
                new LeaseOptions(secret, servers, $"{Name(cib)} ({string.Join(' ', nodes)})", [.. floating]));
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            crm.Messages.Error($"cluster.witness: {e.Message}");
            return false;
        }

        Use(cib, lease.Address, lease.Token, lease.Authority);
        return true;
    }

    private bool Add(CibDocument cib, string host, string? code)
    {
        if (code is null && (KeyOf(cib) is null || cib.Property(Authority) is not null))
        {
            crm.Messages.Error($"cluster.witness: expected the code that buoy witness printed on {host}; without one "
                + "the witness must have this cluster's key already (crm cluster witness key)");
            return false;
        }

        // Enrolling generates a new key, so that a key known to one witness is never given to another.
        string key = code is null ? KeyOf(cib)! : GenerateKey();
        if (code is not null && crm.Services.EnrolAtWitness(host, code, Name(cib), Convert.FromBase64String(key)) is
            { } problem)
        {
            crm.Messages.Error($"cluster.witness: {problem}");
            return false;
        }

        Use(cib, host, key, null);
        return true;
    }

    private void Use(CibDocument cib, string host, string key, string? authority)
    {
        var edits = new CibEdits(crm.Source, "crm_attribute");
        edits.SetProperty(Authority, authority);
        edits.SetProperty(Key, key);
        edits.SetProperty(Host, host);
        crm.Messages.Info($"{host} decides from now on which node goes on when they lose each other");
        if (cib.Property("no-quorum-policy") == "ignore")
        {
            crm.Messages.Info("no-quorum-policy=ignore does not apply meanwhile: a node that the witness refuses stops "
                + "its "
                + "resources");
        }
    }

    private bool Remove(CibDocument cib)
    {
        if (cib.Property(Host) is null && cib.Property(Key) is null)
        {
            crm.Messages.Error("cluster.witness: there is none");
            return false;
        }

        var edits = new CibEdits(crm.Source, "crm_attribute");
        edits.SetProperty(Host, null);
        edits.SetProperty(Key, null);
        edits.SetProperty(Authority, null);
        crm.Messages.Info("no witness decides any more: nodes that lose each other do what two_node and "
            + "no-quorum-policy say");
        return true;
    }

    private string CreateAndStoreKey()
    {
        string key = GenerateKey();
        new CibEdits(crm.Source, "crm_attribute").SetProperty(Key, key);
        return key;
    }

    private static string GenerateKey() => Convert.ToBase64String(RandomNumberGenerator.GetBytes(KeyBytes));

    private static string? KeyOf(CibDocument cib) => cib.Property(Key) is { Length: > 0 } key ? key : null;

    private static string Name(CibDocument cib)
    {
        if (cib.Property("cluster-name") is { Length: > 0 } name)
        {
            return name.Replace(' ', '-');
        }

        return "cluster";
    }
}
