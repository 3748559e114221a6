using System.IO.Hashing;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>
/// Digests of this process's runtime state, for the <see cref="BalancerRoster"/>. There is one for each part: a server,
/// frontend, list or certificate. They are computed from the state itself, not from the journal. A part is read again
/// only once its changes have paused, so neither an idle nor a busy map costs anything. What each node finds out for
/// itself is left out: health, DNS, agents, and what rules or ACME write.
/// </summary>
internal sealed class RuntimeDigests
{
    /// <summary>
    /// Replaces both digests of a node-local server, so that such a server never differs between nodes.
    /// </summary>
    private const long OwnServer = 1;

    private readonly ControlPlane _plane;
    private readonly Func<ServerRuntime, bool> _isOwn;

    /// <summary>
    /// Parts in which a newer file has overridden a command. A balancer that has run the command must not repair them.
    /// </summary>
    private readonly HashSet<string> _superseded = [];

    /// <summary>The host names of servers, which are no part of their digests.</summary>
    private readonly Dictionary<string, string> _hosts = [];
    private readonly Dictionary<string, long> _bases = [];

    /// <summary>Parts that have changed since the last report, and in the period before that.</summary>
    private HashSet<string> _changed = [], _settling = [];

    /// <summary>Parts that may differ from their definition in the files.</summary>
    private readonly HashSet<string> _touched = [];

    /// <summary>Must be called before any command runs.</summary>
    public RuntimeDigests(ControlPlane plane, Func<ServerRuntime, bool> isOwn)
    {
        _plane = plane;
        _isOwn = isOwn;
        var config = plane.State.Config;
        foreach (var s in plane.Servers.Where(static s => !s.Config.Dynamic))
        {
            _bases[Journal.KeyOf("server", s.FullName)] = DigestOf(ServerChanges.Configured(s));
            _hosts[Journal.KeyOf("server", s.FullName)] = $"{s.Config.Host}:{s.Config.Port}";
        }

        foreach (var list in config.Patterns.References)
        {
            _bases[Journal.KeyOf("list", ListChanges.NameOf(list))] = DigestOf(list);
        }

        foreach (var p in plane.Proxies.Where(static p => p.Config.HasFrontend))
        {
            _bases[Journal.KeyOf("frontend", p.Config.Name)] = DigestOf(SettingsOf(p));
        }

        foreach (string name in config.Certificates.Certificates.Keys)
        {
            _bases[Journal.KeyOf("cert", name)] = DigestOfCertificate(name);
        }
    }

    /// <summary>Called after an entry has been run.</summary>
    public void Note(string key)
    {
        if (key.Split(Journal.Separator, 4) is ["server" or "frontend" or "list" or "cert", _, not "health", ..] parts)
        {
            string part = Journal.KeyOf(parts[0], parts[1]);
            _changed.Add(part);
            _touched.Add(part);
        }
    }

    /// <summary>Called when an entry was skipped because its file is newer.</summary>
    public void NoteSuperseded(string key)
    {
        _superseded.Add(Journal.KeyOf(key.Split(Journal.Separator).AsSpan(0, 2)));
        Note(key);
    }

    /// <summary>Returns a digest of the part's definition in the files.</summary>
    public ulong DefinitionOf(string part) =>
        Change.DigestOf([$"{_bases.GetValueOrDefault(part)}"], _hosts.GetValueOrDefault(part));

    public bool IsChanging(string part) => _changed.Contains(part) || _settling.Contains(part);

    public IReadOnlyList<PartDigest> All()
    {
        // A state file changes servers without an entry.
        var servers = _plane.Servers.ToLookup(static s => Journal.KeyOf("server", s.FullName));
        return [.. _bases.Keys.Union(_touched).Select(part => Of(part, CurrentDigest(part)))];

        long? CurrentDigest(string part)
        {
            if (IsChanging(part))
            {
                return null;
            }

            if (servers[part].FirstOrDefault() is { } server)
            {
                return ValueOf(server);
            }

            return _touched.Contains(part) ? Read(part) : _bases[part];
        }
    }

