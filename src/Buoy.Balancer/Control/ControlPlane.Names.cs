using System.Net;
using Buoy.Balancer.Resolvers;
using Buoy.Linux;

namespace Buoy.Balancer.Control;

/// <content>Resolves host names for rules (<c>http-request do-resolve</c>).</content>
public sealed partial class ControlPlane
{
    /// <summary>The callbacks that wait for each resolution to finish.</summary>
    private readonly Dictionary<Resolution, List<Action<IPAddress?>>> _askers = [];

    /// <summary>The cached DNS results, each with its expiry time in milliseconds.</summary>
    private readonly Dictionary<(string Section, string Name, bool Ipv4), (IPAddress? Address, long Until)> _names = [];

    /// <summary>
    /// The maximum number of cached names, and of concurrent resolutions. A limit is needed because clients choose the
    /// names.
    /// </summary>
    private const int MaxNames = 10_000;

    /// <summary>Called once, when no backend is waiting for its first addresses any more.</summary>
    private Action? _named;

    internal LateNames LateNames => field ??= new(this);

    /// <summary>
    /// Calls back on the control thread when every backend whose servers have only host names has an address or a DNS
    /// response, at the latest after <paramref name="limitMs"/>. Call it after <see cref="Start"/>.
    /// </summary>
    public void WhenNamed(int limitMs, Action done) => _loop.Post(() =>
    {
        _named = done;
        _ = _loop.Schedule(limitMs, EndNaming);
        CheckNames();
    });

    private void CheckNames()
    {
        if (_named is not null && !_proxies.Exists(static p => AwaitsFirstAddress(p.Servers)))
        {
            EndNaming();
        }
    }

    private static bool AwaitsFirstAddress(List<ServerRuntime> servers) =>
        servers.Exists(static s => (s.Resolution ?? s.ServiceResolution) is { Status: ResolutionStatus.None })
        && servers.TrueForAll(static s => s.Address is null && s.Config.UnixPath is null);

    private void EndNaming()
    {
        var done = _named;
        _named = null;
        done?.Invoke();
    }

    /// <summary>
    /// Resolves a name, and may be called from any thread. The callback runs on the control thread, with null if there
    /// is no address.
    /// </summary>
    private void AskName(string section, string name, bool ipv4, Action<IPAddress?> reply) => _loop.Post(() =>
    {
        var key = (section, name.ToLowerInvariant(), ipv4);
        if (_names.TryGetValue(key, out var known) && known.Until > EventLoop.Now)
        {
            reply(known.Address);
            return;
        }

        if (!DnsMessage.IsName(name) || _askers.Count >= MaxNames
            || _resolvers.Join(section, name, ipv4) is not { } resolution)
        {
            reply(null);
            return;
        }

        if (_askers.TryGetValue(resolution, out var others))
        {
            others.Add(reply);
            _resolvers.Leave(resolution);
            return;
        }

        _askers.Add(resolution, [reply]);
        _resolvers.Hurry(resolution);
    });

    /// <summary>Called when a round of a resolution has finished. Resumes the rules that wait for it.</summary>
    private void CompleteLookups(Resolution resolution)
    {
        if (!_askers.Remove(resolution, out var askers))
        {
            return;
        }

        var address = resolution.Status == ResolutionStatus.Valid ? resolution.Addresses.FirstOrDefault() : null;
        if (_names.Count >= MaxNames)
        {
            _names.Clear();
        }

        if (address is not null)
        {
            _names[(resolution.Section.Name, resolution.Name.ToLowerInvariant(), resolution.PreferIpv4)] =
                (address, EventLoop.Now + resolution.Section.HoldValid);
        }

        foreach (var a in askers)
        {
            a(address);
        }

        _loop.Post(() => _resolvers.Leave(resolution));
    }
}
