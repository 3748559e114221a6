using Buoy.Balancer.Acme;
using Buoy.Balancer.Filters.Caching;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Mailers;

namespace Buoy.Balancer.Loading;

/// <summary>
/// Checks the header of each section, creates its parser, and passes the section's lines to that parser.
/// </summary>
internal sealed class SectionDispatcher(LoadingContext context, GlobalParser global)
{
    private Action? _parseLine;
    private bool _refusedSection;

    public ProxySections Proxies { get; } = new(context, global);
    public List<ResolversParser> Resolvers { get; } = [];
    public List<UserListParser> UserLists { get; } = [];
    public List<RingParser> Rings { get; } = [];
    public List<LogForwardParser> LogForwards { get; } = [];
    public List<CacheParser> Caches { get; } = [];
    public List<PeersParser> Peers { get; } = [];
    public List<MailersParser> Mailers { get; } = [];
    public List<ProgramParser> Programs { get; } = [];
    public List<AcmeParser> Acme { get; } = [];

    public bool IsInGlobal { get; private set; }

    /// <summary>The settings of the proxy or defaults section that the current line is in, or null.</summary>
    public ProxySettings? CurrentProxy { get; private set; }

    /// <summary>Closes the current section, because a section cannot continue in the next file.</summary>
    public void BeginFile()
    {
        _parseLine = null;
        _refusedSection = false;
        context.Section = "";
        IsInGlobal = false;
        CurrentProxy = null;
    }

    /// <summary>Handles the current line, which begins with the keyword <paramref name="k"/>.</summary>
    public void Dispatch(string k)
    {
        if (!context.Negated && Keywords.Sections.TryGetValue(k, out var status))
        {
            IsInGlobal = k == "global";
            CurrentProxy = null;
            _refusedSection = status == KeywordStatus.Refused;
            if (_refusedSection)
            {
                context.NotSupported($"{k} section");
                _parseLine = null;
                return;
            }

            _parseLine = null;
            context.Section = context[1].Length > 0 && k != "global" ? context[1] : k;
            var previous = Proxies.Latest;
            int alerts = context.Alerts;
            Section(k);
            bool hasBegunProxy = Proxies.Latest != previous && context.Alerts == alerts;
            CurrentProxy = hasBegunProxy ? Proxies.Latest : null;
            return;
        }

        if (_parseLine is not null)
        {
            _parseLine();
        }
        else if (!_refusedSection)
        {
            context.AlertTight($"unknown keyword '{k}' out of section.");
        }
    }

    private void Section(string k)
    {
        string name = context[1];
        if (k != "global")
        {
            context.Providers.Check();
        }

        switch (k)
        {
            case "global":
                context.AtMost(0);
                _parseLine = global.Parse;
                break;
            case "defaults":
                _parseLine = Proxies.Defaults(name);
                break;
            case "resolvers":
                BeginResolvers(name);
                break;
            case "userlist":
                BeginUserList(name);
                break;
            case "http-errors":
                _parseLine = new HttpErrorsParser(context, name).Parse;
                break;
            case "ring":
                BeginRing(name);
                break;
            case "log-forward":
                BeginLogForward(name);
                break;
            case "cache":
                BeginCache(name);
                break;
            case "mailers":
                BeginMailers(name);
                break;
            case "peers":
                BeginPeers(name);
                break;
            case "program":
                BeginProgram(name);
                break;
            case "crt-store" when context.AtMost(1):
                _parseLine = new TlsParsers.CertificateStoreParser(context, name).Parse;
                break;
            case "healthcheck":
                _parseLine = new CheckParsers.HealthCheckParser(context).Begin(name);
                break;
            case "log-profile":
                _parseLine = new LogProfileParser(context, name).Parse;
                break;
            case "acme":
                BeginAcme(name);
                break;
            default:
                _parseLine = context.FromExtensions(static e => e.BeginSection()) ?? Proxies.Proxy(k, name);
                break;
        }
    }

    private void BeginResolvers(string name)
    {
        if (name.Length == 0)
        {
            context.Abort("missing name for resolvers section.");
            return;
        }

        if (Units.BadNameCharacter(name) is { } bad)
        {
            context.Abort($"character '{bad}' is not permitted in 'resolvers' name '{name}'.");
            return;
        }

        if (Resolvers.Find(r => r.Name == name) is { } same)
        {
            context.Add(Severity.Alert,
                $"config : parsing [{context.Place}] : the name of the resolvers section '{name}' is taken by the one "
                + $"at {same.Place}.");
        }

        var parser = new ResolversParser(context, name, context.Place);
        Resolvers.Add(parser);
        _parseLine = parser.Parse;
    }

