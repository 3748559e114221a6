using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Logging;
using Buoy.Linux;

namespace Buoy.Balancer.Loading;

/// <summary>The global section (configuration manual, chapter 3).</summary>
internal sealed class GlobalParser(LoadingContext context, Func<string, int?> findUser, Func<string, int?> findGroup)
{
    private const int MaxThreads = 64;
    private readonly Dictionary<string, string> _kept = [];
    private readonly List<LogTargetConfig> _logs = [];
    private readonly List<BindConfig> _sockets = [];
    private bool _userSeen;
    private bool _groupSeen;
    private bool _spreadSeen;
    private readonly HeaderCaseParser _case = new(context);
    private GlobalConfig _global = new();

    public IReadOnlyList<LogTargetConfig> Logs => _logs;

    public string? Description => _global.Description;

    /// <summary>Names of all environment variables, for <c>resetenv</c>.</summary>
    public required Func<IEnumerable<string>> VariableNames { get; init; }

    public GlobalConfig Build() => _global with
    {
        Kept = _kept, Logs = _logs, StatsSockets = _sockets,
        InsecureForkWanted = _kept.ContainsKey("insecure-fork-wanted"),
        HeaderCase = _case.Build(), Tuning = TuningConfig.Of(_kept),
    };

    public void Parse()
    {
        string k = context.Keyword;
        if (context.Negated)
        {
            if (k == "log")
            {
                _logs.Clear();
                return;
            }

            if (k is not ("busy-polling" or "set-dumpable" or "strict-limits" or "insecure-fork-wanted"
                or "numa-cpu-mapping"))
            {
                context.AlertTight("this keyword cannot be turned off with no or default. Remove the line instead.");
                if (Keywords.Global.ContainsKey(k))
                {
                    return;
                }
            }
        }

        if (!Keywords.Global.TryGetValue(k, out var status))
        {
            context.Alert($"unknown keyword '{k}' in 'global' section{Suggestions.For(k, Keywords.Global.Keys)}");
            return;
        }

        switch (status)
        {
            case KeywordStatus.Refused when k == "nbproc":
                context.Alert("HAProxy 2.5 has removed nbproc. Remove the line: one process uses all cores, or as many "
                    + "as nbthread says.");
                break;
            case KeywordStatus.Refused:
                context.NotSupported(k);
                break;
            case var _ when Array.Exists(context.Extensions, static e => e.ParseGlobal()):
                break;
            case var _ when k is "ssl-provider" or "ssl-provider-path" or "ssl-propquery":
                context.Providers.Parse();
                break;
            case KeywordStatus.Accepted:
                Keep();
                break;
            case KeywordStatus.Warned:
                if ((k, context[1]) is not ("harden.reject-privileged-ports.tcp", "off"))
                {
                    IgnoredKeywords.Warn(context, IgnoredKeywords.Global, k);
                }

                Keep();
                break;
            case KeywordStatus.Supported when TuningSettings.Parse(context, _global) is { } changed:
                _global = changed;
                break;
            default:
                Directive(k);
                break;
        }
    }

    /// <summary>Sets <c>maxconnrate</c> or <c>maxsessrate</c>. If one is repeated, the first value stays.</summary>
    private void Rate(string k, int perSecond)
    {
        if ((k == "maxconnrate" ? _global.ConnectionRate : _global.SessionRate) > 0)
        {
            context.AlertOnly($"'{k}' already specified. Continuing.");
            return;
        }

        _global = k == "maxconnrate" ? _global with { ConnectionRate = perSecond }
            : _global with { SessionRate = perSecond };
    }

    internal const string StrictLimits = "strict-limits";

    private void Keep()
    {
        if (context.Negated && context.Keyword != StrictLimits)
        {
            _kept.Remove(context.Keyword);
        }
        else if (AcceptedSettings.Check(context))
        {
            _kept[context.Keyword] = context.Negated ? "no" : AcceptedSettings.Value(context);
        }
    }

