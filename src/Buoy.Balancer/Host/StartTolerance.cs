using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Links;
using Buoy.Balancer.Loading;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Host;

/// <summary>
/// Decides which names and <c>bind</c> addresses may be missing. A cluster's start does without any of them, because a
/// revision must always start. The check of a commit does without the servers' names and the addresses that the served
/// revision has too, so that they block no other change. A name in a rule must resolve there, or a moment without DNS
/// would change what the rule does. For that reason a start gives a name in an ACL its last address, and fails if it
/// has never had one here. Every other run does without none, as HAProxy.
/// </summary>
/// <param name="isCheckOfCommit">Whether what is new must exist.</param>
/// <param name="servedTree">The tree with the files of the served revision, or null if there is none.</param>
internal sealed class StartTolerance(
    bool isRunByCluster, bool isCheckOfCommit, string? servedTree, IReadOnlyList<string> files, LoadOptions options)
{
    /// <summary>The options for the load whose result goes to <see cref="Judge"/>.</summary>
    public LoadOptions Options => options with { SurvivesMissingNames = ToleratesAll || HasServed };

    private bool ToleratesAll => isRunByCluster && !isCheckOfCommit;

    private bool HasServed => isCheckOfCommit && !string.IsNullOrEmpty(servedTree);

    /// <summary>It is loaded only when something is missing, because a load can take seconds.</summary>
    private LoadResult Served => field ??= ReferencedFiles.Record(null, servedTree, () => ConfigurationLoader.Load(
        files, Options with { RefusesDamagedPem = false, SurvivesMistakes = true, Export = null }));

    private HashSet<string> ServedNames => field ??= new(
        Served.Config?.Servers.Select(static s => s.Host) ?? [], StringComparer.OrdinalIgnoreCase);

    private IEnumerable<ListenerConfig> ServedListeners =>
        Served.Config is { } config ? StartCheck.OtherListeners(config).Concat(config.Binds) : [];

    public bool MayLack(IPAddress address) =>
        ToleratesAll || (HasServed && ServedListeners.Any(bind => address.Equals(bind.EndPoint?.Address)));

    /// <summary>Adds a message for each name that the load has not found, and fails if one must exist.</summary>
    public LoadResult Judge(LoadResult loaded)
    {
        if (loaded.Config is not null)
        {
            options.KnownNames?.Save();
        }

        if (loaded.MissingNames.Count == 0)
        {
            return loaded;
        }

        var missing = loaded.MissingNames.Distinct().ToList();
        var messages = missing.ConvertAll(line => MessageFor(line.Name, line.Place));
        bool isValid = loaded.Config is not null && messages.TrueForAll(static m => m.Severity != Severity.Alert);
        return loaded with
        {
            Config = isValid ? loaded.Config! with { MissingNames = missing } : null,
            Diagnostics = [.. loaded.Diagnostics, .. messages],
        };
    }

    /// <param name="previousState">
    /// Returns <c>show servers state</c> of the process that this one replaces, or null. A server whose name has gone
    /// keeps the address that it has there. Otherwise the renewal of a certificate while DNS is down would take a
    /// working site down.
    /// </param>
    public InitialAddresses Resolve(BalancerConfig config, Func<string?> previousState)
    {
        int limitMs = ToleratesAll ? VanishedNames.PatienceMs : int.MaxValue;
        var found = InitialAddresses.Resolve(config, mayBeMissing: MayLack, limitMs: limitMs);
        if (found.Unresolved.Count == 0 || previousState() is not { } state)
        {
            return found;
        }

        var previous = state.Split('\n').Select(ServerStateFile.Parse).OfType<SavedServer>()
            .ToLookup(static s => (s.Backend, s.Name, s.Fqdn));
        IPAddress?[] addresses = [.. found.Addresses];
        foreach (var server in found.Unresolved.Select(index => config.Servers[index]))
        {
            // A server without an address is listed with 0.0.0.0.
            addresses[server.Index] = previous[(config.Proxies[server.Proxy].Name, server.Name, server.Host)]
                .Select(static s => s.Address).FirstOrDefault(static address => !IPAddress.Any.Equals(address));
        }

        return found with { Addresses = addresses };
    }

    private bool MayLack(string name) => ToleratesAll || (HasServed && ServedNames.Contains(name));

    private Diagnostic MessageFor(string name, SourcePlace place)
    {
        string text = $"config : parsing [{place}] : could not resolve address '{name}'";
        if (!ToleratesAll || options.KnownNames?.Unknown.Contains(name) == true)
        {
            return new(Severity.Alert, $"{text}.");
        }

        string meaning = options.KnownNames?.AddressOf(name) is { } last ? $"{last} in ACLs" : "no host";
        return new(Severity.Warning, $"{text}, so it stands for {meaning} until the next reload.") { Advisory = true };
    }
}
