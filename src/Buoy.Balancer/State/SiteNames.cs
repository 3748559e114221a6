using System.Buffers;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Http;
using Buoy.Metrics.Traffic;

namespace Buoy.Balancer.State;

/// <summary>
/// Numbers the sites by which traffic is counted. They are the frontends, and the host names that the operator has
/// written somewhere, so a client cannot add one. It is immutable, and <see cref="With"/> keeps the numbers.
/// </summary>
internal sealed class SiteNames
{
    private const int MaxNames = 5000, MaxNameLength = 253;

    private readonly List<string> _names;
    private readonly int _frontends;
    private readonly Dictionary<string, int>.AlternateLookup<ReadOnlySpan<char>> _numbers;

    private SiteNames(List<string> names, int frontends)
    {
        _names = names;
        _frontends = frontends;
        _numbers = names.Index().Skip(frontends).ToDictionary(static name => name.Item, static name => name.Index)
            .GetAlternateLookup<ReadOnlySpan<char>>();
    }

    public string this[int site] => _names[site];

    /// <summary>A frontend's site has the index of its proxy.</summary>
    public static SiteNames Of(BalancerConfig config)
    {
        var frontends = config.Proxies.Select(static proxy => TrafficSubject.SiteOfFrontend(proxy.Name));
        var certified = config.Certificates.Certificates.SelectMany(static file => file.Value.Facts.HostNames);
        var ordered = config.Acme.SelectMany(static certificate => certificate.Hosts);
        var matched = config.Patterns.References.SelectMany(NamesIn);
        return new SiteNames([.. frontends], config.Proxies.Count).With([.. certified, .. ordered], matched);
    }

    public SiteNames With(IEnumerable<string> names, IEnumerable<string>? guesses = null)
    {
        var all = names.Where(IsName).Concat((guesses ?? []).Where(IsDomain)).Select(name => name.ToLowerInvariant());
        return new([.. _names[.._frontends], .. _names[_frontends..].Union(all).Take(MaxNames)], _frontends);
    }

    public bool IsOneHost(int site) => site >= _frontends && _names[site][0] != '*';

    /// <summary>Returns the site of a Host header, or -1.</summary>
    public int Find(ReadOnlySpan<byte> host)
    {
        Span<char> name = stackalloc char[MaxNameLength];
        if (Ascii.ToLower(HostNames.Bare(host), name, out int length) != OperationStatus.Done)
        {
            return -1;
        }

        name = name[..length];
        if (_numbers.TryGetValue(name, out int site))
        {
            return site;
        }

        int dot = name.IndexOf('.');
        if (dot < 1)
        {
            return -1;
        }

        name[dot - 1] = '*';
        return _numbers.TryGetValue(name[(dot - 1)..], out site) ? site : -1;
    }

    /// <summary>A list does not know with what it is compared, so whatever looks like a domain counts.</summary>
    private static IEnumerable<string> NamesIn(PatternReference list)
    {
        var methods = list.Sets.Select(static set => set.Method).ToList();
        bool matchesWhole = methods.Contains(MatchMethod.Str);
        bool matchesEnd = methods.Contains(MatchMethod.End) || methods.Contains(MatchMethod.Dom);
        if (!(matchesWhole || matchesEnd) || list.Sets[0].Count > MaxNames)
        {
            return [];
        }

        var names = list.Elements().Select(static element => element.Pattern.Split(':')[0].TrimStart('.'));
        return matchesEnd ? names.SelectMany(static name => new[] { name, $"*.{name}" }) : names;
    }

    private static bool IsName(string name) => Uri.CheckHostName(WithoutWildcard(name)) == UriHostNameType.Dns;

    private static bool IsDomain(string name) => IsName(name) && WithoutWildcard(name).Contains('.');

    private static string WithoutWildcard(string name) => name is ['*', '.', .. var rest] ? rest : name;
}
