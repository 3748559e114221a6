using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>The section a rule stands in, as its parsers need it.</summary>
/// <param name="proxy">Null inside defaults.</param>
internal sealed class RuleSection(
    LoadingContext context, ProxyBuilder? proxy, ProxySettings settings, bool namedDefaults)
{
    private readonly Dictionary<string, Acl> _predefined = new(StringComparer.Ordinal);

    public LoadingContext Context { get; } = context;

    public ProxyBuilder? Proxy { get; } = proxy;

    public ProxySettings Settings { get; } = settings;

    public RuleSettings Rules => Settings.Rules;

    public RuleState State => Context.Rules;

    public SourcePlace Place => Context.Place;

    /// <summary>defaults with a name may have rules.</summary>
    public bool NamedDefaults { get; } = namedDefaults;

    /// <summary>The rule being read is about requests of the statistics page.</summary>
    public bool OfStatistics { get; set; }

    public bool HasFrontend => Proxy?.HasFrontend ?? true;

    public bool HasBackend => Proxy?.HasBackend ?? true;

    /// <summary>How messages call it: <c>frontend 'f'</c>.</summary>
    public string Title
    {
        get
        {
            if (Proxy is null)
            {
                return $"defaults '{(NamedDefaults ? Context.Section : "")}'";
            }

            return $"{Proxy.TypeName} '{Proxy.Name}'";
        }
    }

    public string Name => Proxy?.Name ?? "";

    /// <summary>The places of the sides this section has.</summary>
    public SamplePlaces Sides(SamplePlaces frontend, SamplePlaces backend) =>
        (HasFrontend ? frontend : SamplePlaces.None) | (HasBackend ? backend : SamplePlaces.None);

    public SampleContext Samples(SamplePlaces places, string what) => new()
    {
        Places = places, What = what, Proxy = Proxy is null ? Context.Section : Name,
        Defaults = Proxy is null ? Settings : null, Place = Place, Pending = State.Pending,
        Patterns = Context.Patterns, FindAcl = FindAcl,
        Added = Context.Samples,
    };

    /// <summary>The ACL of that name: a declared one, else a predefined one.</summary>
    public Acl? FindAcl(string name)
    {
        if (Rules.Acls.TryGetValue(name, out var declared))
        {
            return declared;
        }

        if (_predefined.TryGetValue(name, out var known))
        {
            return known;
        }

        if (PredefinedAcls.Find(name) is not { } words || AclParser.Line(this, words, 0, out _, out _) is not { } line)
        {
            return null;
        }

        var acl = new Acl(name);
        acl.Add(line);
        _predefined.Add(name, acl);
        return acl;
    }

    /// <summary>A warning; the original puts the place before some of them only.</summary>
    public void Warn(string text, bool parsing = false)
    {
        if (parsing)
        {
            Context.Warning(text);
        }
        else
        {
            Context.Add(Severity.Warning, $"config : {text}");
        }
    }
}