    /// <summary>
    /// Called once a second. Returns the parts that have begun to change, and those that have stopped changing.
    /// </summary>
    public IReadOnlyList<PartDigest> PollChanges()
    {
        List<PartDigest> news =
        [
            .. _changed.Except(_settling).Select(part => Of(part, null)),
            .. _settling.Except(_changed).Select(part => Of(part, Read(part))),
        ];
        _touched.ExceptWith(news.Where(static p => p.Value == p.Basis).Select(static p => p.Key));
        _settling = _changed;
        _changed = [];
        return news;
    }

    /// <summary>
    /// Returns the commands that would give a server or frontend the settings it has here. Other parts have none.
    /// </summary>
    public IReadOnlyList<string> SettingsOf(string part) => part.Split(Journal.Separator) switch
    {
        ["server", var name, _] when CliSet.FindServer(_plane.Cli.Context(), name, out var s, out _) =>
            ServerChanges.Compared(s),
        ["frontend", var name, _] =>
            [.. _plane.Proxies.Where(p => p.Config.HasFrontend && p.Config.Name == name).SelectMany(SettingsOf)],
        _ => [],
    };

    /// <summary>Takes the coordinator's settings of a part, unless a command has changed it meanwhile.</summary>
    /// <param name="found">The digest that the coordinator has found wrong.</param>
    public void Repair(string part, long found, IEnumerable<string> settings)
    {
        if (!IsChanging(part) && Read(part) == found)
        {
            foreach (string command in settings.Except(SettingsOf(part)))
            {
                _ = CliCommands.RunHere(_plane.Cli.Context(), command.Split(' '));
            }

            _plane.Flush();
            Note(part);
        }
    }

    private PartDigest Of(string part, long? value)
    {
        long basis = _bases.GetValueOrDefault(part);
        bool isOwn = value == OwnServer && part.StartsWith(Journal.KeyOf("server"), StringComparison.Ordinal);
        if (isOwn)
        {
            return new(part, OwnServer, value);
        }

        return new(part, _superseded.Contains(part) ? ~basis : basis, value);
    }

    private long ValueOf(ServerRuntime s) => _isOwn(s) ? OwnServer : DigestOf(s);

    private long Read(string part) => part.Split(Journal.Separator) switch
    {
        ["list", var name, _] => _plane.State.Config.Patterns.Find(name) is { } list ? DigestOf(list) : 0,
        ["cert", var name, _] => DigestOfCertificate(name),
        ["server", var name, _] => CliSet.FindServer(_plane.Cli.Context(), name, out var s, out _) ? ValueOf(s) : 0,
        _ => DigestOf(SettingsOf(part)),
    };

    /// <summary>
    /// Includes the id of a dynamic server, because consistent hashing depends on it, although no command can repair
    /// it.
    /// </summary>
    private static long DigestOf(ServerRuntime s) =>
        DigestOf(ServerChanges.Compared(s)) + (s.Config.Dynamic ? s.Config.Id : 0);

    private static string[] SettingsOf(ProxyRuntime p) =>
    [
        $"set maxconn frontend {p.Config.Name} {p.MaxConn}",
        $"{StateCommandOf(p)} frontend {p.Config.Name}",
    ];

    private static string StateCommandOf(ProxyRuntime frontend)
    {
        if (frontend.Stopped)
        {
            return "shutdown";
        }

        return frontend.Paused ? "disable" : "enable";
    }

    private static long DigestOf(IReadOnlyList<string> settings) =>
        settings.Count == 0 ? 0 : (long)Change.DigestOf([.. settings], null);

    private long DigestOfCertificate(string name)
    {
        if (_plane.State.Config.Certificates.Certificates.GetValueOrDefault(name) is { } certificate
            && !_plane.State.Config.Acme.Any(c => c.Name == name))
        {
            return (long)XxHash3.HashToUInt64(certificate.Facts.Der);
        }

        return 0;
    }

    private long DigestOf(PatternReference list)
    {
        if (list.FollowsTraffic || _plane.State.Config.AcmeSections.Any(s => s.Map == list.File))
        {
            return 0;
        }

        // The order counts: the first line that matches wins.
        long digest = 1;
        foreach (var e in list.Elements())
        {
            digest = (long)XxHash3.HashToUInt64(e.WrittenValue, (long)XxHash3.HashToUInt64(e.Key, digest));
        }

        return digest;
    }
}