    private void BeginRing(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Alert("missing ring name.");
            return;
        }

        if (Units.BadNameCharacter(name) is { } bad)
        {
            context.Alert($"the name of a ring cannot have '{bad}', but '{name}' does.");
            return;
        }

        if (Rings.Exists(r => r.Name == name))
        {
            context.Alert($"sink named '{name}' already exists.");
            _parseLine = () => context.Alert($"'{context.Keyword}' belongs to a ring whose name is taken.");
            return;
        }

        var ring = new RingParser(context, name);
        Rings.Add(ring);
        _parseLine = ring.Parse;
    }

    private void BeginLogForward(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Abort("missing name for ip-forward section.");
            return;
        }

        if (!context.AtMost(1))
        {
            return;
        }

        if (LogForwards.Find(f => f.Name == name) is { } same)
        {
            context.Add(Severity.Alert,
                $"config : parsing [{context.Place}] : the name of the log-forward section '{name}' is taken by the "
                + $"one at {same.Place}.");
        }

        var forward = new LogForwardParser(context, name, () => global.Logs);
        LogForwards.Add(forward);
        _parseLine = forward.Parse;
    }

    private void BeginPeers(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Alert("missing name for peers section.");
            return;
        }

        if (Units.BadNameCharacter(name) is { } bad)
        {
            context.Alert($"character '{bad}' is not permitted in 'peers' name '{name}'.");
            return;
        }

        if (!context.AtMost(1))
        {
            return;
        }

        if (Peers.Find(p => p.Name == name) is { } same)
        {
            context.Add(Severity.Alert,
                $"config : parsing [{context.Place}] : the name of the peers section '{name}' is taken by the one at "
                + $"{same.Place}.");
            return;
        }

        var peers = new PeersParser(context, name);
        Peers.Add(peers);
        _parseLine = peers.Parse;
    }

    private void BeginProgram(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Alert("'program' expects an <id> argument");
        }
        else if (Programs.Exists(p => p.Name == name))
        {
            context.AlertTight($"the name of the program section '{name}' is taken by an earlier one.");
        }
        else if (context.AtMost(1))
        {
            var program = new ProgramParser(context, name);
            Programs.Add(program);
            _parseLine = program.Parse;
        }
    }

    private void BeginAcme(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Alert("missing name for acme section.");
        }
        else if (Acme.Exists(a => a.Name == name))
        {
            context.AlertTight($"the name of the acme section '{name}' is taken by an earlier one.");
        }
        else if (context.AtMost(1))
        {
            var authority = new AcmeParser(context, name);
            Acme.Add(authority);
            _parseLine = authority.Parse;
        }
    }

    private void BeginMailers(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Alert("missing name for mailers section.");
            return;
        }

        if (Units.BadNameCharacter(name) is { } bad)
        {
            context.Alert($"character '{bad}' is not permitted in 'mailers' name '{name}'.");
            return;
        }

        if (Mailers.Find(m => m.Name == name) is { } same)
        {
            context.Add(Severity.Alert,
                $"config : parsing [{context.Place}] : the name of the mailers section '{name}' is taken by the one at "
                + $"{same.Place}.");
            return;
        }

        var mailers = new MailersParser(context, name);
        Mailers.Add(mailers);
        _parseLine = mailers.Parse;
    }

    private void BeginCache(string name)
    {
        _parseLine = static () => { };
        if (name.Length == 0)
        {
            context.Alert("'cache' expects a <name> argument");
            return;
        }

        if (!context.AtMost(1))
        {
            return;
        }

        if (Caches.Exists(c => c.Name == name))
        {
            context.AlertTight($"Duplicate cache name '{name}'.");
            return;
        }

        var cache = new CacheParser(context, name);
        Caches.Add(cache);
        _parseLine = cache.Parse;
    }

    private void BeginUserList(string name)
    {
        if (!context.AtMost(1))
        {
            _parseLine = static () => { };
            return;
        }

        if (name.Length == 0)
        {
            context.AlertTight("'userlist' expects <name> as arguments.");
        }

        var parser = new UserListParser(context, name);
        if (UserLists.Exists(u => u.Name == name))
        {
            context.WarningTight($"ignoring duplicated userlist '{name}'.");
        }
        else
        {
            UserLists.Add(parser);
        }

        _parseLine = parser.Parse;
    }
}
