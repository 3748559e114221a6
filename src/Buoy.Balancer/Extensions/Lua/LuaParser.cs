using System.Text.RegularExpressions;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;
using Buoy.Linux;
using Buoy.Linux.Files;

namespace Buoy.Balancer.Extensions.Lua;

/// <summary><c>lua-load</c> and its settings, and the actions and services named <c>lua.NAME</c>.</summary>
internal sealed partial class LuaParser(LoadingContext context) : ConfigurationExtension
{
    private const string Prefix = "lua.", Tuning = "tune.lua.";
    private readonly LuaRuntime _runtime = new(context.Patterns, context.Samples) { Loading = context };

    private SourcePlace? _restriction, _fork;
    private bool _mayFork;

    public override IEnumerable<IExtension> Parts => _runtime.States.Count > 0 ? [_runtime] : [];

    public override bool ParseGlobal()
    {
        switch (context.Words)
        {
            case ["lua-load" or "lua-load-per-thread", ..]:
                Load(context.FilePath(context[1]));
                return true;
            case ["lua-prepend-path", _] or ["lua-prepend-path", _, "path" or "cpath"]:
                string pattern = ByteText.FromSystem(context.FilePath(context[1]));
                _runtime.PrependPath(pattern, context.Words.ElementAtOrDefault(2) ?? "path");
                return true;
            case ["lua-prepend-path", ..]:
                context.Alert("'lua-prepend-path' expects a pattern, and then perhaps path or cpath.");
                return true;
            case ["insecure-fork-wanted"]:
                _mayFork = !context.Negated;
                return false;
            case ["tune.lua.openlibs", ..]:
                _restriction = context[1] == "all" ? null : context.Place;
                return true;
            case [var keyword, ..] when keyword.StartsWith(Tuning, StringComparison.Ordinal):
                if (_runtime.Settings.Set(keyword[Tuning.Length..], context[1]) is { } expected)
                {
                    context.Alert($"'{keyword}' expects {expected}, but got '{context[1]}'.");
                }

                return true;
            default:
                return false;
        }
    }

    private void Load(string path)
    {
        string? error = "there is no such file";
        if (ReferencedFiles.Exists(path))
        {
            bool isPerThread = context.Keyword != "lua-load";
            error = LuaLibrary.Load()
                ?? _runtime.Load(path, ReferencedFiles.ReadUtf8(path), [.. context.Words.Skip(2)], isPerThread);
        }

        if (error is not null)
        {
            context.Abort($"error in Lua file '{ByteText.FromSystem(path)}': {error}.");
            return;
        }

        foreach (Match use in UnsupportedCall().Matches(ByteText.Of(ReferencedFiles.ReadUtf8(path))))
        {
            context.Advise($"config : parsing [{context.Place}] : the script uses '{use.Groups[1]}', which is not "
                + "supported yet. A request that reaches that call gets status 500. A test for it finds nil.");
        }

        if (_fork is null && ForkingCall().IsMatch(ByteText.Of(ReferencedFiles.ReadUtf8(path))))
        {
            _fork = context.Place;
        }
    }

    [GeneratedRegex(@"^(?:(?!--).)*?\b(os\.execute|io\.popen)\b", RegexOptions.Multiline)]
    private static partial Regex ForkingCall();

    [GeneratedRegex(@"^(?:(?!--).)*?\b(core\.get_patref|CertCache\.set|get_mailers)\b",
        RegexOptions.Multiline)]
    private static partial Regex UnsupportedCall();

    public override Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) ? ReadAction : null;

    private RuleAction? ReadAction(ActionReader r)
    {
        string place = r.Ruleset switch
        {
            "http-request" => "http-req",
            "http-response" => "http-res",
            "http-after-response" => "http-after-res",
            "tcp-request content" => "tcp-req",
            "tcp-response content" => "tcp-res",
            var other => other,
        };
        if (Find($"{place} action", r.Name) is not { } function)
        {
            return r.Fail($"no script that is loaded before this line registers '{r.Name}' for '{place}'");
        }

        byte[][] arguments = [.. r.Words.Skip(r.At).Take(function.Arguments).Select(static w => ByteText.Bytes(w))];
        r.At += arguments.Length;
        if (arguments.Length < function.Arguments)
        {
            return r.Fail($"expect {function.Arguments} arguments");
        }

        return new LuaAction(function, arguments, ActionTable.MayWait(r.Ruleset)) { RunsOnce = true };
    }

    public override IExtension? FindService(string name, bool http)
    {
        if (Find(http ? "http service" : "tcp service", name) is not { } function)
        {
            return null;
        }

        return new LuaService(function, http);
    }

    private LuaFunction? Find(string kind, string name)
    {
        if (!name.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return null;
        }

        return _runtime.Functions.GetValueOrDefault($"{kind} {name[Prefix.Length..]}");
    }

    public override void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
        _runtime.Loading = null;
        if (_fork is not null && !_mayFork)
        {
            context.Advise($"config : parsing [{_fork}] : the script starts programs. HAProxy prevents that without "
                + "'insecure-fork-wanted', but Buoy does not.");
        }

        if (_restriction is not null && _runtime.States.Count > 0)
        {
            context.Ignored("tune.lua.openlibs", "scripts get all of Lua's libraries", _restriction);
        }
    }
}
