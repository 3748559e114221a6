using System.Security.Cryptography;
using System.Text;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Cib.Persistence;
using Buoy.Control;
using Buoy.Features.Apply.Sharing;
using Buoy.Features.Floor;
using Buoy.Linux.Files;
using Buoy.Membership.Configuration;
using Buoy.Service;

namespace Buoy.Features.Backups;

/// <summary>
/// Describes what must be equal on all nodes, in lines of the form "DIGEST PART": the CIB, the node list and the
/// built-in balancer's files.
/// </summary>
internal static class NodeDescription
{
    private const string CibPart = "the CIB", NodesPart = "the node list";

    /// <summary>The cluster writes these properties itself.</summary>
    private static readonly string[] Automatic =
        ["dc-version", "cluster-infrastructure", "cluster-name", "have-watchdog", "last-lrm-refresh"];

    public static XElement? StoredCib()
    {
        string directory = $"{ThisProgram.StateDirectory}/cib";
        if (Directory.Exists(directory))
        {
            return new CibStore(directory, DirectorySync.Sync).Load().Document?.Root;
        }

        return null;
    }

    /// <summary>Returns the files that the newest process of each built-in balancer has loaded on this node.</summary>
    public static IEnumerable<(string Resource, FileList Files)> LoadedLists() =>
        from path in FilePaths.Matching(ControlPaths.RunDirectory, "balancer-*.loaded")
        let files = FileList.Read(path)
        where files is not null
        select (Agents.BalancerContext.NameOf(Path.GetFileNameWithoutExtension(path)["balancer-".Length..]), files);

    /// <param name="ringFile">The path of corosync.conf.</param>
    public static string OfThisNode(string ringFile)
    {
        var cib = StoredCib() ?? CibDocument.Empty().Root;
        var loaded = LoadedLists().ToLookup(static l => l.Resource, static l => l.Files);
        var files = from balancer in new CibResources(cib).Primitives
                    where balancer.IsBalancer
                    let named = ServiceModel.FilesOf(balancer)
                    let local = LocalFilesOf(balancer)
                    from path in named.Union(loaded[balancer.Id].SelectMany(static l => l.Paths))
                    where !local.Contains(path) && FileIdentity.IsRegular(path)
                    select $"{Digest(File.ReadAllBytes(path))} {path}";
        return string.Join('\n',
            [$"{Digest(cib)} {CibPart}", $"{Digest(CorosyncConfig.Load(ringFile))} {NodesPart}", .. files]);
    }

    public static LocalFiles LocalFilesOf(CibPrimitive balancer) => new(balancer.Meta(LocalFiles.Attribute) ?? "",
        Path.GetDirectoryName(Path.GetFullPath(ServiceModel.FilesOf(balancer)[0])) ?? "/");

    /// <summary>The parts of a description that this machine would not have after a restore.</summary>
    public static List<string> Differences(string description, Backup backup)
    {
        bool Matches(string digest, string part) => part switch
        {
            CibPart => digest == Digest(backup.Cib()),
            NodesPart => digest == Digest(backup.ReadCorosyncConfig()),

            // A file that is not in the backup belongs to a package or to the machine, or was added later.
            ['/', ..] => backup.Find(part)?.Content is { } content ? digest == Digest(content) : File.Exists(part),
            _ => true,
        };

        return [.. description.Split('\n').Select(static line => line.Split(' ', 2))
            .Where(words => !Matches(words[0], words[^1])).Select(static words => words[^1])];
    }

    public static string Digest(XElement cib)
    {
        var configuration = new XElement(cib.Element("configuration")!);
        configuration.Elements("crm_config").Descendants("nvpair")
            .Where(static p => Automatic.Contains(p.NameAttribute)).Remove();
        configuration.Descendants()
            .Where(static e => !e.HasElements && e.Name.LocalName is "node" or "cluster_property_set").Remove();
        return Digest(configuration.Descendants().Select(static e => $"{e.Ancestors().Count()} {e.Name} "
            + string.Join(' ', e.Attributes().Select(static a => $"{a}").Order(StringComparer.Ordinal))));
    }

    private static string Digest(CorosyncConfig ring) => Digest(ring.Nodes
        .Select(static n => $"{n.NodeId} {string.Join(' ', n.Addresses)}").Order(StringComparer.Ordinal));

    private static string Digest(IEnumerable<string> lines) => Digest(Encoding.UTF8.GetBytes(string.Join('\n', lines)));

    private static string Digest(byte[] content) => Convert.ToHexStringLower(SHA256.HashData(content), 0, 8);
}
