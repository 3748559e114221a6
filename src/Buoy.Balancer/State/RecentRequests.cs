using System.Net;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Language;
using Buoy.Balancer.Trials;

namespace Buoy.Balancer.State;

/// <summary>The sample of recent requests on which an apply tries new files. It exists only in memory.</summary>
internal sealed class RecentRequests
{
    public const string Variable = "BUOY_SAMPLE";

    private const int MaxRequests = 1000, MaxAgeSeconds = 24 * 3600;

    private readonly BalancerConfig _config;

    public RecentRequests(BalancerConfig config, int shards)
    {
        _config = config;
        int capacity = Math.Max(MaxRequests / shards, 2 * SampleRing.PerSecond);
        Rings = [.. Enumerable.Range(0, shards)
            .Select(_ => new SampleRing(capacity, (ulong)Random.Shared.NextInt64()))];
    }

    /// <summary>One for each shard.</summary>
    public SampleRing[] Rings { get; }

    /// <summary>What the balancer before the last reload has responded to the command for its sample.</summary>
    public string? Inherited { get; set; }

    public string Export(long nowMs, long unixSeconds)
    {
        Dictionary<int, bool> innerBinds = [];
        List<SampledRequest> requests = [];
        foreach (var entry in Rings.SelectMany(static ring => ring.Copy()))
        {
            if (!innerBinds.TryGetValue(entry.Bind, out bool isInner))
            {
                var bind = _config.Binds[entry.Bind];
                isInner = bind.UnixPath is not null || _config.Servers.Any(s => FrontendChains.Reaches(s, bind));
                innerBinds[entry.Bind] = isInner;
            }

            if (Read(entry, isInner) is { } request)
            {
                requests.Add(request with { Time = unixSeconds - (nowMs / 1000) + entry.Second });
            }
        }

        var recent = requests.Concat(SampledRequest.ReadAll(Inherited) ?? [])
            .Where(request => unixSeconds - request.Time <= MaxAgeSeconds);
        return SampledRequest.WriteAll(recent.OrderByDescending(static request => request.Time).Take(MaxRequests));
    }

    /// <summary>
    /// A request that another frontend has passed on is replayed from the outside, where its PROXY header says that it
    /// came in. Without such a header, the first frontend's entry stands for it.
    /// </summary>
    /// <param name="isInner">A server of this balancer leads to the entry's listener.</param>
    private static unsafe SampledRequest? Read(SampleEntry entry, bool isInner)
    {
        var client = Unmapped(Sockets.Read(&entry.Client));
        var listener = Unmapped(Sockets.Read(&entry.Listener));
        var proxiedClient = Unmapped(Sockets.Read(&entry.ProxiedClient)) ?? client;
        var proxiedListener = Unmapped(Sockets.Read(&entry.ProxiedListener)) ?? listener;
        bool isFromHere = client is null || IPAddress.IsLoopback(client.Address)
            || client.Address.Equals(listener?.Address);
        bool isPassedOn = isInner && isFromHere;
        if (isPassedOn)
        {
            client = entry.HasProxyHeader ? proxiedClient : null;
            listener = proxiedListener;
        }

        if (client is null || listener is null)
        {
            return null;
        }

        ReadOnlySpan<byte> text = entry.Text;
        return new(client.Address, listener)
        {
            Proxied = entry.HasProxyHeader && !isPassedOn ? (proxiedClient!.Address, proxiedListener!) : null,
            Sni = entry.IsTls ? ByteText.Of(text[..entry.SniEnd]) : null,
            Method = ByteText.Of(text[entry.SniEnd..entry.MethodEnd]),
            Host = ByteText.Of(text[entry.MethodEnd..entry.HostEnd]),
            Path = ByteText.Of(text[entry.HostEnd..entry.PathEnd]),
            IsHttp2 = entry.IsMultiplexed,
            Weight = entry.Weight,
        };
    }

    private static IPEndPoint? Unmapped(IPEndPoint? end) =>
        end is null ? null : new(Sockets.Unmapped(end.Address), end.Port);
}