    private void Directive(string k)
    {
        string a = context[1];
        switch (k)
        {
            case "log":
                if (LogParser.Parse(context, _logs, globalTargets: null) is { } logs)
                {
                    _logs.AddRange(logs);
                }

                break;
            case "log-tag" or "ca-base" or "crt-base" or "node" when !context.AtMost(1):
                break;
            case "log-tag" when a.Length == 0:
                context.Alert("'log-tag' expects the name under which syslog lists the lines.");
                break;
            case "log-tag":
                _global = _global with { LogTag = a };
                break;
            case "http-err-codes" or "http-fail-codes":
                var kind = k == "http-err-codes" ? StickTables.StickEvents.Error : StickTables.StickEvents.Failure;
                if (context.Words.Skip(1).DefaultIfEmpty("").FirstOrDefault(w => !_global.Faults.Change(kind, w))
                    is { } range)
                {
                    context.Alert($"'{k}' expects ranges from 100 to 599, as 400-499 or -404,410, but got '{range}'.");
                }

                break;
            case "set-var" or "set-var-fmt":
                Loading.RuleParsers.InitialVariableParser.Parse(context);
                break;
            case "h1-case-adjust":
                _case.Name(a, context[2]);
                break;
            case "h1-case-adjust-file":
                _case.File(a);
                break;
            case "maxconnrate" or "maxsessrate" when Integer(a):
                Rate(k, Math.Max(0, context.Number(a)));
                break;
            case "expose-experimental-directives":
                context.Rules.Experimental = true;
                break;
            case "log-send-hostname":
                _global = _global with { LogSendHostname = a.Length > 0 ? a : HostName.Full };
                break;
            case "unix-bind":
                UnixBind.Parse(context);
                break;
            case "default-path":
                context.DefaultPath();
                break;
            case "chroot" when a == "auto" && !Directory.Exists(a):
                context.NotSupported("chroot auto");
                break;
            case "chroot" when context.AtMost(1):
                Once(_global.Chroot, "expects a directory as an argument.",
                    () => _global with { Chroot = ByteText.ToSystem(a) });
                break;
            case "pidfile" when context.AtMost(1):
                Once(_global.PidFile, "expects the path of a file.",
                    () => _global with { PidFile = ByteText.ToSystem(a) });
                break;
            case "user" or "uid" or "group" or "gid" when context.AtMost(1):
                Identity(k, a);
                break;
            case "daemon" when context.AtMost(0):
                _global = _global with { Daemon = true };
                break;
            case "nbthread" when context.AtMost(1):
                Threads(a);
                break;
            case "maxconn" when OneInteger(a):
                _global = _global with { MaxConn = context.StrictNumber(a) };
                break;
            case "ulimit-n" when OneInteger(a):
                _global = _global with { UlimitN = context.Number(a) };
                break;
            case "tune.bufsize" when OneInteger(a):
                BufferSize(a);
                break;
            case "key-base" when a.Length == 0:
                context.Alert("'key-base' expects the directory of the keys.");
                break;
            case "key-base" when context.AtMost(1):
                context.KeyBase = a;
                break;
            case "ca-base" or "crt-base":
                Base(k, a);
                break;
            case "node":
                Node(a);
                break;
            case "description" when a.Length == 0:
                context.AlertTight("'description' expects a string argument.");
                break;
            case "description":
                _global = _global with { Description = string.Join(' ', context.Words.Skip(1)) };
                break;
            case "hard-stop-after":
                HardStop(a);
                break;
            case "grace" or "master-worker" or "mworker-max-reloads":
                _global = ProcessSettings.Parse(context, _global);
                break;
            case "spread-checks" when context.AtMost(1):
                Spread(a);
                break;
            case "server-state-file" when a.Length == 0:
                context.Alert("'server-state-file' expect one argument: a file path.");
                break;
            case "server-state-file":
                _global = _global with { ServerStateFile = ByteText.ToSystem(a) };
                break;
            case "max-spread-checks":
                MaxSpread(a);
                break;
            case "stats-file" when context.Words.Count != 2:
                context.Alert("'stats-file' expects one argument: a file path.");
                break;
            case "stats-file":
                _global = _global with { StatsFile = ByteText.ToSystem(a) };
                break;
            case "tune.h2.fe.glitches-threshold" or "tune.h2.be.glitches-threshold" when !uint.TryParse(a, out _):
                context.Ignored(k, $"it expects a number, but got '{a}'");
                break;
            case "tune.h2.fe.glitches-threshold":
                _global = _global with { ClientGlitches = context.Number(a) };
                break;
            case "tune.h2.be.glitches-threshold":
                _global = _global with { ServerGlitches = context.Number(a) };
                break;
            case "external-check" when context.Words is [_, "preserve-env"]:
                _global = _global with { ExternalCheck = true, ChecksKeepEnvironment = true };
                break;
            case "external-check" when context.AtMost(0):
                _global = _global with { ExternalCheck = true };
                break;
            case "stats":
                Stats(a);
                break;
            case "setenv" or "presetenv":
                if (context.Words.Count > 3)
                {
                    context.Mistake($"'{k}' expects one value, but '{context[3]}' follows it. Put it in quotes.");
                }

                if (context.Words.Count < 3)
                {
                    context.AlertTight($"'{k}' expects a name and a value.");
                }
                else if (k == "setenv" || context.Variable(a) is null)
                {
                    context.SetVariable(a, context[2]);
                }

                break;
            case "unsetenv" when a.Length == 0:
                context.AlertTight("'unsetenv' expects the names of the variables to remove.");
                break;
            case "unsetenv":
                foreach (string name in context.Words.Skip(1))
                {
                    context.SetVariable(name, null);
                }

                break;
            case "localpeer" when context.AtMost(1) && a.Length == 0:
                context.Alert("'localpeer' expects a name as an argument.");
                break;
            case "localpeer" when context.AtMost(1):
                if (!context.PeerNamed)
                {
                    context.SetVariable("HAPROXY_LOCALPEER", a);
                }

                break;
            case "resetenv":
                foreach (string name in VariableNames().Except(context.Words.Skip(1)).ToList())
                {
                    context.SetVariable(name, null);
                }

                break;
            case "quiet" or "zero-warning" when context.AtMost(0):
                _kept[k] = a;
                break;
            case var tuning when AcceptedSettings.Knows(tuning):
                Keep();
                break;
        }
    }

