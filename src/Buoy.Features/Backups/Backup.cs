using System.Text;
using System.Xml.Linq;
using Buoy.Cib.Persistence;
using Buoy.Features.Floor;
using Buoy.Membership.Configuration;
using Buoy.Membership.Transport;

namespace Buoy.Features.Backups;

/// <summary>
/// The content of a backup archive. Its methods throw <see cref="FormatException"/> if it is damaged.
/// </summary>
/// <param name="packages">Maps the path of each file that the backup relies on to the package that provides it.</param>
internal sealed class Backup(IReadOnlyCollection<BackupItem> items, IReadOnlyDictionary<string, string> packages)
{
    private readonly ILookup<string, BackupItem> _byPath = items.ToLookup(static i => i.Path);

    public IReadOnlyCollection<BackupItem> Items => items;

    public IReadOnlyDictionary<string, string> Packages => packages;

    /// <summary>The node that made the backup, or null if the archive does not name it.</summary>
    public BackupOrigin? Origin { get; init; }

    public NodeLocalFiles NodeLocal => field ??= new(this, Cib());

    /// <summary>
    /// The daemon's CIB file. Its usual path is tried first, because an operator may keep an export with the same name
    /// elsewhere.
    /// </summary>
    public BackupItem CibFile => Find($"{ThisProgram.StateDirectory}/cib/{CibStore.FileName}")
        ?? items.LastOrDefault(static i => Path.GetFileName(i.Path) == CibStore.FileName)
        ?? throw MissingFile(CibStore.FileName);

    /// <summary>The text of the state directory's format number, or null if the backup has none.</summary>
    public string? Format
    {
        get
        {
            string? state = Path.GetDirectoryName(Path.GetDirectoryName(CibFile.Path));
            byte[]? content = Find($"{state}/{Cluster.Migrations.StateMigrations.FileName}")?.Content;
            return content is null ? null : Encoding.UTF8.GetString(content);
        }
    }

    /// <summary>Finds the entry for a path, following the symbolic links inside the archive.</summary>
    public BackupItem? Find(string path) =>
        _byPath[LinkPath.Steps(path, at => _byPath[at].LastOrDefault()?.Link).LastOrDefault("/")].LastOrDefault();

    public CorosyncConfig ReadCorosyncConfig()
    {
        try
        {
            byte[] text = Find(NodeFiles.Corosync)?.Content ?? throw MissingFile("corosync.conf");
            return CorosyncConfig.Parse(Encoding.UTF8.GetString(text), NodeFiles.Corosync);
        }
        catch (CorosyncConfigException e)
        {
            throw new FormatException($"in the backup, {e.Message}");
        }
    }

    public byte[] KeyOf(CorosyncConfig ring)
    {
        if (ring is { Key: not null, KeyFile: null } or { Crypto.Enabled: false })
        {
            return Membership.Host.Authkey.Read(ring, null);
        }

        string path = ring.KeyFile ?? NodeFiles.Key;
        if (Find(path)?.Content is { Length: >= DatagramCrypto.MinKeySize } key)
        {
            return key;
        }

        return Membership.Host.Authkey.Read(ring, null);
    }

    /// <summary>Parses the CIB. Throws if its digest is wrong, because the daemon would not load such a file.</summary>
    public XElement Cib()
    {
        string? stored = Path.GetDirectoryName(CibFile.Path);
        var digests = items.Where(i => Path.GetDirectoryName(i.Path) == stored && i.Path.Contains(".sig"))
            .Select(static i => Encoding.ASCII.GetString(i.Content ?? []).Trim());
        byte[] content = CibFile.Content ?? [];
        if (!digests.Contains(CibStore.Digest(content)))
        {
            throw new FormatException($"{CibFile.Path} in the backup was edited or is damaged, so no daemon would "
                + "load it. Leave that file as the daemon wrote it, and make changes with crm configure");
        }

        return Buoy.Cib.CibDocument.Parse(Encoding.UTF8.GetString(content)).Root;
    }

    private static FormatException MissingFile(string name) => new($"this is no backup of Buoy: it has no {name}");
}
