using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Merging;
using Buoy.Cluster.Witness;

namespace Buoy.Cluster.Controller;

/// <summary>This node's copy of the CIB: the same version and bytes on every member after the same messages.</summary>
internal sealed class CibReplica(XElement root)
{
    /// <summary>The client's name in changes that the cluster makes by itself.</summary>
    public const string OwnClient = "crmd";

    private const string QuorateAttribute = "last_quorate";

    /// <summary>The status elements that store the default protection.</summary>
    private const string AutoAttribute = "protects_by_default", KubernetesAttribute = "protects_kubernetes";
    private static readonly string[] Sections = ["crm_config", "nodes", "resources", "constraints"];

    private (long Epoch, ulong Ring) _quorate = TakeLastQuorate(root);

    public XElement Root { get; private set; } = Complete(root);

    public CibHistory History { get; set; } = CibHistory.TakeFrom(root);

    public HistoryMark HistoryMark => new(History.Origin, History.Digest);

    /// <summary>
    /// Whether the last change of the configuration was made with quorum. If two partitions made changes with the same
    /// epoch, the one with quorum is the one that was acknowledged.
    /// </summary>
    public bool HadQuorum { get; private set; } = (string?)root.Attribute("have-quorum") != "0";

    /// <summary>The epoch of the last change that was made with quorum.</summary>
    public long QuorateEpoch => HadQuorum ? Number("epoch") : _quorate.Epoch;

    /// <summary>
    /// The ring in which the last change with quorum was made, or 0 if unknown. A node may apply a change in a ring
    /// that the others have already left, so two changes with quorum can have the same epoch. The one from the later
    /// ring is the one that was acknowledged.
    /// </summary>
    public ulong QuorateRing => _quorate.Ring;

    /// <summary>
    /// The default protection mode of the release that created the cluster. It is kept because the servers are set up
    /// for the source address that this mode gives. No edit of the configuration changes it.
    /// </summary>
    public ProtectionMode DefaultProtection { get; set; } = TakeDefaultProtection(root);

    /// <summary>The ring in which changes are made now.</summary>
    public ulong Ring { get; set; }

    public CibVersion Version => new(Number("admin_epoch"), Number("epoch"), Number("num_updates"));

    public XElement Configuration => Root.Element("configuration")!;

    public XElement Status => Root.Element("status")!;

    /// <summary>Returns the CIB that a node starts with if it has stored none.</summary>
    public static XElement OfNewCluster()
    {
        var root = CibDocument.Empty().Root;
        root.Element("status")!.Add(new XElement(KubernetesAttribute));
        return root;
    }

    /// <summary>MD5 of the unformatted text, in hex: differs where two replicas differ.</summary>
    public string Digest() =>
        Md5.Hex(Root.ToString(SaveOptions.DisableFormatting));

    /// <summary>
    /// Returns the CIB as it is written to disk: without the live status, and without attributes that are valid only in
    /// one view.
    /// </summary>
    public string Persistent()
    {
        var copy = new XElement(Root);
        copy.Element("status")!.RemoveNodes();
        if (!HadQuorum || QuorateRing > 0)
        {
            // The schema allows this element only in the status section.
            copy.Element("status")!.Add(new XElement(
                QuorateAttribute, new XAttribute("epoch", QuorateEpoch), new XAttribute("ring", QuorateRing)));
        }

        if (DefaultProtection != ProtectionMode.Off)
        {
            copy.Element("status")!.Add(
                new XElement(DefaultProtection == ProtectionMode.Auto ? AutoAttribute : KubernetesAttribute));
        }

        copy.Element("status")!.Add(History.ToXml());
        copy.SetAttributeValue("num_updates", 0);
        copy.SetAttributeValue("have-quorum", HadQuorum ? null : "0");
        copy.SetAttributeValue("dc-uuid", null);
        return copy.ToString();
    }

    /// <param name="hadQuorum">
    /// The <see cref="HadQuorum"/> of the replica that the CIB comes from, or null to keep this replica's.
    /// </param>
    public void Replace(XElement root, bool? hadQuorum = null, (long Epoch, ulong Ring)? quorate = null)
    {
        Root = Complete(root);
        HadQuorum = hadQuorum ?? HadQuorum;
        _quorate = quorate ?? _quorate;
    }

