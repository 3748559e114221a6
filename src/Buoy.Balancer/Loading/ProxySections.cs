using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Parses the first lines of defaults and proxy sections: their names, and the defaults that they inherit.
/// </summary>
internal sealed class ProxySections(LoadingContext context, GlobalParser global)
{
    private readonly Dictionary<string, ProxySettings> _namedDefaults = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SourcePlace> _defaultsPlaces = new(StringComparer.Ordinal);
    private readonly ProxyIndex _byName = new();

    /// <summary>For each defaults section, its location and whether a frontend and a backend inherit from it.</summary>
    private readonly Dictionary<ProxySettings, (SourcePlace Place, bool Frontend, bool Backend)> _defaultsUse = [];
    private ProxySettings _defaults = new();

    public List<ProxyBuilder> All { get; } = [];

    /// <summary>The settings of the proxy or defaults section that was begun last.</summary>
    public ProxySettings? Latest { get; private set; }

    /// <summary>Makes each proxy that lacks one of its lines reject all traffic, before any rule of its own.</summary>
    public void CloseMistaken()
    {
        foreach (var proxy in All)
        {
            if (proxy.Settings.Mistake is not { } place)
            {
                continue;
            }

            if (proxy.Udp is not null || proxy.Settings.IsForLogs)
            {
                // No rule runs here, so none could close the proxy.
                context.AlertAt(place, $"{proxy.TypeName} '{proxy.Name}' cannot start without this line.");
                continue;
            }

            var reject = new Rule(new EndAction(RuleResult.Reject), Condition: null, place);
            var rules = proxy.Settings.Rules;
            if (proxy.HasFrontend)
            {
                rules.Connection.Insert(0, reject);
            }

            rules.Content.Insert(0, reject);
            proxy.QuicBinds.Clear();
            context.Advise($"config : {proxy.TypeName} '{proxy.Name}' rejects all its traffic until the line at "
                + $"{place} is corrected.");
        }
    }

    /// <summary>Begins a defaults section, and returns the parser for its lines.</summary>
    public Action Defaults(string name)
    {
        var settings = new ProxySettings();
        string from = "";
        if (context[1] == "from")
        {
            from = context[2];
        }
        else if (context[2] == "from")
        {
            from = context[3];
        }

        _defaults = settings;
        if (from.Length > 0)
        {
            if (!_namedDefaults.TryGetValue(from, out var parent))
            {
                context.Abort($"defaults section '{from}' not found for defaults '{name}'.");
            }
            else
            {
                settings = parent.Copy();
                _defaults = settings;
            }
        }

        if (name.Length > 0 && name != "from")
        {
            _namedDefaults[name] = settings;
        }

        bool named = name.Length > 0 && name != "from";
        if (from.Length > 0 && settings.Rules.HasRules)
        {
            context.AlertTight($"the defaults section at {_defaultsPlaces.GetValueOrDefault(from)} has rules, so only "
                + "proxies can inherit from it, and no other defaults.");
        }

        if (named)
        {
            _defaultsPlaces[name] = context.Place;
        }

        _defaultsUse[settings] = (context.Place, false, false);
        Latest = settings;

        var parser = new ProxyParser(context, null, settings, "defaults", () => global.Logs, () => global.Description)
        {
            NamedDefaults = named,
        };
        return parser.Parse;
    }

    /// <summary>
    /// Begins a proxy section. Returns the parser for its lines, or null if its first line is invalid.
    /// </summary>
    public Action? Proxy(string k, string name)
    {
        var kind = k switch { "frontend" => ProxyKind.Frontend, "backend" => ProxyKind.Backend, _ => ProxyKind.Listen };
        if (name.Length == 0)
        {
            context.Abort($"'{k}' expects an <id> argument");
            return null;
        }

        if (Units.BadNameCharacter(name) is { } bad)
        {
            context.Alert($"the name of a {k} cannot have '{bad}', but '{name}' does.");
        }

        // A udp-lb section inherits nothing, because the settings of a defaults section are for TCP and HTTP.
        bool isUdp = k == "udp-lb";
        if (isUdp && !context.AtMost(1))
        {
            return static () => { };
        }

        var start = isUdp ? UdpSectionParser.Defaults() : _defaults;
        bool linked = true;
        if (context[2] == "from" && context[3].Length > 0)
        {
            if (!_namedDefaults.TryGetValue(context[3], out var named))
            {
                context.Abort($"defaults section '{context[3]}' not found for {k} '{name}'.");
                return null;
            }

            start = named ?? start;
            linked = context.AtMost(3);
        }
        else if (context[2].Length > 0)
        {
            if (kind != ProxyKind.Backend)
            {
                context.Mistake($"unexpected '{context[2]}' after the section's name; put addresses on a 'bind' line.");
            }

            linked = false;
        }

        if (!linked)
        {
            // The section was not created, so each of its lines gets this alert.
            return () => context.Alert("'listen' or 'defaults' expected.");
        }

        CheckInheritance(kind, start);
        var proxy = new ProxyBuilder(name, kind, context.Place, All.Count, start.Copy());
        var same = proxy.HasFrontend ? _byName.Frontend(name) : null;
        if (same is null && proxy.HasBackend)
        {
            same = _byName.Backend(name);
        }

        if (same is not null)
        {
            context.Add(Severity.Alert,
                $"config : parsing [{context.Place}] : the name of {proxy.TypeName} '{name}' is taken by "
                + $"{same.TypeName} '{same.Name}' at {same.Place}.");
        }

        All.Add(proxy);
        Latest = proxy.Settings;
        _byName.Add(proxy);
        context.ProxyCount = All.Count;
        var parser = new ProxyParser(context, proxy, proxy.Settings, k, () => global.Logs,
            () => global.Description) { Others = All };
        proxy.Udp = isUdp ? new() : null;
        if (isUdp)
        {
            return new UdpSectionParser(context, proxy, parser).Parse;
        }

        return parser.Parse;
    }

    /// <summary>Checks that a defaults section with rules is inherited only by frontends or only by backends.</summary>
    private void CheckInheritance(ProxyKind kind, ProxySettings defaults)
    {
        if (!defaults.Rules.HasRules || !_defaultsUse.TryGetValue(defaults, out var use))
        {
            return;
        }

        var rules = defaults.Rules;
        context.Rules.DefaultsUsers[defaults] = kind;
        if (kind == ProxyKind.Listen)
        {
            context.AlertTight("these defaults have rules, so only frontends or only backends can inherit them, and no "
                + "listen section.");
        }
        else if (kind == ProxyKind.Frontend ? use.Backend : use.Frontend)
        {
            context.AbortTight(
                $"the defaults section at {use.Place} has rules, so it serves either frontends or backends. Make one "
                + "for each.");
        }
        else if (kind == ProxyKind.Frontend && rules.ResponseContent.Count > 0)
        {
            context.AlertTight(
                $"the defaults section at {use.Place} has rules for a server's response, which a frontend cannot "
                + "inherit.");
        }
        else if (kind == ProxyKind.Backend && rules.Connection.Count + rules.Session.Count > 0)
        {
            context.AlertTight(
                $"the defaults section at {use.Place} has rules for a new connection or session, which a backend "
                + "cannot inherit.");
        }

        _defaultsUse[defaults] =
            (use.Place, use.Frontend || kind == ProxyKind.Frontend, use.Backend || kind == ProxyKind.Backend);
    }
}
