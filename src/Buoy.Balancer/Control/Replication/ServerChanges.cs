using System.Globalization;
using System.Net;
using Buoy.Balancer.Control.Cli;
using Buoy.Balancer.Health;
using Buoy.Linux;
using Buoy.Replication;

namespace Buoy.Balancer.Control.Replication;

/// <summary>Servers in the journal: what operators set, and the health that the active node sees.</summary>
internal sealed class ServerChanges(ControlPlane plane)
{
    public const string Maintenance = "Maintenance";

    /// <summary>
    /// The ids that servers should have but that were in use when they were added, by the servers' journal keys.
    /// </summary>
    private readonly Dictionary<string, int> _wantedIds = [];

    /// <summary>
    /// Returns true if the server is local to this node. A server on loopback or on a Unix socket is a different one on
    /// each node. But loopback is also the usual placeholder in a slot that a script fills, so a server stays shared
    /// once it has had another address.
    /// </summary>
    public static bool IsOwn(ServerRuntime s, Journal journal) =>
        (s.Config.UnixPath is not null || IsOnLoopback(s))
        && journal[KeyOf(s, "addr")] is not { IsLocal: false }
        && journal[KeyOf(s, "addr port")] is not { IsLocal: false };

    /// <summary>Whether the server is on loopback, and was configured with a name or a loopback address.</summary>
    private static bool IsOnLoopback(ServerRuntime s) =>
        s.Address is { } current && IPAddress.IsLoopback(current)
        && (s.Config.IsName || (s.Config.Address is { } configured && IPAddress.IsLoopback(configured)));

    /// <summary>
    /// Whether an entry with this key is about a node-local server. A new FQDN never is, because it may resolve to any
    /// address.
    /// </summary>
    public bool IsOwn(string key, Journal journal) => Named(key).Any(s => key != KeyOf(s, "fqdn") && IsOwn(s, journal));

    /// <summary>Returns the changes that were made while the key's server counted as local to this node.</summary>
    public IEnumerable<Change> KeptLocally(string key, Journal journal) =>
        from s in Named(key)
        from entry in journal.Below(KeyOf(s))
        where entry.IsLocal
        orderby entry.Stamp
        select Change.Read(entry.Key, entry.Body);

    public static Func<Change> Add(CliContext c, string[] words) => () => Added(Find(c, words[2])!, words[3..]);

    public static Func<Change>? Delete(CliContext c, string[] words) =>
        Of(c, words, 2, s => new(KeyOf(s), ["_server", "0", s.FullName]) { IsLocal = c.Plane.Cli.Replica!.IsOwn(s) });

    public static Func<Change>? Set(CliContext c, string[] words) => Of(c, words, 2, s => Setting(s, words[3..]));

    public static Describer State(string state) => (c, words) => Of(c, words, 2, s => Setting(s, "state", state));

    public static Func<Change>? Weight(CliContext c, string[] words) =>
        Of(c, words, 2, s => Setting(s, "weight", words[3]));

    public static Func<Change>? MaxConn(CliContext c, string[] words) => Of(c, words, 3, s => Limit(s, words[4]));

    public static Func<Change>? Checks(CliContext c, string[] words) =>
        Of(c, words, 2, s => Switch(s, words[1], words[0] == "enable"));

    /// <summary>
    /// Runs <c>_server ID NAME [ARGUMENTS]</c>, which adds or replaces the server. With ID 0 it deletes the server.
    /// </summary>
    public CliReply Put(CliContext c, string[] words)
    {
        if (Find(c, words[2]) is { Config.Pinned: false } old)
        {
            // The node that received the command has already decided that the server may be deleted.
            c.Plane.Operations.Maintain(old, EventLoop.Now);
            c.Plane.DeleteServer(old);
        }

        int id = int.Parse(words[1], CultureInfo.InvariantCulture);
        var reply = id == 0 ? CliReply.Done : CliDynamic.Add(c, words, id);
        _ = _wantedIds.Remove(Journal.KeyOf("server", words[2]));
        if (id != 0 && Find(c, words[2]) is { Config.Dynamic: true } added && added.Config.Id != id)
        {
            _wantedIds[KeyOf(added)] = id;
        }

        return reply;
    }