    public void BumpUpdates() => Set("num_updates", Number("num_updates") + 1);

    /// <summary>
    /// Records a change of the configuration: increments epoch, resets num_updates, and notes who made the change.
    /// </summary>
    /// <param name="above">An epoch that the new one must exceed.</param>
    /// <param name="repeated">See <see cref="CibHistory.After"/>.</param>
    public void BumpEpoch(
        long at, string origin, string client, string user, long above = 0, IReadOnlySet<string>? repeated = null)
    {
        _quorate.Epoch = QuorateEpoch;
        HadQuorum = (string?)Root.Attribute("have-quorum") != "0";

        // Ring numbers start again on a new node or with another membership engine, so the highest is kept.
        if (HadQuorum)
        {
            _quorate.Ring = Math.Max(Ring, _quorate.Ring);
        }

        var rank = ChangeRank.Automatic;
        if (client != OwnClient)
        {
            rank = HadQuorum || ServesAlone() ? ChangeRank.WithQuorum : ChangeRank.WithoutQuorum;
        }

        History = History.After(new CibChange(rank, at, origin, user), Root, repeated);
        Set("epoch", Math.Max(Number("epoch"), above) + 1);
        Set("num_updates", 0);
        // As ctime(3) writes it, which is what Pacemaker's tools read.
        var t = DateTimeOffset.FromUnixTimeSeconds(at);
        Root.SetAttributeValue("cib-last-written", t.ToString("ddd MMM ", CultureInfo.InvariantCulture)
            + t.Day.ToString(CultureInfo.InvariantCulture).PadLeft(2) + t.ToString(" HH:mm:ss yyyy",
                CultureInfo.InvariantCulture));
        Root.SetAttributeValue("update-origin", origin);
        Root.SetAttributeValue("update-client", client);
        Root.SetAttributeValue("update-user", user);
    }

    /// <summary>
    /// Returns the effective value of a cluster option by any of its names, or null if it is not set.
    /// </summary>
    public string? Option(string name) => Cib.ClusterProperties.Value(Root, name);

    /// <summary>
    /// Reads and removes the record of the last change with quorum. If the file has none, only its last change counts
    /// as made without quorum.
    /// </summary>
    private static (long Epoch, ulong Ring) TakeLastQuorate(XElement root)
    {
        var mark = root.Element("status")?.Element(QuorateAttribute);
        mark?.Remove();
        if (!long.TryParse((string?)mark?.Attribute("epoch"), out long epoch))
        {
            epoch = long.TryParse((string?)root.Attribute("epoch"), out long current) ? current - 1 : 0;
        }

        return (epoch, ulong.TryParse((string?)mark?.Attribute("ring"), out ulong ring) ? ring : 0);
    }

    private static ProtectionMode TakeDefaultProtection(XElement root)
    {
        if (TakeFlag(root, AutoAttribute))
        {
            return ProtectionMode.Auto;
        }

        return TakeFlag(root, KubernetesAttribute) ? ProtectionMode.Kubernetes : ProtectionMode.Off;
    }

    private static bool TakeFlag(XElement root, string name)
    {
        var mark = root.Element("status")?.Element(name);
        mark?.Remove();
        return mark is not null;
    }

    private static XElement Complete(XElement root)
    {
        var configuration = root.Element("configuration");
        if (configuration is null)
        {
            configuration = new XElement("configuration");
            root.AddFirst(configuration);
        }

        foreach (string s in Sections.Where(s => configuration.Element(s) is null))
        {
            configuration.Add(new XElement(s));
        }

        if (root.Element("status") is null)
        {
            root.Add(new XElement("status"));
        }

        return root;
    }

    /// <summary>
    /// Returns whether the cluster has at most two nodes, no witness, and ignores quorum. Either node then acts as the
    /// whole cluster while it is alone.
    /// </summary>
    private bool ServesAlone() => Option("no-quorum-policy") == "ignore" && WitnessCoordinator.HostOf(Root) is null
        && Configuration.Element("nodes")!.Elements().Count() <= 2;

    private long Number(string name) => long.TryParse((string?)Root.Attribute(name), out long n) ? n : 0;

    private void Set(string name, long value) => Root.SetAttributeValue(name,
        value.ToString(CultureInfo.InvariantCulture));
}
