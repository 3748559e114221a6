using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Patterns;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Logging;
using Buoy.Balancer.Rules;

namespace Buoy.Balancer.Extensions.FastCgi;

/// <summary>
/// <c>fcgi-app</c> sections, <c>use-fcgi-app</c>, and the servers with <c>proto fcgi</c> (manual 10).
/// </summary>
internal sealed class FastCgiParser(LoadingContext context) : ConfigurationExtension
{
    private readonly Dictionary<string, FastCgiApplication> _applications = [];
    private readonly Dictionary<ProxyBuilder, (string Name, SourcePlace Place)> _uses = [];
    private readonly Dictionary<int, FastCgiApplication> _byBackend = [];

    public override Action? BeginSection()
    {
        if (context.Keyword != "fcgi-app")
        {
            return null;
        }

        var application = new FastCgiApplication(context.Place);
        if (context.Words.Count != 2 || !_applications.TryAdd(context[1], application))
        {
            context.Alert($"'fcgi-app' expects one name that no other has, but got '{context[1]}'.");
        }

        AddFetch("fcgi.docroot", static a => a.DocumentRoot);
        AddFetch("fcgi.index", static a => a.Index);
        var section = new RuleSection(context, null, new ProxySettings { Mode = ProxyMode.Http }, namedDefaults: true);
        return () =>
        {
            if (ReadLine(application, section) is { Length: > 0 } error)
            {
                context.Alert($"'{context.Keyword}' : {error}.");
            }
        };
    }

    private void AddFetch(string name, Func<FastCgiApplication, byte[]?> value)
    {
        var byBackend = _byBackend;
        context.Samples.Fetches[name] = new(name, "", SampleType.Str, SampleSource.Request, (scope, _, ref sample) =>
            byBackend.TryGetValue(scope.Backend, out var found) && sample.SetCopy(scope, value(found)));
    }

    private string? ReadLine(FastCgiApplication application, RuleSection section)
    {
        switch (context.Words)
        {
            case ["option", "keep-conn"]:
                // It is HAProxy's default, and a warning would stop files that have "zero-warning".
                return null;
            case ["option", "get-values" or "mpxs-conns"] when context.Negated:
                return null;
            case ["option", "get-values" or "mpxs-conns"] or ["option", "max-reqs", _]:
                context.Ignored($"option {context[1]}", "a connection carries one request at a time");
                return null;
            case ["log-stderr", ..] when context.Negated:
                application.Logs.Clear();
                return null;
            case ["log-stderr", ..]:
                application.Logs.AddRange(LogParser.Parse(context, application.Logs, () => context.GlobalLogs) ?? []);
                return null;
            case var _ when context.Negated:
                return "only options and 'log-stderr' can be negated";
            case ["acl", ..]:
                new RuleParser(section).Parse();
                return null;
            case ["docroot", var path]:
                application.DocumentRoot = ByteText.Bytes(path);
                return null;
            case ["index", var script]:
                application.Index = ByteText.Bytes(script);
                return null;
            case ["path-info", var pattern]:
                application.PathInfo = ByteRegex.Create(pattern, ignoreCase: false, capture: true, out string error);
                return error;
            case ["set-param", _, _, ..] or ["pass-header", _, ..]:
                return ReadRule(application, section);
            default:
                return "an 'fcgi-app' section expects 'docroot <path>', 'index <script>', 'path-info <regex>', 'acl', "
                    + "'set-param <name> <format>', 'pass-header <name>', 'log-stderr' or 'option keep-conn'";
        }
    }

    private string ReadRule(FastCgiApplication application, RuleSection section)
    {
        var r = new ActionReader(section, context.Words, 1, "fcgi-app") { Places = SamplePlaces.BackendHttpRequest };
        var format = context.Keyword == "set-param" ? r.Format(r.Take(), raw: true) : null;
        if (r.Error.Length > 0 || !r.Ended)
        {
            if (r.Error.Length > 0)
            {
                return r.Error;
            }

            return $"expects 'if' or 'unless', but got '{r[0]}'";
        }

        string error = "", name = (format is null ? "HTTP_" : "") + r.Name.ToUpperInvariant().Replace('-', '_');
        application.Rules.Insert(0, new(ByteText.Bytes(name), format, ByteText.Bytes(r.Name.ToLowerInvariant()),
            r[0] == "" ? null : AclParser.Condition(section, r.Words, r.At, r.Places, r.Ruleset, out error)));
        return error;
    }

    public override bool ParseProxy(RuleSection section)
    {
        if (context.Words is not (["use-fcgi-app", ..] or ["filter", "fcgi-app", ..]))
        {
            return false;
        }

        string name = context.Words[^1];
        if (context.Words is not (["use-fcgi-app", _] or ["filter", _, _]) || section.Proxy is not { HasBackend: true })
        {
            context.Alert($"'{context.Keyword}' expects the name of an 'fcgi-app', in a backend or listen section.");
        }
        else if (!_uses.TryAdd(section.Proxy, (name, context.Place)) && _uses[section.Proxy].Name != name)
        {
            context.Alert($"{section.Title} uses the 'fcgi-app' '{_uses[section.Proxy].Name}' already.");
        }

        return true;
    }

    public override void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
        foreach (var (name, application) in _applications)
        {
            application.LogRoute = proxies.Count + context.OtherLogs.Count;
            context.OtherLogs.Add(application.Logs);
            if (application.DocumentRoot is null)
            {
                context.AlertAt(application.Place, $"fcgi-app '{name}' has no 'docroot'.");
            }
        }

        foreach (var (proxy, (name, place)) in _uses)
        {
            if (!_applications.TryGetValue(name, out var application))
            {
                context.AlertAt(place, $"unable to find the fcgi-app '{name}'.");
            }
            else if (!proxy.Servers.Exists(static s => s.Protocol == "fcgi"))
            {
                context.AlertAt(place, $"'{proxy.Name}' uses an fcgi-app, but has no server with 'proto fcgi'.");
            }
            else
            {
                Attach(proxy, application, place);
            }
        }

        foreach (var server in proxies.SelectMany(static p => p.Servers)
            .Where(static s => s.Gateway is null && (s.Protocol == "fcgi" || s.CheckProtocol == "fcgi")))
        {
            context.AlertAt(server.Place, $"server '{server.Name}' needs both 'proto fcgi' and 'use-fcgi-app'.");
        }
    }

    private void Attach(ProxyBuilder proxy, FastCgiApplication application, SourcePlace place)
    {
        _byBackend[proxy.Index] = application;
        proxy.Settings.Rules.BeforeServer.Add(new Rule(new FastCgiAction(application), null, place));
        for (int i = 0; i < proxy.Servers.Count; i++)
        {
            if (proxy.Servers[i] is { Protocol: "fcgi" } server)
            {
                proxy.Servers[i] = server with { Gateway = application };
            }
        }
    }
}