    /// <summary>
    /// Returns the keys of the servers to add again: one whose wanted id has become free, and those after it, so that
    /// they keep their order. The journal forgets that a server was deleted once it is added again, so in a replay such
    /// a server keeps its old id for too long.
    /// </summary>
    public string[] TakeRenumbered()
    {
        if (_wantedIds
            .SelectMany(w => Named(w.Key).Where(s => !s.Backend.Servers.Exists(o => o.Config.Id == w.Value)))
            .FirstOrDefault() is { } first && _wantedIds.Remove(KeyOf(first)))
        {
            return [.. first.Backend.Servers.SkipWhile(s => s != first).Select(static s => KeyOf(s))];
        }

        return [];
    }

    /// <summary>Runs <c>_health NAME STATE COUNTER</c>. A balancer's own check results take precedence.</summary>
    public static CliReply Learn(CliContext c, string[] words, bool leads)
    {
        int counter = int.Parse(words[3], CultureInfo.InvariantCulture);
        var s = Find(c, words[1]);
        if (s is { Health.InMaintenance: true } && words[2] == Maintenance)
        {
            s.Health.Continue(counter);
        }
        else if (s is not null && Enum.TryParse(words[2], out OperationalState state))
        {
            s.SharedState = state;
            if (StateOf(s) is { } own
                && (IsUnchecked(s) || (!leads && (!s.CheckEnabled || s.CheckResult == CheckResult.Unknown))))
            {
                if (own != state)
                {
                    c.Plane.Operations.Force(s, state, EventLoop.Now, ", as another balancer reported");
                }

                s.Health.Continue(counter);
            }
        }

        return CliReply.Done;
    }

    /// <summary>Returns a health change for each server whose health may differ from the journal's.</summary>
    /// <param name="subject">The key of a server that was just changed, or null to examine all servers.</param>
    /// <param name="leads">
    /// Whether this node is active. If not, only unchecked servers count, whose health follows from commands alone.
    /// </param>
    public IEnumerable<Change> Health(string? subject, bool leads = true)
    {
        foreach (var s in (subject is null ? plane.Servers : Named(subject)).Where(s => leads || IsUnchecked(s)))
        {
            if (StateOf(s) is { } state && (state != s.SharedState || subject is not null))
            {
                s.SharedState = state;
                yield return new Change(KeyOf(s, "health"), ["_health", s.FullName, $"{state}", $"{s.Health.Health}"]);
            }
            else if (subject is not null && IsUnchecked(s) && s.Health.Admin.HasFlag(AdminFlags.ForcedMaintenance))
            {
                // The counter of an unchecked server outlasts the maintenance.
                yield return new Change(KeyOf(s, "health"), ["_health", s.FullName, Maintenance, $"{s.Health.Health}"]);
            }
        }
    }

    /// <summary>
    /// Returns the changes that a server state file has made. The other nodes do not use their own state files.
    /// </summary>
    public IEnumerable<Change> Restored()
    {
        var saved = plane.State.Config.SavedServers;
        foreach (var s in plane.Servers)
        {
            if (saved.GetValueOrDefault((s.Backend.Config.Name, s.Config.Name)) is not { } line)
            {
                continue;
            }

            bool withAddress = !s.Config.IsName || (s.Config.Resolvers is null && Equals(s.Address, line.Address));
            foreach (var change in Settings(s, withAddress)
                .ExceptBy(Settings(Configured(s), withAddress).Select(CommandOf), CommandOf).Concat(Health(KeyOf(s))))
            {
                yield return change;
            }
        }
    }

    /// <summary>The server as haproxy.cfg has it.</summary>
    public static ServerRuntime Configured(ServerRuntime s)
    {
        var configured = new ServerRuntime(s.Config, s.Backend, s.Config.Address);
        configured.Health.Begin(0, s.Config.Disabled ? AdminFlags.ForcedMaintenance : AdminFlags.None);
        return configured;
    }