    private void Once(string? before, string expects, Func<GlobalConfig> set)
    {
        if (before is not null)
        {
            context.Alert($"'{context.Keyword}' already specified. Continuing.");
        }
        else if (context[1].Length == 0)
        {
            context.Alert($"'{context.Keyword}' {expects}");
        }
        else
        {
            _global = set();
        }
    }

    private void Identity(string k, string name)
    {
        bool user = k is "user" or "uid";
        if (user ? _userSeen : _groupSeen)
        {
            context.Alert($"{(user ? "user/uid" : "group/gid")} already specified. Continuing.");
            return;
        }

        if (name.Length == 0 && k is "uid" or "gid")
        {
            context.Alert($"'{k}' expects an integer argument.");
            return;
        }

        if (k is "uid" or "gid")
        {
            long id = Units.Atol(name, out string rest);
            if (rest.Length > 0)
            {
                string byName = user ? "user" : "group";
                context.Warning($" '{k}' expects a number, but got '{name}'. For a name, write {byName} instead.");
                return;
            }

            _global = user ? _global with { Uid = (int)id } : _global with { Gid = (int)id };
        }
        else
        {
            int? id = user ? findUser(name) : findGroup(name);
            if (id is null)
            {
                context.Alert($"cannot find {k} id for '{name}' (0:Success)");
                return;
            }

            _global = user ? _global with { Uid = id } : _global with { Gid = id };
        }

        _userSeen |= user;
        _groupSeen |= !user;
    }

