using System.Xml.Linq;
using Buoy.Agents.Balancer;
using Buoy.Cluster.Migrations;
using Buoy.Features.Alerts;
using Buoy.Features.Floor;
using Buoy.Features.Machine;
using Buoy.Linux;
using Buoy.Linux.Files;
using static Buoy.Features.Backups.BackupFiles;

namespace Buoy.Features.Backups;

/// <summary>Finds what a new machine needs to become a node of this cluster, and what the operator must know.</summary>
internal sealed class BackupSurvey
{
    private const string Certbot = "/etc/letsencrypt";

    /// <summary>
    /// The size limit for a file that the configuration names. A resource may name a database or a disk image.
    /// </summary>
    private const long MaxNamedFile = 128 << 20;

    private readonly List<string> _whole, _drafts = [], _invalid = [];

    /// <summary>
    /// The packages of the programs that scripts appear to run. This is a guess, so a restore does not require them.
    /// </summary>
    private readonly SortedSet<string> _likelyPackages = new(StringComparer.Ordinal);

    public BackupSurvey(string state, XElement cib)
    {
        _whole =
        [
            "/etc/haproxy", "/etc/corosync", NodeFiles.BalancerVariables,
            .. FilePaths.Matching("/etc/default", "buoy*"),
            .. FilePaths.Matching("/etc/systemd/system", "buoy*.d"), "/etc/systemd/system/haproxy.service.d",
            $"{state}/cib", $"{state}/acme", $"{state}/{AlertStore.FileName}", $"{state}/{StateMigrations.FileName}",
            .. FilePaths.Matching("/var/lib/corosync", "ringid_*"),
        ];
        Files.AddWhole(_whole);
        List<string> ofCib = [.. NamedPaths.OfCib(cib).Distinct().Where(IsLasting)];
        List<string> named =
        [
            .. ofCib, .. NamedPaths.Balancers(cib).SelectMany(AddBalancer),
            .. NamedPaths.LuaLibraries(), .. NamedPaths.InLines(File.ReadLines(NodeFiles.Corosync)),
            .. ExternalService.Units.SelectMany(NamedPaths.OfUnit),
            .. from recipient in new AlertStore(state).Read().Recipients
               where recipient.Kind == Control.RecipientKind.Command
               select recipient.Target,
        ];
        Files.Add(named, MaxNamedFile);
        named.AddRange(AddCertbot());
        AddScripts(named);
        NameOnly(
            from unit in NamedPaths.Units(cib)
            from path in NamedPaths.UsedByUnit(unit)
            select ($"the unit {unit}", path));
        NameOnly(
            from script in Files.Items
            where script.Content is not null && Path.GetExtension(script.Path) == ".lua"
            let code = File.ReadLines(script.Path).Select(static line => line.Split("--")[0])
            from path in NamedPaths.InLines(code)
            select ($"the script {script.Path}", path));
        foreach (string directory in ofCib.Where(path => path != "/" && Directory.Exists(path) && !IsInWhole(path)))
        {
            Files.LeftOut[Path.Join(directory, "*")] = "the CIB names only the directory";
        }

        Warnings.AddRange(
            from path in ofCib
            where FileIdentity.IsRegular(path) && FileIdentity.SizeOf(path) == 0
            select $"a restore puts the empty file {path} on every node. If it is a flag, back up without it");
        AddCommitted(ServedTrees.In(state), new Cib.CibResources(cib));
    }

    public BackupFiles Files { get; } = new();

    public List<string> Warnings { get; } = [];

    public IEnumerable<string> Notes()
    {
        foreach (var item in Files.Items.Where(i => i.Content is not null && !IsInWhole(i.Path)))
        {
            yield return $"Also taken: {item.Path}";
        }

        if (_whole.Contains(Certbot))
        {
            yield return $"Also taken: {Certbot}. After a restore, install certbot on {HostName.Full} again";
        }

        foreach (var (path, why) in Files.LeftOut)
        {
            yield return $"Not taken: {path}, because {why}";
        }

        if (Files.Packages.Count > 0)
        {
            var packages = Files.Packages.Values.Distinct().Order(StringComparer.Ordinal);
            yield return $"A new machine needs the packages: {string.Join(' ', packages)}";
        }

        var likely = _likelyPackages.Except(Files.Packages.Values).ToList();
        yield return "A script may need more packages"
            + (likely.Count > 0 ? $", such as: {string.Join(' ', likely)}" : ", for the programs that it runs");
        yield return "A backup cannot know what a script or another service reads. Link such files into /etc/corosync";
    }

