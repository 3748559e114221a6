using System.Collections.Concurrent;
using System.Net;
using Buoy.Linux;
using Buoy.Network.Nft;
using Buoy.Network.Rules;

namespace Buoy.Network.GuardHost;

/// <summary>
/// Finds out which rules the kernel accepts, by transactions that it only validates. So a missing module costs one
/// feature, and not the lease. Such a dry run can load a module, so each waits until a floating IP needs its feature.
/// </summary>
internal sealed class RuleFeatureDetector
{
    private readonly NftSession _session;
    private readonly ConcurrentDictionary<RuleFeatures, bool> _known = [];
    private readonly Dictionary<bool, (int Errno, bool HasLocal)> _families = [];

    /// <param name="without">Features that are not to be used.</param>
    public RuleFeatureDetector(NftSession session, RuleFeatures without)
    {
        _session = session;
        foreach (var feature in Enum.GetValues<RuleFeatures>())
        {
            if (without.HasFlag(feature))
            {
                _known.TryAdd(feature, false);
            }
        }

        // Each dry run takes some 20 ms, and most kernels pass the first.
        bool hasAll = Check(RuleFeatures.Rewrites, true, true, false) == 0;
        Rewrites = !without.HasFlag(RuleFeatures.Rewrites)
            && (hasAll || Check(RuleFeatures.Rewrites, false, true) == 0);
        foreach (bool v4 in (bool[])[true, false])
        {
            _families[v4] = hasAll || Check(Basic, true, v4) == 0 ? (0, true) : (Check(Basic, false, v4), false);
        }
    }

    public bool Rewrites { get; }

    private RuleFeatures Basic => Rewrites ? RuleFeatures.Rewrites : default;

    /// <summary>Returns why the addresses of a family can have no lease, or null if they can.</summary>
    public string? Problem(bool v4)
    {
        int errno = _families[v4].Errno;
        if (errno != 0)
        {
            return new LinuxException($"nf_tables for IPv{(v4 ? 4 : 6)}", errno).Message;
        }

        return null;
    }

    public bool HasLocal(bool v4) => _families[v4].HasLocal;

    /// <summary>
    /// Returns whether the kernel is known to lack a feature, so false if nothing has needed it yet. Safe on any
    /// thread.
    /// </summary>
    public bool IsMissing(RuleFeatures feature) => !_known.GetValueOrDefault(feature, true);

    public RuleFeatures For(AddressRules[] all) => Basic
        | (all.All(a => HasLocal(a.IsV4)) ? RuleFeatures.PacketCopies : default)
        | Try(RuleFeatures.Mss, all.Any(static a => a.Tunnel is not null), static r => r.LowerMss(1200))
        | Try(RuleFeatures.Tproxy, all.Any(static a => a.PortMaps.Count > 0), static r => r.GiveToListener(true, 1))
        | Try(RuleFeatures.Nat, all.Any(static a => a.Local is { Masquerades: true }),
            static r => r.TranslateSource(true, IPAddress.Loopback));

    public RuleFeatures ForDrains() => Basic | Try(RuleFeatures.Owner, true, static r => r.Accept())
        | Try(RuleFeatures.FrameCopies, true, static r => r.Duplicate(LocalRules.LoopbackIndex))
        | Try(RuleFeatures.Egress, true, static r => r.Accept());

    private RuleFeatures Try(RuleFeatures feature, bool isNeeded, Action<NftRule> rule)
    {
        if (isNeeded && _known.GetOrAdd(feature, _ =>
        {
            bool isNetdev = feature is RuleFeatures.Egress or RuleFeatures.FrameCopies;
            var t = new NftTable(new(isNetdev ? NftFamily.Netdev : NftFamily.IPv4, "buoy/trial"))
            {
                IsOwned = feature == RuleFeatures.Owner,
            };
            if (feature == RuleFeatures.Egress)
            {
                t.Hook("trial", NftTable.Egress, 0, LocalRules.Loopback);
            }

            rule(t.Rule("trial"));
            return _session.Run(t.Write(new(), [], []), commits: false) == 0;
        }))
        {
            return feature;
        }

        return default;
    }

    private int Check(RuleFeatures features, bool hasLocal, params bool[] families)
    {
        AddressRules[] all = [.. families.Select(v4 => SampleRules(v4, hasLocal))];
        return _session.Run(AddressRules.Tables(all, features).Where(static t => t.HasRules)
            .Aggregate(new NftBatch(), static (batch, t) => t.Write(batch, [], [])), commits: false);
    }

    private static AddressRules SampleRules(bool v4, bool hasLocal)
    {
        var address = v4 ? IPAddress.Loopback : IPAddress.IPv6Loopback;
        if (!hasLocal)
        {
            return new AddressRules(address);
        }

        return new AddressRules(address)
        {
            Local = new(address, LocalRules.LoopbackIndex, LocalRules.Loopback, 1500) { DropsSpoofed = v4 },
        };
    }
}