    private void Threads(string a)
    {
        long n = Units.Atol(a, out string rest);
        if (a.Length == 0 || rest.Length > 0)
        {
            context.Alert($"'nbthread' expects a whole number, but got '{a}'");
        }
        else if (n is < 1 or > MaxThreads)
        {
            context.Alert($"'nbthread' expects 1 to {MaxThreads} threads, but got {n}");
        }
        else
        {
            _global = _global with { NbThread = (int)n };
        }
    }

    private void BufferSize(string a)
    {
        const int MinSize = 1024, MaxCount = 256 << 20;
        int size = context.Size(a);
        if (size <= 0)
        {
            context.Alert("'tune.bufsize' expects a positive integer argument.");
            return;
        }

        _global = _global with { BufferSize = Math.Clamp(size, MinSize, MaxCount) };
        if (size != _global.BufferSize)
        {
            context.Advise($"config : parsing [{context.Place}] : 'tune.bufsize' is set to {_global.BufferSize}; "
                + "expected a size from 1k to 256m.");
        }

        context.MaxPageSize = Math.Max(context.MaxPageSize, _global.BufferSize);
    }

    private void Base(string k, string a)
    {
        string? before = k == "ca-base" ? _global.CaBase : _global.CrtBase;
        if (before is not null)
        {
            context.Alert($"'{k}' already specified.");
        }
        else if (a.Length == 0)
        {
            context.Alert($"'{k}' expects a directory.");
        }
        else
        {
            _global = k == "ca-base" ? _global with { CaBase = a } : _global with { CrtBase = a };
            context.AuthorityBase = _global.CaBase;
            context.CertificateBase = _global.CrtBase;
        }
    }

    private void Node(string a)
    {
        if (a.Length == 0 || a.Any(c => !char.IsAsciiLetterOrDigit(c) && c is not ('.' or '-' or '_')))
        {
            context.AlertTight(
                "'node' expects a name of letters, digits, dots, hyphens and underscores.");
            return;
        }

        _global = _global with { NodeName = a };
    }

    private void HardStop(string a)
    {
        if (a.Length == 0)
        {
            context.Alert("'hard-stop-after' expects <time> as argument.");
            return;
        }

        var error = context.Time(a, out int ms, out string bad);
        if (error == Units.TimeError.Unexpected)
        {
            context.Alert($"unexpected character '{bad}' in argument to <hard-stop-after>.");
        }
        else if (error == Units.TimeError.Overflow)
        {
            context.Alert(
                $"timer overflow in argument '{a}' to <hard-stop-after>, maximum value is 2147483647 ms (~24.8 days).");
        }
        else
        {
            _global = _global with { HardStopAfter = ms };
        }
    }

    private void MaxSpread(string a)
    {
        if (a.Length == 0)
        {
            context.AlertTight("'max-spread-checks' expects an integer argument (0..50).");
            return;
        }

        switch (context.Time(a, out int ms, out string bad))
        {
            case Units.TimeError.None:
                _global = _global with { MaxSpreadChecks = ms };
                break;
            case Units.TimeError.Unexpected:
                context.AlertTight(
                    $"unsupported character '{bad[0]}' in 'max-spread-checks' (wants an integer delay).");
                break;
            default:
                context.AlertTight($"timer overflow in argument <{a}> to <max-spread-checks>, maximum value is "
                    + "2147483647 ms (~24.8 days).");
                break;
        }
    }