    private void AddCommitted(ServedTrees served, Cib.CibResources resources)
    {
        var replaced = served.Stored().Where(name => resources.Find(name) is not null).Select(served.IndexOf)
            .OfType<string>()
            .SelectMany(index => CommittedFiles.PutInto(Files, FileTree.Read(index), _drafts)).ToList();
        Warnings.AddRange(replaced.Distinct().Select(
            static path => $"{path} has an edit that is not committed, and the backup has what serves"));
        if (replaced.Count == 0)
        {
            Warnings.AddRange(_invalid.Select(
                static path => $"{path} has an error, which a restore brings back. haproxy -c -f {path} names it"));
        }
    }

    private bool IsInWhole(string path) => _whole.Exists(top => LinkPath.IsWithin(path, top));

    /// <summary>
    /// Adds the files that a balancer loads, and returns the other paths that its configuration names.
    /// </summary>
    private List<string> AddBalancer(List<string> files)
    {
        var (read, words, isValid) = NamedPaths.OfBalancer(files);
        if (!isValid && Path.Exists(files[0]))
        {
            _invalid.Add(files[0]);
        }

        _drafts.AddRange(read.Paths);
        Files.Add(read.Paths, BackupArchive.MaxBytes);
        return [.. words.Except(read.Paths)];
    }

    /// <summary>
    /// Adds certbot's directory if the backup has a certificate from it. A hook usually copies the certificate, so it
    /// is recognized by its content.
    /// </summary>
    /// <returns>The paths in certbot's settings, such as hooks and credentials.</returns>
    private List<string> AddCertbot()
    {
        var issued = FilePaths.Matching($"{Certbot}/archive", "*")
            .SelectMany(static lineage => FilePaths.Matching(lineage, "cert*.pem"))
            .Where(FileIdentity.IsRegular).Select(File.ReadAllBytes).Where(static pem => pem.Length > 0).ToList();
        bool IsFromCertbot(BackupItem item) =>
            LinkPath.IsWithin(item.Path, Certbot) || issued.Exists(pem => item.Content.AsSpan().IndexOf(pem) >= 0);
        if (!Files.Items.Any(IsFromCertbot))
        {
            return [];
        }

        _whole.Add(Certbot);
        Files.AddWhole([Certbot]);
        var settings = FilePaths.Matching($"{Certbot}/renewal", "*.conf").SelectMany(File.ReadLines);
        List<string> named = [.. NamedPaths.InLines(settings)];
        Files.Add(named, MaxNamedFile);
        return named;
    }

    /// <summary>
    /// Adds the scripts that other scripts run. Other files that scripts name are only reported, because they may be
    /// logs or one node's flag files.
    /// </summary>
    private void AddScripts(List<string> named)
    {
        var lines = named.Distinct().Where(path => IsLasting(path) && File.Exists(path) && Files.Has(path))
            .SelectMany(NamedPaths.ScriptLines).ToLookup(static l => l.File, static l => l.Text);
        Files.Add(lines.Select(static script => script.Key), MaxNamedFile);
        var taken = lines.Where(script => Files.Has(script.Key)).ToList();
        NameOnly(
            from script in taken
            from path in NamedPaths.InLines(script)
            select ($"the script {script.Key}", path));
        var programs = taken.SelectMany(static script => script).SelectMany(NamedPaths.ProgramsWithoutPath);
        var owners = PackageDatabase.Find(programs.Select(LinkPath.Resolve).Distinct());
        _likelyPackages.UnionWith(owners.Values.Select(static owner => owner.Package));
    }

    /// <summary>
    /// Reports files, or their packages, without adding them to the backup. They may be specific to one node.
    /// </summary>
    private void NameOnly(IEnumerable<(string User, string Path)> uses)
    {
        var used = (from use in uses
                    where IsLasting(use.Path) && File.Exists(use.Path) && !Files.Has(use.Path)
                    select (use.User, Path: LinkPath.Resolve(use.Path))).DistinctBy(static use => use.Path).ToList();
        var owners = PackageDatabase.Find(used.Select(static use => use.Path));
        foreach (var (user, path) in used)
        {
            if (owners.TryGetValue(path, out var owner) && owner.IsUnchanged(path))
            {
                Files.Packages[path] = owner.Package;
                continue;
            }

            Files.LeftOut.TryAdd(path, $"only {user} names it");
        }
    }
}
