using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Loading;

/// <summary>
/// The addresses servers start with (<c>init-addr</c>, configuration manual 5.2). Names are looked up in parallel, as
/// each may take the C library's whole time-out.
/// </summary>
/// <param name="Addresses">
/// The addresses by <see cref="ServerConfig.Index"/>. An element is null if the server starts without an address.
/// </param>
public sealed record InitialAddresses(IReadOnlyList<IPAddress?> Addresses, IReadOnlyList<Diagnostic> Diagnostics)
{
    /// <summary>
    /// The maximum number of parallel lookups. More, with two queries each, would overflow a nameserver's socket
    /// buffer.
    /// </summary>
    private const int MaxLookups = 100;

    /// <summary>Did a server that must have an address get none?</summary>
    public bool Failed => Diagnostics.Any(d => d.Severity == Severity.Alert);

    /// <summary>The indexes of the servers whose names may be missing, and have no address.</summary>
    public IReadOnlyList<int> Unresolved { get; init; } = [];

    /// <summary>
    /// Resolves the names with <paramref name="lookup"/>, which returns an empty list for an unknown name.
    /// </summary>
    /// <param name="mayBeMissing">Whether a server may start without an address, although its line forbids it.</param>
    /// <param name="limitMs">A name that has no response by then counts as unknown.</param>
    public static InitialAddresses Resolve(
        BalancerConfig config, Func<string, IReadOnlyList<IPAddress>>? lookup = null,
        Predicate<string>? mayBeMissing = null, int limitMs = int.MaxValue)
    {
        var names = config.Servers.Where(s => s.IsName && !s.Host.StartsWith('_') && s.InitAddr.Contains("libc"))
            .Where(s => s.InitAddr[0] != "last" || Last(config, s) is null).Select(s => s.Host);
        var found = LookUpAll(names, lookup, limitMs);
        var addresses = new IPAddress?[config.Servers.Count];
        var diagnostics = new List<Diagnostic>();
        var unresolved = new List<int>();
        foreach (var server in config.Servers)
        {
            // A literal address in the configuration overrides the state file, because it may have been changed since
            // the state was saved.
            int before = diagnostics.Count;
            addresses[server.Index] = server.IsName ? First(config, server, found, diagnostics) : server.Address;
            if (diagnostics.Count == before || mayBeMissing?.Invoke(server.Host) != true)
            {
                continue;
            }

            diagnostics[^1] = Survived(diagnostics[^1]);
            if (addresses[server.Index] is null)
            {
                unresolved.Add(server.Index);
            }
        }

        if (diagnostics.Exists(d => d.Severity == Severity.Alert))
        {
            diagnostics.Add(new Diagnostic(Severity.Alert, "config : Failed to initialize server(s) addr."));
        }

        return new InitialAddresses(addresses, diagnostics) { Unresolved = unresolved };
    }

    /// <summary>Returns the addresses of each name. It blocks.</summary>
    /// <exception cref="ThreadShortageException"/>
    internal static Dictionary<string, IReadOnlyList<IPAddress>> LookUpAll(
        IEnumerable<string> wanted, Func<string, IReadOnlyList<IPAddress>>? lookup = null, int limitMs = int.MaxValue)
    {
        lookup ??= Lookup;
        string[] names = [.. wanted.Distinct(StringComparer.Ordinal)];
        var replies = new IReadOnlyList<IPAddress>?[names.Length];
        int taken = -1;
        long until = Environment.TickCount64 + limitMs;
        var threads = names.Take(MaxLookups).Select(_ => Threads.Start("names", () =>
        {
            for (int i; (i = Interlocked.Increment(ref taken)) < names.Length;)
            {
                Volatile.Write(ref replies[i], lookup(names[i]));
            }
        })).ToArray();
        Array.ForEach(threads, t => t.Join((int)Math.Max(0, until - Environment.TickCount64)));
        return names.Index().ToDictionary(static n => n.Item, n => Volatile.Read(ref replies[n.Index]) ?? []);
    }

    /// <summary>The first address of the server's preferred family, else the first that it may have.</summary>
    internal static IPAddress? Preferred(IReadOnlyList<IPAddress> addresses, ServerConfig server)
    {
        if (server.Family is { } only)
        {
            return addresses.FirstOrDefault(a => a.AddressFamily == only);
        }

        if (server.ResolvePrefer is null)
        {
            return addresses.FirstOrDefault();
        }

        var family = server.ResolvePrefer == "ipv4" ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        return addresses.FirstOrDefault(a => a.AddressFamily == family) ?? addresses.FirstOrDefault();
    }

    /// <summary>Returns the message as a warning that does not fail <c>zero-warning</c>.</summary>
    private static Diagnostic Survived(Diagnostic message)
    {
        string consequence = message.Severity == Severity.Alert ? " It is looked up again until it resolves." : "";
        return new(Severity.Warning, message.Text + consequence) { Advisory = true };
    }

    private static IPAddress? First(
        BalancerConfig config, ServerConfig server, Dictionary<string, IReadOnlyList<IPAddress>> found,
        List<Diagnostic> diagnostics)
    {
        bool asked = false;
        string head = $"config : [{server.Place}] : 'server {config.Proxies[server.Proxy].Name}/{server.Name}' : ";
        foreach (string method in server.InitAddr)
        {
            switch (method)
            {
                case "last" when Last(config, server) is { } last:
                    return last;
                case "last":
                    break;
                case "none":
                    if (asked)
                    {
                        diagnostics.Add(new Diagnostic(Severity.Warning,
                            $"{head}could not resolve address '{server.Host}', so the server begins in maintenance."));
                    }

                    return null;
                case "libc" when server.Host.StartsWith('_'):
                    break;
                case "libc":
                    asked = true;
                    if (Preferred(found[server.Host], server) is { } address)
                    {
                        return address;
                    }

                    break;
                default:
                    var fixedAddress = IPAddress.Parse(method);
                    if (asked)
                    {
                        diagnostics.Add(new Diagnostic(Severity.Warning,
                            $"{head}could not resolve address '{server.Host}', so the one in init-addr is used."));
                    }

                    return fixedAddress;
            }
        }

        if (server.Host.StartsWith('_') && server.Resolvers is not null)
        {
            return null;
        }

        diagnostics.Add(new Diagnostic(Severity.Alert,
            $"{head}{(asked ? "could not resolve" : "no method found to resolve")} address '{server.Host}'."));
        return null;
    }

    /// <summary>
    /// Returns the server's address from the state file, unless it was saved for a different host name.
    /// </summary>
    private static IPAddress? Last(BalancerConfig config, ServerConfig server)
    {
        if (config.SavedServers.TryGetValue((config.Proxies[server.Proxy].Name, server.Name), out var saved)
            && (server.Host.Equals(saved.Fqdn, StringComparison.OrdinalIgnoreCase) || server.Host.StartsWith('_')
                || ((AdminFlags)saved.Admin).HasFlag(AdminFlags.NameSet)))
        {
            return saved.Address;
        }

        return null;
    }

    private static IReadOnlyList<IPAddress> Lookup(string name)
    {
        try
        {
            return Dns.GetHostAddresses(name);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return [];
        }
    }
}