    private void Spread(string a)
    {
        if (_spreadSeen)
        {
            context.AlertTight("spread-checks already specified. Continuing.");
            return;
        }

        if (a.Length == 0)
        {
            context.AlertTight("'spread-checks' expects an integer argument (0..50).");
            return;
        }

        int n = context.Number(a);
        _spreadSeen = n != 0;
        if (n is < 0 or > 50)
        {
            context.AlertTight("'spread-checks' expects a percentage from 0 to 50.");
            return;
        }

        _global = _global with { SpreadChecks = n };
    }

    private bool OneInteger(string a) => context.AtMost(1) && Integer(a);

    private bool Integer(string a)
    {
        if (a.Length == 0)
        {
            context.Alert($"'{context.Keyword}' expects an integer argument.");
        }

        return a.Length > 0;
    }

    private void Stats(string a)
    {
        context.RuntimeProxyAt ??= context.ProxyCount;
        switch (a)
        {
            case "socket" when context[2].Length == 0:
                context.Alert("'stats socket' expects the path of a Unix socket, or an address with a port");
                break;
            case "socket":
                StatsSocket();
                break;
            case "calculate-max-counters":
                context.Ignored($"stats {a}", "maxima are always kept");
                break;
            case "timeout":
                var error = context.Time(context[2], out int ms, out string bad);
                if (error == Units.TimeError.Unexpected)
                {
                    context.Alert(bad.Length == 0
                        ? "'stats timeout' : unexpected character '"
                        : $"'stats timeout' : unexpected character '{bad}'");
                }
                else if (error != Units.TimeError.None)
                {
                    context.Alert($"'stats timeout' : timer overflow in argument '{context[2]}'");
                }
                else if (ms == 0)
                {
                    context.Alert("'stats timeout' expects a positive value");
                }
                else
                {
                    _global = _global with { StatsTimeout = ms };
                }

                break;
            case "maxconn":
                if (context.Number(context[2]) <= 0)
                {
                    context.Alert("'stats maxconn' expects a positive value");
                    break;
                }

                _global = _global with { StatsMaxConn = context.Number(context[2]) };
                break;
            default:
                context.Alert($"'stats' expects socket, timeout or maxconn in the global section, but got '{a}'");
                break;
        }
    }

    private void StatsSocket()
    {
        // HAProxy 3.2 accepts such a line, but also serves the socket without TLS, and so to everybody.
        if (context.Words.Contains("verify") && context.Words.Contains("required"))
        {
            context.Alert("'stats socket' : 'verify required' is not supported yet: this socket has no TLS. "
                + "Put a 'listen' section with 'ssl' in front of a Unix socket.");
        }

        // As in HAProxy, unix-bind does not apply to stats sockets.
        var unixBind = context.UnixBind;
        context.UnixBind = new();
        try
        {
            _sockets.AddRange(context.Lines
                .Bind(LineKind.StatsSocket, "GLOBAL", context[2], context.Words.Skip(3), subject: "")
                .Select(static b => b with { Text = Resolved(b) }));
        }
        catch (ConfigurationException e)
        {
            // HAProxy words the errors of a value, a keyword and an address differently here.
            context.Alert(e.Message switch
            {
                [' ', ':', ' ', '\'', .. var value] => $"'stats socket' : ''{value}'",
                [':', .. var keyword] => $"'stats socket' :{keyword.Replace("; did", ". Did")}",
                var address => $"parsing [{context.Place}] : 'stats socket'{address}",
            });
        }

        context.UnixBind = unixBind;
    }

    /// <summary>
    /// Returns the address with variables and host names resolved, because programs get it in HAPROXY_CLI.
    /// </summary>
    private static string Resolved(BindConfig bind)
    {
        string text = bind.Text.Split('@')[^1];
        if (bind.EndPoint is { } end)
        {
            if (text.StartsWith("*:", StringComparison.Ordinal) || !text.Any(char.IsLetter))
            {
                return bind.Text;
            }

            return $"{end}";
        }

        if (bind.UnixPath is ['/', ..] path && text.Contains('$'))
        {
            return ByteText.FromSystem(path);
        }

        return bind.Text;
    }
}
