using Buoy.Balancer.Loading;
using Buoy.Cib;
using Buoy.Linux;
using Buoy.Service;
using Buoy.Setup;
using Buoy.Shell.Cluster;

namespace Buoy.Daily;

/// <summary>Collects what a new machine needs to become this node, or another of its cluster.</summary>
internal sealed class BackupFiles
{
    private const int MostLinks = 40;

    /// <summary>The kernel or a package provides these.</summary>
    private static readonly string[] OfTheSystem =
    [
        "/dev/", "/proc/", "/sys/", "/run/", "/var/run/", "/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/",
        "/usr/share/ca-certificates/", "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/ca-trust/", "/etc/resolv.conf",
    ];

    private readonly SortedDictionary<string, BackupItem> _items = new(StringComparer.Ordinal);
    private readonly HashSet<string> _walked = [];

    /// <summary>Each directory comes before its content.</summary>
    public IReadOnlyCollection<BackupItem> Items => _items.Values;

    public List<string> Warnings { get; } = [];

    public static BackupFiles Of(string state)
    {
        var files = new BackupFiles();
        string[] usual =
        [
            "/etc/haproxy", "/etc/corosync", NodeFiles.BalancerVariables, .. Matching("/etc/default", "buoy*"),
            .. Matching("/etc/systemd/system", "buoy*.d"), "/etc/systemd/system/haproxy.service.d",
            $"{state}/cib", $"{state}/acme", .. Matching("/var/lib/corosync", "ringid_*"),
        ];
        Array.ForEach(usual, path => files.Add(path, withContent: true));
        var resources = new CibResources(CibDocument.Parse(File.ReadAllText($"{state}/cib/cib.xml")).Root).Primitives;
        var balancers = resources.Where(static r => r.IsBalancer).Select(ServiceModel.FilesOf)
            .DefaultIfEmpty(Migrate.InstalledStack.BalancerFiles());
        foreach (string path in balancers.SelectMany(files.NamedByBalancer).Concat(resources.SelectMany(NamedBy)))
        {
            files.Add(path, withContent: false);
        }

        return files;
    }

    /// <summary>With the directories above it, and with each link on its way and what that leads to.</summary>
    /// <param name="withContent">Of a directory.</param>
    public void Add(string path, bool withContent, int links = 0)
    {
        bool isOfTheSystem = Array.Exists(OfTheSystem, prefix => path.StartsWith(prefix, StringComparison.Ordinal));
        if (isOfTheSystem || links > MostLinks || !Path.Exists(path))
        {
            return;
        }

        string at = "";
        foreach (string name in path.Split('/', StringSplitOptions.RemoveEmptyEntries))
        {
            (string parent, at) = (at + "/", $"{at}/{name}");
            if (new FileInfo(at).LinkTarget is { } target)
            {
                _items[at] = new(at, FilePermissions.Own(FilePermissions.AllBits), null, target);
                Add(Path.GetFullPath(target + path[at.Length..], parent), withContent, links + 1);
                return;
            }

            if (!_items.ContainsKey(at))
            {
                // A socket or a pipe has no length, and must not be opened.
                _items[at] = new(at, FilePermissions.Of(at),
                    Directory.Exists(at) ? null : new FileInfo(at).Length == 0 ? [] : File.ReadAllBytes(at));
            }
        }

        if (withContent && _walked.Add(at))
        {
            Array.ForEach(Matching(at, "*"), entry => Add(entry, withContent: true));
        }
    }

    private static string[] Matching(string directory, string pattern) =>
        Directory.Exists(directory) ? Directory.GetFileSystemEntries(directory, pattern) : [];

    /// <summary>Its scripts, an agent of the user's own, and BIRD's file.</summary>
    private static IEnumerable<string> NamedBy(CibPrimitive resource)
    {
        var scripts = from parameter in resource.Parameters.SelectMany(static values => values)
                      where resource.Provider == "buoy" || resource.IsBuiltInFloatingIp
                      from line in ScriptFiles.Lines(parameter.Value, "", null, [])
                      where line.Place is { Length: > 0 }
                      select line.Place![..line.Place!.LastIndexOf(':')];
        foreach (string script in scripts.Distinct())
        {
            yield return script;
        }

        if (resource is { Class: "ocf", Provider: not ("buoy" or "heartbeat" or "pacemaker") })
        {
            yield return $"/usr/lib/ocf/resource.d/{resource.Provider}/{resource.Type}";
        }

        if (resource.Value("announce") == "route")
        {
            yield return BirdFile.Path;
        }
    }

    private IEnumerable<string> NamedByBalancer(List<string> files)
    {
        var list = new FileList();
        var loaded = NamedFiles.Record(list, null, () => ConfigurationLoader.Load(files, LoadOptions.OfThisNode()));
        if (loaded.Config is null && Path.Exists(files[0]))
        {
            Warnings.Add($"{files[0]} has an error, which a restore brings back. haproxy -c -f {files[0]} names it");
        }

        return list.Paths;
    }
}
