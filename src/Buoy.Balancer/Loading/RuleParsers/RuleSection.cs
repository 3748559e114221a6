using Buoy.Balancer.Expressions.Conditions;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.RuleParsers;

/// <summary>The section that contains a rule, as the rule parsers see it.</summary>
/// <param name="proxy">The proxy, or null in a defaults section.</param>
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

    /// <summary>True in a named defaults section, which may have rules.</summary>
    public bool NamedDefaults { get; } = namedDefaults;

    /// <summary>True while a <c>stats http-request</c> rule is parsed.</summary>
    public bool OfStatistics { get; set; }

    public bool HasFrontend => Proxy?.HasFrontend ?? true;

    public bool HasBackend => Proxy?.HasBackend ?? true;

    /// <summary>The section as messages name it, such as <c>frontend 'f'</c>.</summary>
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

    /// <summary>
    /// Returns the frontend places, the backend places or both, according to the section's capabilities.
    /// </summary>
    public SamplePlaces Sides(SamplePlaces frontend, SamplePlaces backend)
    {
        var frontendPlaces = HasFrontend ? frontend : SamplePlaces.None;
        var backendPlaces = HasBackend ? backend : SamplePlaces.None;
        return frontendPlaces | backendPlaces;
    }

    public SampleContext Samples(SamplePlaces places, string what) => new()
    {
        Places = places, What = what, Proxy = Proxy is null ? Context.Section : Name,
        Defaults = Proxy is null ? Settings : null, Place = Place, Pending = State.Pending,
        Patterns = Context.Patterns, FindAcl = FindAcl,
        Added = Context.Samples,
    };

    /// <summary>Returns the declared ACL of that name, else the predefined one, else null.</summary>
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

    /// <summary>
    /// Adds a warning. <paramref name="parsing"/> prefixes it with the file position, which HAProxy does only for some
    /// warnings.
    /// </summary>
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
