using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Resolvers;

namespace Buoy.Balancer.Control;

/// <summary>
/// Assigns resolved addresses to servers (configuration manual 5.3.1). Each SRV record is assigned to the backend's
/// server that has been free longest. If an address came with the record, the server uses it; otherwise the record's
/// host is resolved like any other name. Use it only on the control thread.
/// </summary>
internal sealed class ResolvedServers(
    BalancerConfig config, ResolverService resolvers, ServerOperations operations, Action<int, int, string> report)
{
    private readonly Dictionary<Resolution, List<ServerRuntime>> _users = [];

    /// <summary>The servers without an SRV record, by SRV name and backend.</summary>
    private readonly Dictionary<Resolution, Dictionary<ProxyRuntime, List<ServerRuntime>>> _free = [];

    /// <summary>The scratch space of <see cref="IsSettled"/>.</summary>
    private readonly HashSet<IPAddress> _answers = [];
    private readonly HashSet<(ProxyRuntime, int Port, IPAddress)> _held = [];
    private readonly Dictionary<(ProxyRuntime, int Port), int> _heldCounts = [];

    public void Begin(List<ServerRuntime> servers, long now)
    {
        foreach (var s in servers)
        {
            if (s.Service is not null)
            {
                JoinService(s, now);
            }
            else if (s.Fqdn is { } name)
            {
                Join(s, name);
            }
        }
    }

    /// <summary>Makes a server take its address from this name. Returns false if it has no resolvers.</summary>
    public bool Join(ServerRuntime s, string name)
    {
        if (s.Config.Resolvers is not { } section
            || resolvers.Join(section, name, s.Config.ResolvePrefer == "ipv4") is not { } r)
        {
            return false;
        }

        if (s.Resolution is null && s.Address is { } initial)
        {
            r.NoteInitial(initial);
        }

        Leave(s);
        s.Fqdn = name;
        s.Resolution = r;
        _users.TryAdd(r, []);
        _users[r].Add(s);
        return true;
    }

    /// <summary>Called when a server is deleted.</summary>
    public void Remove(ServerRuntime s)
    {
        Leave(s);
        if (s.ServiceResolution is { } r)
        {
            _free[r][s.Backend].Remove(s);
            resolvers.Leave(r);
        }
    }

    /// <summary>Applies the result of a finished round of a resolution.</summary>
    public void Apply(Resolution r, long now)
    {
        if (r.IsService)
        {
            Assign(r, now);
        }

        if (!_users.TryGetValue(r, out var users) || (r.Status == ResolutionStatus.Valid && IsSettled(users, r)))
        {
            return;
        }

        foreach (var s in users)
        {
            if (r.Status == ResolutionStatus.Valid)
            {
                Choose(s, r, now);
            }
            else if (r.HoldExpired(now))
            {
                operations.LoseAddress(s, Why(r.Status), now);
            }
        }
    }

    /// <summary>
    /// Whether <see cref="Choose"/> would change no server, as after most answers. It would take long to find that out
    /// for a large template.
    /// </summary>
    private bool IsSettled(List<ServerRuntime> users, Resolution r)
    {
        if (users is [{ Address: { } own } only] && own.Equals(r.OnlyAddress))
        {
            return !LacksAddress(only);
        }

        _answers.Clear();
        _answers.UnionWith(r.Addresses);
        _held.Clear();
        _heldCounts.Clear();
        foreach (var s in users)
        {
            if (s.Address is not { } address)
            {
                continue;
            }

            bool isFirst = _held.Add((s.Backend, s.Port, address));
            if (LacksAddress(s) || !_answers.Contains(address) || !(isFirst || s.Config.ResolveDuplicates))
            {
                return false;
            }

            CollectionsMarshal.GetValueRefOrAddDefault(_heldCounts, (s.Backend, s.Port), out _) += isFirst ? 1 : 0;
        }

        foreach (var s in users)
        {
            bool findsNone = LacksAddress(s) && !s.Config.ResolveDuplicates
                && _heldCounts.GetValueOrDefault((s.Backend, s.Port)) == _answers.Count;
            if (s.Address is null && !findsNone)
            {
                return false;
            }
        }

        return true;
    }

    private static bool LacksAddress(ServerRuntime s) => (s.Health.Admin & AdminFlags.ResolutionMaintenance) != 0;

    private void Leave(ServerRuntime s)
    {
        if (s.Resolution is { } r)
        {
            s.Resolution = null;
            resolvers.Leave(r);
            if (_users[r].Remove(s) && _users[r].Count == 0)
            {
                _users.Remove(r);
            }
        }
    }

    /// <summary>
    /// Attaches a server to its SRV name's resolution. It keeps the target that the state file names, since it has
    /// restored that target's state.
    /// </summary>
    private void JoinService(ServerRuntime s, long now)
    {
        if (s.Config.Resolvers is not { } section || resolvers.Join(section, s.Service!, false) is not { } r)
        {
            return;
        }

        s.ServiceResolution = r;
        _free.TryAdd(r, []);
        _free[r].TryAdd(s.Backend, []);
        if (config.SavedServers.TryGetValue((s.Backend.Config.Name, s.Config.Name), out var saved)
            && (saved.Fqdn is not null || saved.Address is not null))
        {
            // A saved target is kept only for the same SRV name, because another name is another service.
            if (saved.Fqdn is not null && s.Service!.Equals(saved.Service, StringComparison.OrdinalIgnoreCase))
            {
                var number = r.Restore(saved.Fqdn, saved.Port, now);
                if (!s.Backend.Servers.Exists(o => o.ServiceResolution == r && o.ServiceNumber == number))
                {
                    s.ServiceNumber = number;
                    s.Fqdn = saved.Fqdn;
                    s.Health.SetAdmin(AdminFlags.NameSet, now);
                    return;
                }
            }

            Release(s, now);
        }

        _free[r][s.Backend].Add(s);
    }

    /// <summary>Assigns an SRV name's records to servers, after a round of its resolution.</summary>
    private void Assign(Resolution r, long now)
    {
        var services = r.Services.ToList();
        var numbers = services.Select(static s => s.Number).ToHashSet();
        foreach (var (backend, free) in _free.GetValueOrDefault(r) ?? [])
        {
            var users = backend.Servers.FindAll(s => s.ServiceResolution == r && s.ServiceNumber is not null);
            foreach (var gone in users.Where(s => !numbers.Contains(s.ServiceNumber!.Value))
                .OrderByDescending(s => s.ServiceNumber))
            {
                Release(gone, now);
                free.Add(gone);
            }

            var holders = new Dictionary<int, ServerRuntime>(users.Count);
            users.ForEach(s => holders.TryAdd(s.ServiceNumber ?? 0, s));
            foreach (var (service, number) in services.Where(s => s.Service.Weight != Resolution.Unconfirmed))
            {
                if (holders.TryGetValue(number, out var known))
                {
                    Weigh(known, service, now);
                    Settle(known, service, r, now);
                }
                else if (free is [var s, ..])
                {
                    free.RemoveAt(0);
                    Take(s, service, number, r, now);
                }
            }
        }
    }

    private void Take(ServerRuntime s, DnsService service, int number, Resolution of, long now)
    {
        const int Notice = 5;
        s.ServiceNumber = number;
        s.Port = service.Port;
        s.Health.SetAdmin(AdminFlags.NameSet, now);
        Weigh(s, service, now);
        report(s.Backend.Config.Index, Notice,
            $"{s.FullName} changed its FQDN from {s.Fqdn ?? "(null)"} to {service.Host} by 'SRV record'");
        Settle(s, service, of, now);
    }

    /// <summary>Gives a server the address of its service.</summary>
    private void Settle(ServerRuntime s, DnsService service, Resolution of, long now)
    {
        if (service.Addresses.Count > 0)
        {
            Leave(s);
            s.Fqdn = service.Host;
            bool keepsAddress = s.Address is { } own && service.Addresses.Contains(own);
            if (!keepsAddress || LacksAddress(s))
            {
                var address = keepsAddress ? s.Address! : Preferred(service.Addresses, s.Config);
                operations.GainAddress(s, address, $"{of.Section.Name}/{resolvers.AnsweredBy(of)?.Name}", now);
            }
        }
        else if (s.Resolution is null && Join(s, service.Host)
            && s.Resolution is { Status: ResolutionStatus.Valid } r)
        {
            Choose(s, r, now);
        }
    }

    private static IPAddress Preferred(IReadOnlyList<IPAddress> addresses, ServerConfig server)
    {
        var family = server.ResolvePrefer == "ipv4" ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
        return addresses.FirstOrDefault(address => address.AddressFamily == family, addresses[0]);
    }

    /// <summary>
    /// Scales the record's weight (0…65535) to a server weight (0…256) and applies it, unless <c>resolve-opts
    /// ignore-weight</c> is set.
    /// </summary>
    private void Weigh(ServerRuntime s, DnsService service, long now)
    {
        int weight = (service.Weight + 255) / 256;
        if (s.Config.ResolveIgnoreWeight || s.UserWeight == weight)
        {
            return;
        }

        s.UserWeight = weight;
        operations.Publish(s, now);
        operations.UpdateBackend(s, now);
    }

    private void Release(ServerRuntime s, long now)
    {
        Leave(s);
        s.ServiceNumber = null;
        s.Fqdn = null;
        s.Port = 0;
        operations.LoseAddress(s, "entry removed from SRV record", now);
    }

    /// <summary>
    /// The server keeps its address while it is among the answers; otherwise it takes the first that no other server of
    /// the same name and port in its backend has.
    /// </summary>
    private void Choose(ServerRuntime s, Resolution r, long now)
    {
        var addresses = r.Addresses.OrderBy(a => s.Config.ResolveNets.Any(n => n.Contains(a)) ? 0 : 1).ToList();
        HashSet<IPAddress> taken = [];
        if (!s.Config.ResolveDuplicates)
        {
            taken = _users[r]
                .Where(o => o != s && o.Backend == s.Backend && o.Port == s.Port)
                .Where(o => o.Address is not null && (o.Config.Index < s.Config.Index || !o.Address.Equals(s.Address)))
                .Select(o => o.Address!).ToHashSet();
        }

        var address = s.Address;
        if (address is null || !addresses.Contains(address) || taken.Contains(address))
        {
            address = addresses.Find(a => !taken.Contains(a));
        }

        if (address is null)
        {
            operations.LoseAddress(s, "No IP for server ", now);
            return;
        }

        var from = resolvers.AnsweredBy(r);
        if (!address.Equals(s.Address) && from is not null)
        {
            from.Counters.Updates++;
        }

        operations.GainAddress(s, address, $"{r.Section.Name}/{from?.Name}", now);
    }

    private static string Why(ResolutionStatus status) => status switch
    {
        ResolutionStatus.Nx => "DNS NX status",
        ResolutionStatus.Refused => "DNS refused status",
        ResolutionStatus.Timeout => "DNS timeout status",
        _ => "unspecified DNS error",
    };
}
