using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.RuleParsers;
using Buoy.Balancer.Rules;
using Buoy.Balancer.Rules.Actions;

namespace Buoy.Balancer.Extensions.Bandwidth;

/// <summary><c>filter bwlim-in</c>, <c>filter bwlim-out</c> and <c>set-bandwidth-limit</c>.</summary>
internal sealed class BandwidthParser(LoadingContext context) : ConfigurationExtension
{
    private readonly Dictionary<(ProxyBuilder Proxy, string Name), BandwidthLimit> _limits = [];
    private readonly List<(ProxyBuilder, string, BandwidthAction, SourcePlace)> _actions = [];

    public override bool ParseProxy(RuleSection section)
    {
        if (context.Words is not ["filter", "bwlim-in" or "bwlim-out", ..] || section.Proxy is not { } proxy)
        {
            return false;
        }

        var limit = new BandwidthLimit(context[1] == "bwlim-out", context.Place);
        string? error = ReadOptions(section, limit)
            ?? (_limits.TryAdd((proxy, context[2]), limit) ? null : "this section has a filter of that name already");
        if (error is not null)
        {
            context.Alert($"'filter {context[1]} {context[2]}' : {error}.");
        }

        return true;
    }

    private string? ReadOptions(RuleSection section, BandwidthLimit limit)
    {
        var seen = new HashSet<string> { "min-size" };
        for (int i = 3; i < context.Words.Count; i += 2)
        {
            string value = context[i + 1];
            _ = seen.Add(context[i]);
            switch (context[i])
            {
                case "limit" or "default-limit" when Units.Size(value) is { } bytes && bytes > 0:
                    limit.Bytes = bytes;
                    break;
                case "min-size" when Units.Size(value) is { } smallest:
                    limit.Smallest = smallest;
                    break;
                case "default-period" when Time(value) is { } ms && ms > 0:
                    limit.Period = (int)ms;
                    break;
                case "table":
                    limit.TableName = value;
                    break;
                case "key":
                    limit.Key = SampleParser.Parse(value, section.Samples(SamplePlaces.None, "key"), out string error);
                    if (limit.Key is null)
                    {
                        return error;
                    }

                    break;
                case "limit" or "default-limit" or "min-size" or "default-period":
                    return $"'{context[i]}' expects a positive number with its unit, but got '{value}'";
                default:
                    return $"unknown keyword '{context[i]}'";
            }
        }

        if (seen.SetEquals(["default-limit", "default-period", "min-size"])
            || seen.Append("table").ToHashSet().SetEquals(["limit", "key", "table", "min-size"]))
        {
            return null;
        }

        return "expects a name, then either 'default-limit' and 'default-period', or 'limit' and 'key'";
    }

    private long? Time(string text) => context.Duration(text, out _);

    public override Func<ActionReader, RuleAction?>? FindAction(string ruleset, string name)
    {
        if (name == "set-bandwidth-limit" && ActionTable.MayWait(ruleset))
        {
            return ReadAction;
        }

        return null;
    }

    private RuleAction? ReadAction(ActionReader r)
    {
        if (r.Ended || r.Section.Proxy is not { } proxy)
        {
            return r.Fail("expects the name of a bandwidth filter, and is not allowed in 'defaults'");
        }

        string name = r.Take();
        RuleNumber? bytes = null, period = null;
        while (r[0] is "limit" or "period")
        {
            bool isLimit = r.Take() == "limit";
            long? plain = isLimit ? Units.Size(r[0]) : Time(r[0]);
            if (plain is not null)
            {
                r.At++;
            }

            var number = new RuleNumber(plain ?? 0, plain is null ? r.Expression() : null, uint.MaxValue);
            if (plain is null && number.Expression is null)
            {
                return null;
            }

            if (isLimit)
            {
                bytes = number;
            }
            else
            {
                period = number;
            }
        }

        var action = new BandwidthAction(bytes, period);
        _actions.Add((proxy, name, action, context.Place));
        return action;
    }

    public override void Finish(IReadOnlyList<ProxyBuilder> proxies)
    {
        foreach (var ((proxy, name), limit) in _limits.Where(static l => l.Value.Key is not null))
        {
            (limit.Table, var table) = context.Rules.FindTable(proxies, limit.TableName ?? proxy.Name);
            limit.Period = table?.Stores.Where(s => s.Type == limit.Rate).Max(static s => (int?)s.Period) ?? 0;
            if (limit.Period == 0)
            {
                context.AlertAt(limit.Place, $"the filter '{name}' needs a table '{limit.TableName ?? proxy.Name}' "
                    + $"that stores 'bytes_{(limit.IsResponse ? "out" : "in")}_rate'.");
            }
        }

        foreach (var (proxy, name, action, place) in _actions)
        {
            if (!_limits.TryGetValue((proxy, name), out var limit))
            {
                context.AlertAt(place, $"unable to find the bandwidth filter '{name}' in '{proxy.Name}'.");
                continue;
            }

            action.Limit = limit;
            if (limit.Key is not null && action.Overrides)
            {
                context.AlertAt(place, $"the filter '{name}' is shared, so a rule cannot set its limit or period.");
            }
        }
    }
}