    /// <summary>The settings that must be equal on all nodes: those that no agent and no DNS record changes.</summary>
    public static IReadOnlyList<string> Compared(ServerRuntime s) =>
    [
        .. Settings(s, withAddress: !s.Config.IsName).Where(c => c.Key.Split(Journal.Separator)[2] switch
        {
            "state" or "maxconn" => s.Agent is null,
            "weight" => s.Agent is null && s.Service is null,
            "check-port" => s.Service is null,
            _ => true,
        }).Select(CommandOf),
    ];

    private static IEnumerable<Change> Settings(ServerRuntime s, bool withAddress) => ((Change?[])
    [
        Setting(s, "state", AdminStateOf(s)),
        Setting(s, "weight", $"{s.UserWeight}"),
        Limit(s, $"{s.MaxConn}"),
        withAddress && s.Address is not null ? Setting(s, "addr", $"{s.Address}", "port", $"{s.Port}") : null,
        Switch(s, "health", s.CheckEnabled),
        s.Config.Check ? Setting(s, "check-port", $"{s.CheckPort}") : null,
        s.CheckAddress is null ? null : Setting(s, "check-addr", $"{s.CheckAddress}"),
        s.Agent?.Address is null ? null : Setting(s, "agent-addr", $"{s.Agent.Address}"),
        s.Agent is null or { Port: 0 } ? null : Setting(s, "agent-port", $"{s.Agent.Port}"),
        s.Agent is null ? null : Switch(s, "agent", s.Agent.Enabled),
    ]).OfType<Change>();

    private static string AdminStateOf(ServerRuntime s)
    {
        if (s.Health.Admin.HasFlag(AdminFlags.ForcedMaintenance))
        {
            return "maint";
        }

        return s.Health.Admin.HasFlag(AdminFlags.ForcedDrain) ? "drain" : "ready";
    }

    private static string CommandOf(Change change) => string.Join(' ', change.Words);

    private static Change Added(ServerRuntime s, string[] arguments) =>
        new(KeyOf(s), ["_server", $"{s.Config.Id}", s.FullName, .. arguments]);

    private IEnumerable<ServerRuntime> Named(string key)
    {
        if (key.Split(Journal.Separator) is ["server", var name, ..] && Find(plane.Cli.Context(), name) is { } s)
        {
            return [s];
        }

        return [];
    }

    private static bool IsUnchecked(ServerRuntime s) => s is { CheckEnabled: false, Agent: null };

    /// <summary>Returns null if the server's state follows from maintenance or from a tracked server.</summary>
    private static OperationalState? StateOf(ServerRuntime s)
    {
        if (s.Health.InMaintenance || s.Tracked is not null)
        {
            return null;
        }

        if (s.Health.State == OperationalState.Starting)
        {
            return OperationalState.Running;
        }

        return s.Health.State;
    }

    /// <summary>
    /// An address with a port has its own key, so that a later address without a port does not replace the command that
    /// set the port.
    /// </summary>
    private static Change Setting(ServerRuntime s, params string[] words) => new(
        KeyOf(s, words is [_, _, "port", ..] ? words[0] + " port" : words[0]), ["set", "server", s.FullName, .. words]);

    private static Change Limit(ServerRuntime s, string value) =>
        new(KeyOf(s, "maxconn"), ["set", "maxconn", "server", s.FullName, value]);

    private static Change Switch(ServerRuntime s, string checks, bool on) =>
        new(KeyOf(s, checks + " checks"), [on ? "enable" : "disable", checks, s.FullName]);

    private static Func<Change>? Of(CliContext c, string[] words, int nameAt, Func<ServerRuntime, Change> make)
    {
        if (nameAt < words.Length && Find(c, words[nameAt]) is { } s)
        {
            return () => make(s);
        }

        return null;
    }

    private static ServerRuntime? Find(CliContext c, string name) =>
        CliSet.FindServer(c, name, out var s, out _) ? s : null;

    private static string KeyOf(ServerRuntime s, params ReadOnlySpan<string> more) =>
        Journal.KeyOf(["server", s.FullName, .. more]);
}
